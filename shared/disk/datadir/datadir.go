// Package datadir is the identity of a node's data directory: which service it
// belongs to, in which format, and the node's id. The directory makes the node
// what it is: an empty one is a new node.
//
// The file node-id holds two lines: "hangar SERVICE FORMAT" and the id in hex.
package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/privatedir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	product  = "hangar"
	idFile   = "node-id"
	maxBytes = 256 // of an id file that is believed
)

// Open returns the id of the node that lives in path. A new or empty directory
// becomes a node of service with a new id, durably. format is the newest that the
// caller knows: a directory of a newer one is refused, one of an older format,
// which the caller can read, is durably marked as of format from now on, so that
// an older program refuses it. content names what only a
// directory that once had an id holds: with it, but without an id, the
// directory is refused. Errors, which name the directory: Invalid (another
// service's, of a newer version, or without its id), Precondition (its disk is not
// mounted), Denied, Corrupt.
func Open(path, service, content string, format int) (object.NodeID, error) {
	return OpenUpTo(path, service, content, format, format)
}

// OpenUpTo is Open for a caller that needs only format, and so marks the
// directory as no newer than that, but knows formats up to newest.
func OpenUpTo(path, service, content string, format, newest int) (object.NodeID, error) {
	if path == "" {
		return object.NodeID{}, fault.New(fault.Invalid, "no data directory is set")
	}
	if err := Mounted(path, idFile); err != nil {
		return object.NodeID{}, err
	}
	if err := os.MkdirAll(path, 0o700); err != nil {
		return object.NodeID{}, fault.Wrap(fault.Denied, err, "data directory")
	}
	if err := privatedir.Restrict(path); err != nil {
		return object.NodeID{}, fault.New(fault.Denied, "%v", err)
	}
	file := filepath.Join(path, idFile)
	_, err := os.Stat(file)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(filepath.Join(path, content)); err == nil {
			return object.NodeID{}, fault.New(fault.Invalid,
				"%s holds %s but no %s: restore the file, or start with an empty directory", path, content, idFile)
		}
		for _, name := range []string{"credentials.json", "cluster.json"} { // what a hangar server or hangar dev keeps
			if _, err := os.Stat(filepath.Join(path, name)); err == nil {
				return object.NodeID{}, fault.New(fault.Invalid,
					"%s is the data directory of a whole store, not of a node: start with an empty directory", path)
			}
		}
		err = nameOnce(path, identity(service, format, object.NewNodeID()))
	}
	if err != nil {
		return object.NodeID{}, fault.Wrap(fault.Denied, err, "cannot write in %s", path)
	}
	st, err := os.Stat(file)
	if err == nil && (!st.Mode().IsRegular() || st.Size() > maxBytes) {
		return object.NodeID{}, fault.New(fault.Corrupt, "%s does not name a node", file)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return object.NodeID{}, fault.Wrap(fault.Denied, err, "cannot read %s", file)
	}
	id, version, err := parse(string(text), service)
	switch {
	case err != nil:
		return object.NodeID{}, fmt.Errorf("data directory %s: %w", path, err)
	case version > newest:
		return object.NodeID{}, fault.New(fault.Invalid,
			"data directory %s: its format %d is newer than this version, which supports %d", path, version, newest)
	case version < format:
		err = atomicfile.Write(filepath.Join(path, idFile), []byte(identity(service, format, id)))
	}
	if err == nil {
		recordMount(path)
	}
	return id, fault.Wrap(fault.Denied, err, "cannot write in %s", path)
}

// Present returns an error if a directory that Open has accepted is gone or unreadable. A process can
// go on with its open files then, and notices nothing by itself.
func Present(path string) error {
	if _, err := os.Stat(filepath.Join(path, idFile)); err != nil {
		return fmt.Errorf("the data directory is gone: %w; if its disk was replaced, restart this node", err)
	}
	return nil
}

// Restore makes a directory with the content of a node that node, durably. It must
// have no id. Errors: AlreadyExists, Denied.
func Restore(path, service string, format int, node object.NodeID) error {
	if _, err := os.Lstat(filepath.Join(path, idFile)); err == nil {
		return fault.New(fault.AlreadyExists, "%s already belongs to a node", path)
	}
	return fault.Wrap(fault.Denied, nameOnce(path, identity(service, format, node)), "cannot write in %s", path)
}

// identity is the text of an id file.
func identity(service string, format int, id object.NodeID) string {
	return fmt.Sprintf("%s %s %d\n%s\n", product, service, format, id)
}

// parse reads an id file.
func parse(text, service string) (id object.NodeID, version int, err error) {
	first, rest, _ := strings.Cut(text, "\n")
	var name, owner string
	if n, err := fmt.Sscanf(first, "%s %s %d", &name, &owner, &version); n != 3 || err != nil || name != product || version < 1 {
		return id, 0, fault.New(fault.Corrupt, "%s does not name a node", idFile)
	}
	if owner != service {
		return id, 0, fault.New(fault.Invalid, "it belongs to the %s service, not to %s", owner, service)
	}
	id, err = parseNodeID(strings.TrimSuffix(rest, "\n"))
	return id, version, fault.Wrap(fault.Corrupt, err, "%s", idFile)
}

// parseNodeID refuses the zero id, which callers take for the absence of one.
func parseNodeID(text string) (object.NodeID, error) {
	id, err := object.ParseNodeID(text)
	if err == nil && id.IsZero() {
		err = errors.New("it is all zeros")
	}
	return id, err
}

// nameOnce writes the id file of a directory unless there is one: of two processes that
// make an id, one wins.
func nameOnce(path, text string) error {
	if err := atomicfile.WriteNew(filepath.Join(path, idFile), []byte(text)); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil
}
