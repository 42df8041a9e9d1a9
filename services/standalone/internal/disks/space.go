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

// adviseOnSpace turns an admin.NoSpaceError into a noSpace, and returns other errors unchanged.
func adviseOnSpace(err error) error {
	full, ok := errors.AsType[*admin.NoSpaceError](err)
	if !ok {
		return err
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
		advice = "The disk still holds its former data. Check the other disks with hangar repair scrub start --wait. " +
			"If hangar object lost then lists nothing and you miss no object, delete " + strings.Join(outdated, " ")
	}
	return noSpace{fmt.Errorf("%s. The change begins once there is space. %s", control.Reason(err), advice)}
}
