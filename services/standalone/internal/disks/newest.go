package disks

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"

	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/process"
)

// byAge returns the directories with a manifest of the store, newest first.
func byAge(all []directory, store string) []directory {
	all = slices.DeleteFunc(slices.Clone(all), func(d directory) bool { return d.manifest == nil || d.manifest.Store != store })
	slices.SortStableFunc(all, compareAge)
	return all
}

// compareAge counts retired nodes first, so that a removed disk cannot overtake the others by running alone.
func compareAge(a, b directory) int {
	return cmp.Or(cmp.Compare(len(b.manifest.Retired), len(a.manifest.Retired)), cmp.Compare(b.manifest.Generation, a.manifest.Generation))
}

// newestIntact returns the newest directory with an intact copy of the server's files, or nil. corrupt
// is the error of the first directory that precedes it.
//
// Corruption in the last section of an export looks like an unfinished append, and hides the latest
// changes. Such an export therefore loses against a higher revision beside an equally new manifest.
func newestIntact(all []directory, store string) (best *directory, corrupt error) {
	var bestCopy *control.Copy
	for _, d := range byAge(all, store) {
		if best != nil && compareAge(*best, d) != 0 {
			break
		}

		var c *control.Copy
		if err := bounded(func() (err error) { c, err = d.verify(); return err }); err != nil {
			if best == nil {
				corrupt = cmp.Or(corrupt, err)
			}
			continue
		}
		switch {
		case best == nil:
			best, bestCopy = &d, c
		case c.Revision > bestCopy.Revision:
			corrupt = cmp.Or(corrupt, fmt.Errorf("the last section of %s is incomplete or corrupt", filepath.Join(best.path, process.ControlCopy)))
			best, bestCopy = &d, c
		}
		if c.Whole {
			break
		}
	}
	return best, corrupt
}

// verify checks the directory's copy of the server's files, and returns its control state.
func (d directory) verify() (*control.Copy, error) {
	if _, err := datadir.ReadAccess(d.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if !d.manifest.HasControl {
		return &control.Copy{Whole: true}, nil
	}
	return control.ReadCopy(filepath.Join(d.path, process.ControlCopy))
}
