package control

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"slices"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// An export is a text file with the control state, including secrets, and has one or more sections.
// A section starts with a JSON header line: the format, the cluster id, the revision, the number of
// records and their SHA-256. One line per record follows the header, sorted by key. The first
// section holds the full state, and each appended section holds the records that changed since the
// previous section.
const exportFormat = 1

// maxExportLine bounds the length of a line in an export file. A record fits in one NATS message,
// but a header may list the delete markers of several hundred thousand keys.
const maxExportLine = 16 << 20

type exportHeader struct {
	Format   int              `json:"format"`
	Revision catalog.Revision `json:"revision"`
	Records  int              `json:"records"`
	SHA256   string           `json:"sha256"`
	// Cluster and Access (see View) are missing in exports written by earlier versions of Hangar.
	Cluster string           `json:"cluster,omitempty"`
	Access  catalog.Revision `json:"access,omitempty"`
	// Markers maps the key of each delete marker in the control stream to the marker's revision. The
	// map is nil in appended sections and in exports written by earlier versions of Hangar.
	Markers map[string]catalog.Revision `json:"markers,omitzero"`
}

type exportLine struct {
	Key   string          `json:"key"`
	Value json.RawMessage `json:"value,omitempty"`
	// Revision is the revision at which the record was written; 0 in exports of earlier versions.
	Revision catalog.Revision `json:"revision,omitempty"`
	// Deleted is true for a deleted record, which has no value. Deleted records occur only in the
	// appended sections of an export.
	Deleted bool `json:"deleted,omitempty"`
}

func (s packedRecord) exportLine() exportLine {
	if s.is(isMarker) {
		return exportLine{Key: s.key(), Revision: s.rev(), Deleted: true}
	}
	return exportLine{Key: s.key(), Revision: s.rev(), Value: s.value()}
}

var errNotCaughtUp = fault.New(fault.Unavailable, "the control mirror has not caught up yet")

// Export writes the mirror's records to a file. The file has mode 0600, because it contains
// secrets. The file is replaced atomically, and is durable when Export returns.
func (m *Mirror) Export(path string) error {
	_, err := m.View().export(path)
	return err
}

// export writes a full export to path, and returns the file's size.
func (v *View) export(path string) (size int64, err error) {
	if v = v.unverified(); v.records == nil { // an export must match the control stream, including records that failed verification
		return 0, errNotCaughtUp
	}

	head := exportHeader{Format: exportFormat, Revision: v.Revision, Cluster: v.Cluster.ID, Access: v.Access, Markers: map[string]catalog.Revision{}}
	lines := func(yield func(exportLine) bool) {
		for s := range under(v.records, "") {
			if !s.is(isMarker) && !yield(s.exportLine()) {
				return
			}
		}
	}

	for s := range under(v.records, "") {
		if s.is(isMarker) {
			head.Markers[s.key()] = s.rev()
		}
	}
	size, err = replaceFile(path, func(w io.Writer) error { return writeSection(w, head, lines) })
	return size, fault.Wrap(fault.Internal, err, "export control state")
}

// exportChanges appends a section with the given records to an export, and returns the number of
// bytes appended.
func (v *View) exportChanges(path string, keys []string) (size int64, err error) {
	v = v.unverified()
	head := exportHeader{Format: exportFormat, Revision: v.Revision, Cluster: v.Cluster.ID, Access: v.Access}
	slices.Sort(keys)
	lines := func(yield func(exportLine) bool) {
		for _, key := range slices.Compact(keys) {
			// A record is missing if it was deleted, and its delete marker has been removed too.
			if s, ok := get(v.records, key); ok && !yield(s.exportLine()) {
				return
			}
		}
	}

	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return 0, err
	}
	defer f.Close()

	w := &countingWriter{w: f}
	err = errors.Join(writeSection(w, head, lines), f.Sync())
	return w.n, err
}

// writeSection writes a header and its records to an export. It iterates over the records twice,
// because the header contains their count and checksum.
func writeSection(w io.Writer, head exportHeader, lines iter.Seq[exportLine]) error {
	write := func(w io.Writer) (n int, err error) {
		enc := json.NewEncoder(w)
		for l := range lines {
			if err := enc.Encode(l); err != nil {
				return n, fmt.Errorf("control record %q: %w", l.Key, err)
			}
			n++
		}
		return n, nil
	}

	sum := sha256.New()
	n, err := write(sum)
	if err != nil {
		return err
	}

	head.Records = n
	head.SHA256 = hex.EncodeToString(sum.Sum(nil))
	b := bufio.NewWriterSize(w, 64<<10)
	if err := json.NewEncoder(b).Encode(head); err != nil {
		return err
	}
	if _, err := write(b); err != nil {
		return err
	}
	return b.Flush()
}

// countingWriter counts the bytes written to w.
type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(p []byte) (int, error) {
	n, err := c.w.Write(p)
	c.n += int64(n)
	return n, err
}

// replaceFile atomically replaces a file with the output of the given function.
func replaceFile(path string, write func(io.Writer) error) (size int64, err error) {
	f, err := atomicfile.Create(path)
	if err != nil {
		return 0, err
	}
	defer f.Discard()
	w := &countingWriter{w: f}
	if err := write(w); err != nil {
		return 0, err
	}
	if err := f.Commit(); err != nil {
		return 0, err
	}
	return w.n, nil
}
