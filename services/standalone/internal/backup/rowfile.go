package backup

import (
	"context"
	"encoding/json"
	"errors"
	"path"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminapi"
)

// RowFile is a backup's reference to a row file.
type RowFile struct {
	Name string
	// skip marks the rows that were deleted or replaced before the backup.
	skip bitmap
}

// partialRowFile is the stored form of a RowFile that skips rows.
type partialRowFile struct {
	Name string `json:"name"`
	Skip []byte `json:"skip"`
}

// MarshalJSON encodes a reference to a whole file as the file's name.
func (f RowFile) MarshalJSON() ([]byte, error) {
	if f.skip == "" {
		return json.Marshal(f.Name)
	}
	return json.Marshal(partialRowFile{f.Name, []byte(f.skip)})
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (f *RowFile) UnmarshalJSON(b []byte) error {
	if b[0] == '"' {
		return json.Unmarshal(b, &f.Name)
	}

	var stored partialRowFile
	err := json.Unmarshal(b, &stored)
	*f = RowFile{stored.Name, bitmap(stored.Skip)}
	return err
}

// bitmap is a set of row positions, least significant bit first, without trailing zero bytes.
type bitmap string

// bitmapOf returns the positions below n that satisfy has.
func bitmapOf(n int, has func(position int) bool) bitmap {
	bits := make([]byte, (n+7)/8)
	for i := range n {
		if has(i) {
			bits[i/8] |= 1 << (i % 8)
		}
	}
	return bitmap(strings.TrimRight(string(bits), "\x00"))
}

func (b bitmap) has(position int) bool {
	return position >= 0 && position/8 < len(b) && b[position/8]&(1<<(position%8)) != 0
}

func (b bitmap) intersect(other bitmap) bitmap {
	if b == other {
		return b
	}
	return bitmapOf(8*min(len(b), len(other)), func(i int) bool { return b.has(i) && other.has(i) })
}

const rowIDBytes = 16

// rowID identifies a row with its content.
type rowID [rowIDBytes]byte

func idOfRow(r adminapi.Row) rowID { return rowID(hashRows(r)) }

// summary describes a row file without the content of its small objects, so that backups and pruning
// need not download that. It is derived data: a lost summary is computed again.
type summary struct {
	// Name is the name of the row file.
	Name string `json:"name"`
	// IDs holds the rowID of each row, and Sizes its listedBytes.
	IDs   []byte `json:"ids"`
	Sizes []int  `json:"sizes"`
	// WithBlocks holds the rows that refer to manifests or blocks, by position.
	WithBlocks map[int]adminapi.Row `json:"withBlocks,omitempty"`
}

func summarize(name string, rows []adminapi.Row) (*summary, error) {
	sum := &summary{Name: name, WithBlocks: map[int]adminapi.Row{}}
	for i, r := range rows {
		lists, err := listsOf(&r)
		if err != nil {
			return nil, err
		}
		if len(lists) > 0 {
			sum.WithBlocks[i] = r
		}

		id := idOfRow(r)
		sum.IDs = append(sum.IDs, id[:]...)
		sum.Sizes = append(sum.Sizes, listedBytes(&r))
	}
	return sum, nil
}

func summaryFile(name string) string { return summariesFolder + "/" + name + suffix }

// rowFileName is the inverse of rowsFile and summaryFile.
func rowFileName(file string) string { return strings.TrimSuffix(path.Base(file), suffix) }

// readSummary returns the summary of a row file, if necessary from the row file itself.
func (s *session) readSummary(ctx context.Context, name string) (*summary, error) {
	sum, err := readOne[summary](ctx, s.repository, summaryFile(name))
	switch {
	case err == nil && sum.Name == name && len(sum.IDs) == rowIDBytes*len(sum.Sizes):
		return sum, nil
	case err != nil && !isDamage(err):
		return nil, err
	case errors.Is(err, errCorrupt) && s.writesSummaries:
		s.log.Record(fileDamaged, failure(summaryFile(name), errCorrupt))
	}

	rows, err := readLines[adminapi.Row](ctx, s.repository, rowsFile(name))
	if err != nil {
		return nil, err
	}
	return s.saveSummary(ctx, name, rows)
}

// saveSummary computes a summary, and stores it if the repository has the space and permits it.
func (s *session) saveSummary(ctx context.Context, name string, rows []adminapi.Row) (*summary, error) {
	sum, err := summarize(name, rows)
	if err != nil || !s.writesSummaries {
		return sum, err
	}

	err = writeLines(ctx, s, summaryFile(name), sum)
	if isFull(err) || isReadOnly(err) {
		return sum, nil
	}
	return sum, err
}
