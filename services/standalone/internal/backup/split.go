package backup

import (
	"bytes"
	"encoding/binary"
	"slices"

	"lukechampine.com/blake3"

	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

const (
	// targetFileBytes is the average size of a file of metadata rows. A file always ends when it
	// reaches maxFileBytes or maxFileRows.
	targetFileBytes = 512 << 10
	maxFileBytes    = 8 * targetFileBytes
	maxFileRows     = 4096
)

// splitter divides a listing into row files by content-defined chunking. A file ends after a row
// with a probability that is proportional to the row's size, decided by a hash of the row's name.
// Adding, deleting or changing a row therefore moves no other boundary, and the other files stay
// identical to the files of the previous backup.
type splitter struct{ bytes, rows int }

// ends reports whether a row file ends after r. The row does not need to include its body.
func (c *splitter) ends(r *adminapi.Row) bool {
	size := listedBytes(r)
	c.bytes, c.rows = c.bytes+size, c.rows+1
	sum := blake3.Sum256(append(append([]byte{r.Table}, r.Key...), r.Sub...))
	drawn := float64(binary.BigEndian.Uint64(sum[:])) / (1 << 64)
	if drawn >= float64(size)/targetFileBytes && c.bytes < maxFileBytes && c.rows < maxFileRows {
		return false
	}
	*c = splitter{}
	return true
}

// estimatedBodyBytes estimates the size of a row's body from its head.
func estimatedBodyBytes(r *adminapi.Row) int {
	if metaapi.Table(r.Table) != metaapi.Objects {
		return 0
	}
	head, err := record.DecodeObjectHead(r.Head)
	switch {
	case err != nil: // the error is reported when the row is read
		return 0
	case !head.Blocks:
		return int(min(head.Size, targetFileBytes))
	}
	return 64 * max(1, head.Parts)
}

// listedBytes estimates the size of a row from the fields that a listing has.
func listedBytes(r *adminapi.Row) int { return rowBytes(*r) - len(r.Body) + estimatedBodyBytes(r) }

// packer collects rows into row files. A file holds rows of one table.
type packer struct {
	write func([]adminapi.Row)
	cut   splitter
	rows  []adminapi.Row
}

func (p *packer) add(rows ...adminapi.Row) {
	for _, r := range rows {
		if len(p.rows) > 0 && p.rows[0].Table != r.Table {
			p.flush()
		}
		p.rows = append(p.rows, r)
		if p.cut.ends(&r) {
			p.flush()
		}
	}
}

// flush ends the current file. The versions of an object keep their order.
func (p *packer) flush() {
	if len(p.rows) > 0 {
		slices.SortStableFunc(p.rows, func(a, b adminapi.Row) int { return bytes.Compare(a.Key, b.Key) })
		p.write(p.rows)
	}
	*p = packer{write: p.write}
}
