package control

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Before an export is replaced by a state of another branch, it is kept as a fork copy. On a returning
// disk or machine, that copy has the changes that the restore has missed. On the survivor, it is the
// base against which a merge finds these changes.

const (
	forkPrefix = "control.fork."
	// baseRetention is how long a fork copy without missed changes is kept, as a base for later merges.
	baseRetention = 30 * 24 * time.Hour
)

// ForkCopy identifies an export from before a restore.
type ForkCopy struct {
	Path     string           `json:"path"`
	Branch   string           `json:"branch"`
	Revision catalog.Revision `json:"revision"`
}

// ForkCopies lists the fork copies in a directory, which need not exist.
func ForkCopies(dir string) (all []ForkCopy, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}

	for _, e := range entries {
		position, isFork := strings.CutPrefix(e.Name(), forkPrefix)
		branch, number, _ := strings.Cut(position, ".")
		if revision, err := strconv.ParseUint(number, 10, 64); isFork && err == nil {
			all = append(all, ForkCopy{filepath.Join(dir, e.Name()), branch, revision})
		}
	}
	return all, err
}

// keepAsFork durably keeps the file of c as a fork copy. The caller must not append to it afterwards.
func (c *Copy) keepAsFork() error {
	l := c.Lineage()
	dir := filepath.Dir(c.File)
	err := atomicfile.LinkOrCopy(c.File, filepath.Join(dir, fmt.Sprintf("%s%s.%d", forkPrefix, l.Branch, l.Revision())))
	if err != nil && !errors.Is(err, os.ErrExist) {
		return err
	}
	return atomicfile.Sync(dir)
}

// readIntactCopy is ReadCopy, but returns nil for a missing or corrupt file.
func readIntactCopy(file string) (*Copy, error) {
	c, err := ReadCopy(file)
	if fault.Is(err, fault.NotFound) || fault.Is(err, fault.Corrupt) {
		return nil, nil
	}
	return c, err
}

// PrepareToReplace must precede the replacement of the export target by the export source. It keeps
// the target as a fork copy if the source lacks some of its changes.
func PrepareToReplace(target, source string) error {
	old, err := readIntactCopy(target)
	if old == nil {
		return err
	}
	next, err := readIntactCopy(source)
	if next == nil {
		return errors.Join(err, old.keepAsFork())
	}

	lineage := next.Lineage()
	if !lineage.Includes(old.Lineage()) {
		return old.keepAsFork()
	}
	return pruneForkCopies(filepath.Dir(target), lineage, next.state.keyring.stored.Washes, next.Layout())
}

// pruneForkCopies deletes the fork copies that the current state includes, if they are old or may expose
// secrets that were purged since.
func pruneForkCopies(dir string, current Lineage, washes int, layout *catalog.Layout) error {
	forks, err := ForkCopies(dir)
	if err != nil {
		return err
	}

	for _, fork := range forks {
		if !current.Reaches(fork.Branch, fork.Revision) {
			continue
		}
		c, err := readIntactCopy(fork.Path)
		if err != nil {
			return err
		}
		info, err := os.Stat(fork.Path)
		if err != nil {
			return err
		}

		expired := time.Since(info.ModTime()) > baseRetention && layout.OpenLoss() == nil
		if c != nil && c.state.keyring.stored.Washes >= washes && !expired {
			continue
		}
		if err := os.Remove(fork.Path); err != nil {
			return err
		}
	}
	return nil
}
