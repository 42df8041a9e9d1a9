// Package salvage reads the directories of former storage nodes, which are called sources. Each running
// node offers the sources beside it, and the admin service decides which of their rows and blocks to
// take. A source never votes in a quorum. See docs/adr/0066.
package salvage

import (
	"bytes"
	"cmp"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// State says whether the store may lack data of a source.
type State string

const (
	// Unmerged sources may have the only copy of acknowledged writes.
	Unmerged State = ""
	// Outdated sources were set aside while the store had all their acknowledged writes.
	Outdated State = "outdated"
	// Merged sources have been compared with the store by a recovery.
	Merged State = "merged"
	// InUse is the state of the directories of a given-up block node that runs again.
	InUse State = "in use"
)

// stateFile holds the State of the directory that it is in.
const stateFile = "source-state"

// WriteState durably records the state of a former node's directory.
func WriteState(dir string, s State) error {
	return atomicfile.Write(filepath.Join(dir, stateFile), []byte(s))
}

func hasState(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, stateFile))
	return err == nil
}

func readState(dir string) State {
	text, err := os.ReadFile(filepath.Join(dir, stateFile))
	if s := State(text); err == nil && (s == Outdated || s == Merged) {
		return s
	}
	return Unmerged
}

// Info describes a source.
type Info struct {
	Path  string `json:"path"`
	State State  `json:"state,omitempty"`
	// HasRows is set for a metadata node, and unset for a block node.
	HasRows bool `json:"hasRows,omitempty"`
	// Split is set if the node has run apart from the store.
	Split bool `json:"split,omitempty"`
	// Node and Age are those of a metadata node, or zero if they are unknown.
	Node object.NodeID `json:"node,omitzero"`
	Age  nodeapi.Age   `json:"age,omitempty"`
}

// Key is a metaapi.RowKey for JSON, which has no binary strings.
type Key struct {
	Table  metaapi.Table   `json:"table"`
	Bucket object.BucketID `json:"bucket,omitzero"`
	Key    []byte          `json:"key,omitempty"`
	Sub    []byte          `json:"sub,omitempty"`
}

// KeyOf converts a row key.
func KeyOf(k metaapi.RowKey) Key { return Key{k.Table, k.Bucket, []byte(k.Key), []byte(k.Sub)} }

// Row is the inverse of KeyOf.
func (k Key) Row() metaapi.RowKey {
	return metaapi.RowKey{Table: k.Table, Bucket: k.Bucket, Key: string(k.Key), Sub: string(k.Sub)}
}

// Compare orders the keys of one table as a scan does.
func (k Key) Compare(o Key) int {
	return cmp.Or(bytes.Compare(k.Bucket[:], o.Bucket[:]), bytes.Compare(k.Key, o.Key), bytes.Compare(k.Sub, o.Sub))
}

// Entry is a row or a tombstone in a scan.
type Entry struct {
	Key  Key          `json:"key"`
	Op   register.Tag `json:"op"`
	Live bool         `json:"live,omitempty"`
}

// PageRows is the length of every page of a scan but the last.
const PageRows = 256

// Page is a part of a scan.
type Page struct {
	Entries []Entry `json:"entries"`
	// Damaged is set if the source has lost rows to corruption.
	Damaged bool `json:"damaged,omitempty"`
}

// Row is a source's state of a row.
type Row struct {
	// Op is the operation that wrote the value or the tombstone, and zero if there is neither.
	Op    register.Tag   `json:"op"`
	Value *metaapi.Value `json:"value,omitempty"`
	// BodyLost is set if only the head of Value is readable.
	BodyLost bool `json:"bodyLost,omitempty"`
	// Low is the low mark of the row's partition, which is above all collected tombstones.
	Low register.Tag `json:"low"`
}

// Rows is the open database of a former metadata node. It need not be safe for concurrent use.
type Rows interface {
	// Scan lists the rows of a table that follow a key.
	Scan(after metaapi.RowKey) (Page, error)
	Get(key metaapi.RowKey) (Row, error)
	Close() error
}
