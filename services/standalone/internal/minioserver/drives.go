package minioserver

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/minio"
	"hangar.example/hangar.git/services/standalone/internal/recovery"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/disk/datadir"
)

// convertedSuffix extends the folder name of a disk that shares its drive with the converted store.
const convertedSuffix = "-disk"

// Placement holds the server's settings that depend on MinIO's drives. Place completes them.
type Placement struct {
	// DiskCopies is HANGAR_DISK_COPIES, DataDirs is HANGAR_BLOCKS_DATA_DIRS, and Disks is HANGAR_DISKS.
	DiskCopies int
	DataDirs   string
	Disks      []string
	// Dir is the data directory, unless the disks decide it.
	Dir string
	// Origin, unless empty, is the store that moves to Disks.
	Origin  string
	Notices []string
}

// Place chooses Hangar's folders on MinIO's drives. Several drives become the disks of the
// server, but a store with one data directory stays as it is until the operator asks for more copies.
// The result, unless nil, creates the block folders of such a store.
func (c *Placement) Place(v *takeover.Volume, named, usable []string) (create func() error, err error) {
	folders := takeover.Folders(usable)
	several := slices.ContainsFunc(folders, disks.IsMember)
	if !several {
		place, err := minio.Place(usable)
		if err != nil {
			return nil, err
		}
		if err := datadir.Emptied(filepath.Dir(place.Store), filepath.Join(place.Store, "meta")); err != nil {
			return nil, errors.New(control.Reason(err))
		}

		_, unused := recovery.Find(place.Store)
		if len(usable) == 1 || c.DiskCopies < 2 && (unused == nil || c.DataDirs != "") {
			c.Dir = place.Store
			if c.spreadBlocks(place.Blocks) {
				create = place.Create
				c.Notices = append(c.Notices, fmt.Sprintf("Hangar spreads one copy of the data over these %d drives, so a failed drive loses objects. For two copies, start with HANGAR_DISK_COPIES=2.", len(usable)))
			}
			v.Store, v.BlockFolders, v.DataDirs = c.Dir, place.Blocks, c.DataDirs
			return create, nil
		} else if unused == nil {
			c.Origin = place.Store
		}
	}
	return nil, c.placeDisks(v, named, usable)
}

// placeDisks makes a folder on each drive a disk of the server.
func (c *Placement) placeDisks(v *takeover.Volume, named, usable []string) error {
	var blockFolders []string // of a store that is being converted
	folders := takeover.Folders(usable)
	for _, folder := range takeover.Folders(named) {
		folder, err := filepath.Abs(folder)
		switch drive := filepath.Dir(folder); {
		case err != nil:
			return err
		case slices.Contains(v.Absent, drive):
			continue
		case !slices.Contains(usable, drive): // it fails or hangs
		case folder == c.Origin || disks.IsMember(folder+convertedSuffix):
			c.Origin, folder = folder, folder+convertedSuffix
			folders = append(folders, folder)
		case datadir.Holds(drive, minio.BlocksFolder):
			blockFolders = append(blockFolders, filepath.Join(drive, minio.BlocksFolder))
		}
		c.Disks = append(c.Disks, folder)
	}

	c.spreadBlocks(blockFolders)
	v.Store = takeover.Newest(folders)
	v.Copies = cmp.Or(c.DiskCopies, 2)
	v.BlockFolders = append(slices.DeleteFunc(folders, func(dir string) bool { return dir == v.Store }), blockFolders...)
	return nil
}

// spreadBlocks lets one block node use further folders, unless the operator has chosen others.
func (c *Placement) spreadBlocks(folders []string) bool {
	if len(folders) == 0 || c.DataDirs != "" {
		return false
	}
	c.DataDirs = "main," + strings.Join(folders, ",")
	return true
}
