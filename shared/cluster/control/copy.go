package control

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strconv"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Copy is an export of the control state that was read and verified.
type Copy struct {
	File     string // path of the export; may be empty
	Revision catalog.Revision
	Cluster  string // cluster id; empty if the export has no cluster record
	// Whole is false if the last section of the file is incomplete or corrupt, and was left out.
	Whole bool
	state *state
	// changed lists the keys of the records that are newer in memory than in the export file. If
	// changedAll is true, the list is incomplete.
	changed    []string
	changedAll bool
}

// ReadCopy reads an export file. Errors: NotFound, Denied, Corrupt, NotImplemented (the export was
// written by a later version).
func ReadCopy(file string) (*Copy, error) {
	f, err := os.Open(file)
	if errors.Is(err, os.ErrNotExist) {
		return nil, fault.Wrap(fault.NotFound, err, "copy of the control state")
	}
	if err != nil {
		return nil, fault.Wrap(fault.Denied, err, "copy of the control state")
	}
	defer f.Close()

	c, err := DecodeCopy(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	c.File = file
	return c, nil
}

// DecodeCopy is like ReadCopy, but reads an export from r. Errors: Denied, Corrupt, NotImplemented.
func DecodeCopy(r io.Reader) (*Copy, error) {
	s := newState(slog.New(slog.DiscardHandler)) // unreadable records are logged when the state is used
	head, whole, err := readExport(r, func(head exportHeader, l exportLine) {
		// Exports written by earlier versions of Hangar have no revision per record. A record without a
		// revision gets the revision of the export.
		s.apply(l.Key, l.Value, l.Deleted, cmp.Or(l.Revision, head.Revision))
	})
	if err != nil {
		return nil, err
	}

	for key, rev := range head.Markers {
		s.apply(key, nil, true, rev)
	}
	s.revision = max(s.revision, head.Revision)
	s.access = max(s.access, cmp.Or(head.Access, head.Revision)) // the last change may be a deletion
	if head.Markers != nil {
		s.complete = s.revision
	}
	return &Copy{Revision: s.revision, Cluster: s.cluster.ID, state: s, Whole: whole}, nil
}

// Members returns the storage nodes of the layout in the export.
func (c *Copy) Members() (nodes []object.NodeID) {
	if c.state.layout != nil {
		for _, r := range c.state.layout.Roles {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// Layout returns the layout in the export, or nil. The caller must not modify it.
func (c *Copy) Layout() *catalog.Layout { return c.state.layout }

// Precedes reports whether the other export is a newer successor of c: see Mirror.Precedes.
func (c *Copy) Precedes(other *Copy) bool {
	return other.Revision > c.Revision && other.state.continues(c.state) == nil
}

// Newest returns the export file with the highest revision. It skips files that do not exist, and
// fails if none exists. An unreadable file is an error, because it may be the newest. Exports of
// different clusters are refused with Invalid.
func Newest(files []string) (newest string, revision catalog.Revision, err error) {
	of, by := "", ""
	for _, name := range files {
		head, err := readHeaderOf(name)
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return "", 0, fmt.Errorf("%s: %w", name, err)
		}
		if of != "" && head.Cluster != "" && head.Cluster != of {
			return "", 0, fault.New(fault.Invalid, "%s and %s are copies of different clusters: specify copies of only one cluster", by, name)
		}
		if head.Cluster != "" {
			of, by = head.Cluster, name
		}

		if newest == "" || head.Revision > revision {
			newest, revision = name, head.Revision
		}
	}

	if newest == "" {
		return "", 0, fault.New(fault.NotFound, "there is no export: none of the files exists")
	}
	return newest, revision, nil
}

// readHeaderOf returns the header of an export file, updated by all appended sections. Exports
// written by earlier versions of Hangar have the cluster id only in the cluster record.
func readHeaderOf(name string) (exportHeader, error) {
	f, err := os.Open(name)
	if err != nil {
		return exportHeader{}, err
	}
	defer f.Close()

	cluster := ""
	head, _, err := readExport(f, func(_ exportHeader, l exportLine) {
		if l.Key != keyCluster {
			return
		}
		if c, err := decodeRecord[catalog.Cluster](l.Value); err == nil {
			cluster = c.ID
		}
	})
	head.Cluster = cmp.Or(head.Cluster, cluster)
	return head, err
}

// readExport reads and verifies an export. It calls the callback for each record in file order, so
// a record that has changed is passed more than once. A record's value is valid only during the
// callback. If readExport fails, the caller must discard all records.
//
// The returned header is the first section's header, with the revisions and the cluster id of the
// last section. The result `whole` is false if the file ends in a partly written section, which is
// ignored.
func readExport(r io.Reader, take func(exportHeader, exportLine)) (head exportHeader, whole bool, err error) {
	x := exportReader{br: bufio.NewReaderSize(r, 64<<10)}
	defer func() {
		if x.failed != nil { // it says nothing about the content, and is no end of the file
			whole, err = false, fault.Wrap(fault.Denied, errReadFailed, "%v", x.failed)
		}
	}()
	if head, err = x.section(take); err != nil {
		return head, false, err
	}

	for !x.atEnd() {
		var lines []exportLine
		next, err := x.section(func(_ exportHeader, l exportLine) {
			l.Value = bytes.Clone(l.Value)
			lines = append(lines, l)
		})
		if err != nil && x.atEnd() {
			return head, false, nil
		}
		if err != nil {
			return head, false, err
		}

		for _, l := range lines {
			take(next, l)
		}
		head.Revision, head.Access, head.Cluster = next.Revision, next.Access, next.Cluster
	}
	return head, true, nil
}

type exportReader struct {
	br     *bufio.Reader
	buf    []byte // reused for each line
	failed error  // the first I/O error
}

func (x *exportReader) noteFailure(err error) {
	if _, ok := errors.AsType[*fs.PathError](err); ok && x.failed == nil {
		x.failed = err
	}
}

func (x *exportReader) atEnd() bool {
	_, err := x.br.Peek(1)
	x.noteFailure(err)
	return err != nil
}

func (x *exportReader) line() ([]byte, error) {
	x.buf = x.buf[:0]
	for {
		part, err := x.br.ReadSlice('\n')
		x.noteFailure(err)
		x.buf = append(x.buf, part...)
		if len(x.buf) > maxExportLine {
			return nil, errors.New("a line is too long")
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return x.buf, err
		}
	}
}

// section reads one section of an export: a header and its records.
func (x *exportReader) section(take func(exportHeader, exportLine)) (head exportHeader, err error) {
	first, err := x.line()
	if err != nil {
		return head, fault.Wrap(fault.Corrupt, err, "export header")
	}
	if err := json.Unmarshal(first, &head); err != nil {
		return head, fault.Wrap(fault.Corrupt, err, "export header")
	}
	if head.Format != exportFormat {
		return head, fault.New(fault.NotImplemented, "the export has format %d, but this version supports %d", head.Format, exportFormat)
	}

	sum := sha256.New()
	for n := range head.Records {
		line, err := x.line()
		if err != nil {
			return head, errDamagedExport
		}

		_, _ = sum.Write(line) // never fails
		l, err := parseExportLine(line)
		if err != nil {
			return head, fault.Wrap(fault.Corrupt, err, "export record %d", n+1)
		}
		if err := validRecordKey(l.Key); err != nil {
			return head, err
		}
		take(head, l)
	}

	if hex.EncodeToString(sum.Sum(nil)) != head.SHA256 {
		return head, errDamagedExport
	}
	return head, nil
}

// errReadFailed marks an I/O error in an export that could be opened.
var errReadFailed = errors.New("cannot read the export")

var errDamagedExport = fault.New(fault.Corrupt, "the export is corrupt or truncated: its checksum does not match")

// parseExportLine decodes one record of an export. Lines in the exact form that writeSection
// produces take a fast path; all other lines go through json.Unmarshal.
func parseExportLine(line []byte) (l exportLine, err error) {
	if rest, ok := bytes.CutPrefix(line, []byte(`{"key":"`)); ok {
		key, rest, ok := bytes.Cut(rest, []byte(`","value":`))
		at := bytes.LastIndex(rest, []byte(`,"revision":`))
		if ok && at > 0 && !bytes.ContainsAny(key, `"\`) {
			number, end := bytes.CutSuffix(rest[at+len(`,"revision":`):], []byte("}\n"))
			rev, err := strconv.ParseUint(string(number), 10, 64)
			if end && err == nil && json.Valid(rest[:at]) {
				return exportLine{Key: string(key), Value: rest[:at:at], Revision: rev}, nil
			}
		}
	}
	err = json.Unmarshal(line, &l)
	return l, err
}

// HasStaleReads reports whether any bucket in the export allows stale reads during a network
// partition.
func (c *Copy) HasStaleReads() bool {
	state := *c.state // a copy, because state.snapshot modifies its receiver
	return slices.ContainsFunc(state.snapshot(emptyView()).Buckets(), func(b *catalog.Bucket) bool { return bool(b.StaleReads) })
}
