package backup

import (
	"encoding/binary"

	"github.com/zeebo/blake3"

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
	size := rowBytes(*r) + estimatedBodyBytes(r)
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
