package takeover

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/minio"
	"hangar.example/hangar.git/shared/runtime/process"
)

// This file keeps a server from writing to the wrong place, and from hiding a store behind another.

func absolute(dirs []string) (all []string, err error) {
	all = make([]string, len(dirs))
	for i, dir := range dirs {
		if all[i], err = filepath.Abs(dir); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// Mounted splits the drives into those that may hold Hangar's data, and those that lacked MinIO's
// files at the takeover. Such a directory is probably a mount point on another file system.
func (o *Settings) Mounted(drives []string) (usable, absent []string, err error) {
	if drives, err = absolute(drives); err != nil {
		return nil, nil, err
	}

	var s state
	serving := !hasMinIO(drives)
	if store := Newest(Folders(drives)); osfile.MayExist(store) {
		if s, err = readState(store); err != nil {
			return nil, nil, err
		}
		serving = serving || s.Phase != phaseCopying && s.Phase != phaseOutdated && holdsStore(store)
	}

	for _, dir := range drives {
		switch empty := !serving && !hasMinIO([]string{dir}); {
		case slices.Contains(s.Absent, dir), empty && s.Phase == "" && o.allows(optionPartial):
			absent = append(absent, dir)
		case empty && s.Phase != "":
			return nil, nil, fmt.Errorf("drives are missing, and the takeover is unfinished: mount %s again", dir)
		case empty:
			return nil, nil, fmt.Errorf("drives are missing: %s has no files of MinIO. Mount it. If it has failed, name only the other drives, or set %s=%s", dir, Variable, optionPartial)
		default:
			usable = append(usable, dir)
		}
	}
	return usable, absent, nil
}

// Folders returns the path of Hangar's folder on each drive.
func Folders(drives []string) (folders []string) {
	for _, drive := range drives {
		folders = append(folders, filepath.Join(drive, datadir.InVolume))
	}
	return folders
}

func holdsStore(dir string) bool {
	return osfile.MayExist(filepath.Join(dir, datadir.AccessFile)) || osfile.MayExist(filepath.Join(dir, process.ControlCopy))
}

// IsPlainStore reports whether `hangar server` has used the volume itself as its data directory. It
// is an error if the volume has a second store, because either may hold the data that clients need.
func IsPlainStore(volume string) (bool, error) {
	inner := filepath.Join(volume, datadir.InVolume)
	if holdsStore(volume) && holdsStore(inner) { // or they cannot be examined
		if _, err := os.Lstat(filepath.Join(inner, datadir.AccessFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		return false, fmt.Errorf("there are two stores: one of hangar minio server in %s, and one of hangar server in %s. To serve the first, move %s and %s out of %[2]s. "+
			"To serve the second, rename %[1]s", inner, volume, datadir.AccessFile, process.ControlCopy)
	}
	return holdsStore(volume), nil
}

// CheckDataDir refuses a directory in which `hangar server` would hide the data of MinIO or of
// `hangar minio server`, or would serve an unfinished takeover.
func CheckDataDir(dir string) error {
	s, err := readState(dir)
	switch {
	case err != nil:
		return err
	case s.Phase == phaseCopying || s.Phase == phaseOutdated && filepath.Base(dir) == datadir.InVolume:
		return fmt.Errorf("%s holds an unfinished takeover: finish it with hangar minio server %s", dir, quoteAll(s.Drives))
	case !holdsStore(dir) && (hasMinIO([]string{dir}) || holdsStore(filepath.Join(dir, datadir.InVolume)) || osfile.MayExist(filepath.Join(dir, minio.BlocksFolder))):
		return fmt.Errorf("%s is a drive of MinIO or of hangar minio server, and a new store would hide its data. Use hangar minio server with all drives, or choose another directory", dir)
	}
	return nil
}

// ForeignFiles returns a notice if the drives have files of MinIO, for a store that does not serve them.
func ForeignFiles(drives []string) string {
	if !hasMinIO(drives) {
		return ""
	}
	return "The volume also holds files of MinIO, which this store has never taken over. To copy them: hangar import " + quoteAll(drives)
}

func quoteAll(dirs []string) string {
	quoted := make([]string, len(dirs))
	for i, dir := range dirs {
		quoted[i] = shell.Path(dir)
	}
	return strings.Join(quoted, " ")
}
