package miniodisks

import (
	"errors"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// File is a file of a bucket on one drive.
type File struct {
	// Drive is the name of the drive, and Path is the slash-separated path within the drive.
	Drive, Path string
	// Known is false for a file that belongs to no object.
	Known bool
}

func partFile(number int) string { return "part." + strconv.Itoa(number) }

var partName = regexp.MustCompile(`^part\.[0-9]+$`)

func isMetaFile(e fs.DirEntry) bool {
	return !e.IsDir() && (e.Name() == metaFile || e.Name() == legacyMetaFile)
}

// Files runs the callback for each file of a bucket on each drive. The metadata of an object comes
// after its parts, so that an interrupted removal leaves no parts without an object.
func (d *Disks) Files(bucket string, visit func(File) error) error {
	for _, drive := range d.Drives() {
		if err := d.files(drive, bucket, false, visit); err != nil {
			return err
		}
	}
	return nil
}

func (d *Disks) files(drive Drive, dir string, inObject bool, visit func(File) error) error {
	entries, err := fs.ReadDir(drive.FS, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return visit(File{Drive: drive.Name, Path: dir})
	}

	isObject := strings.Contains(dir, "/") && slices.ContainsFunc(entries, isMetaFile)
	var metadata []File
	for _, e := range entries {
		f := File{Drive: drive.Name, Path: dir + "/" + e.Name()}
		switch {
		case e.IsDir():
			err = d.files(drive, f.Path, isObject, visit)
		case d.plain():
			f.Known = e.Type().IsRegular()
			err = visit(f)
		case isObject && isMetaFile(e):
			f.Known = true
			metadata = append(metadata, f)
		default:
			// xl.meta.bkp is the previous metadata, which MinIO keeps during an overwrite.
			written := partName.MatchString(e.Name()) || e.Name() == metaFile+".bkp"
			f.Known = written && (isObject || inObject || d.isObject(dir) || d.isObject(path.Dir(dir)))
			err = visit(f)
		}

		if err != nil {
			return err
		}
	}

	for _, f := range metadata {
		if err := visit(f); err != nil {
			return err
		}
	}
	return nil
}

func (d *Disks) plain() bool { first := d.sets[0].drives[0]; return first != nil && first.plain }

// isObject reports whether any drive has metadata in a folder.
func (d *Disks) isObject(folder string) bool {
	return strings.Contains(folder, "/") && slices.ContainsFunc(d.Drives(), func(drive Drive) bool {
		_, err := drive.journal(folder)
		return !errors.Is(err, fs.ErrNotExist)
	})
}

// Outside lists the files in the root of each drive, which belong to no object. Directories are
// ignored: a directory is a bucket or, if its name begins with a dot, belongs to MinIO, Hangar or
// the file system.
func (d *Disks) Outside() (all []File, err error) {
	for _, drive := range d.Drives() {
		entries, err := fs.ReadDir(drive.FS, ".")
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if !e.IsDir() {
				all = append(all, File{Drive: drive.Name, Path: e.Name()})
			}
		}
	}
	return all, nil
}

// Drives lists the drives that are present.
func (d *Disks) Drives() (all []Drive) {
	for _, s := range d.sets {
		for _, drive := range s.drives {
			if drive != nil {
				all = append(all, drive.Drive)
			}
		}
	}
	return all
}
