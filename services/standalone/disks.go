package standalone

import (
	"errors"
	"fmt"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
)

// openDisks finds the disks of a server that has several, and with them its data directory.
func (c *Config) openDisks() (err error) {
	switch several := len(c.Disks) > 0 || disks.IsMember(c.Dir); {
	case !several && c.DiskCopies > 1:
		return fmt.Errorf("%d copies on one machine need as many disks: name them with --disks or HANGAR_DISKS", c.DiskCopies)
	case !several:
		return nil
	case c.Invited != nil:
		return errors.New("HANGAR_DISKS: join without it, apply the layout, and then start hangar server with the disks")
	case c.Dir != "" && membership.IsGuest(c.Dir):
		return errors.New("HANGAR_DISKS: this machine has joined a cluster of separate processes: use HANGAR_BLOCKS_DATA_DIRS")
	}

	o := disks.Options{
		Paths: c.Disks, Dir: c.Dir, Origin: c.origin, Spread: c.Blocks.DataDirs != "", Copies: c.DiskCopies, MustExist: !c.NewStore, Check: takeover.CheckDataDir,
		Isolated: true,
	}
	if c.volume != "" { // hangar minio server has checked its drives
		o.Check, o.Folder = func(string) error { return nil }, datadir.InVolume
	}
	if c.disks, err = disks.Open(o); err != nil {
		return err
	}

	c.Meta.Disks, c.Blocks.Disks = max(c.disks.Len(), 2), max(c.disks.Len(), 2)
	if c.Dir == "" && c.dataLink == "" {
		c.Notices = append(c.Notices, fmt.Sprintf("Commands need --data with a working disk, or with the data directory: hangar --data %s status", shell.Path(c.disks.Dir)))
	}

	c.Dir = c.disks.Dir
	c.Notices = append(c.Notices, c.disks.Notices...)
	return nil
}

// memoryLimit returns the soft limit of the Go runtime in the main process.
func (c *Config) memoryLimit() int64 {
	const base, perDisk = 96 << 20, 2 << 20
	if c.disks == nil {
		return mostMemory
	}
	return base + perDisk*int64(c.disks.Len())
}
