package diskprobe

import (
	"errors"
	"os"

	"hangar.example/hangar.git/internal/host"
)

// On returns the write function for New that probes the given disk. A nil disk is the operating
// system's.
func On(disk host.Disk) func(path string) error {
	if disk == nil {
		return writeAndSync
	}

	return func(path string) error {
		f, err := disk.OpenFile(path, os.O_CREATE|os.O_RDWR)
		if err != nil {
			return err
		}

		_, err = f.WriteAt(make([]byte, bytes), 0)
		if err == nil {
			err = f.Sync()
		}
		return errors.Join(err, f.Close())
	}
}
