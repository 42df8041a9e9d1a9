package disks

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/cluster/control"
)

// noSpace explains a change that does not fit, with the next step.
type noSpace struct{ error }

// adviseOnSpace turns an admin.NoSpaceError into a noSpace, or into errTrimming while the server
// frees the space itself. It returns other errors unchanged.
func (s *Set) adviseOnSpace(err error) error {
	full, ok := errors.AsType[*admin.NoSpaceError](err)
	if !ok {
		return err
	}

	if s.trimming(full) {
		return fmt.Errorf("%s: %w", full.Disk, errTrimming)
	}

	var outdated []string
	list := func() error {
		for _, name := range matching(full.Disk, "before-*/blocks") {
			outdated = append(outdated, shell.Path(filepath.Join(full.Disk, filepath.Dir(name))))
		}
		return nil
	}

	advice := "Delete objects, add a disk, or undo the change with hangar disk add, remove or copies"
	if full.Disk != "" && bounded(list) == nil && len(outdated) > 0 {
		advice = "The disk still holds former data, which the other disks may lack. Check them with hangar repair scrub start --wait. " +
			"If hangar object lost then lists nothing and you miss no object, delete " + strings.Join(outdated, " ")
		if locked(s, func() bool { return len(s.m.GivenUp) > 0 }) {
			advice = "The disk's former data may be the only copy of objects that were given up. Move it to other storage: " + strings.Join(outdated, " ")
		}
	}
	return noSpace{fmt.Errorf("%s. The change begins once there is space. %s", control.Reason(err), advice)}
}

// recordSize follows a file system that has grown by more than a twentieth. The size of a ZFS dataset
// varies all the time, and must not keep the data moving. The caller holds mu.
func (d *Disk) recordSize(size int64) {
	if size <= d.Size+d.Size/20 {
		return
	}
	if d.Size > 0 {
		d.Outgrown = append(d.Outgrown, d.Size)
	}
	d.Size = size
}
