package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/osfile"
)

// disk is what the disk does for one program that does nothing else: no store
// that syncs what it acknowledges can be faster.
type disk struct {
	mibPerSecond float64       // written to a new file, synced every 8 MiB
	sync         time.Duration // median, of 40 KiB written over what was there
}

func (d disk) String() string {
	return fmt.Sprintf("The disk alone takes %.0f MiB/s of new data, and %s to sync 40 KiB.", d.mibPerSecond, d.sync.Round(10*time.Microsecond))
}

// measureDisk writes 512 MiB below dir, and removes them.
func measureDisk(dir string) (d disk, err error) {
	f, err := os.Create(filepath.Join(dir, "disk.probe"))
	if err != nil {
		return d, err
	}
	defer func() { _ = os.Remove(f.Name()) }() // where it lies is removed too, or named by the user
	defer f.Close()
	buf := make([]byte, 8*mib)
	_, _ = rand.NewChaCha8([32]byte{1}).Read(buf) // never fails
	const pieces = 64
	began := time.Now()
	for i := range pieces {
		if _, err := timedSync(f, buf, i*len(buf)); err != nil {
			return d, err
		}
	}
	d.mibPerSecond = pieces * 8 / time.Since(began).Seconds()
	syncs := make([]time.Duration, 500)
	for i := range syncs {
		if syncs[i], err = timedSync(f, buf[:40*kib], i*40*kib); err != nil {
			return d, err
		}
	}
	slices.Sort(syncs)
	d.sync = syncs[len(syncs)/2]
	return d, nil
}

// timedSync writes b and returns how long it took to be on the disk.
func timedSync(f *os.File, b []byte, at int) (time.Duration, error) {
	if _, err := f.WriteAt(b, int64(at)); err != nil {
		return 0, err
	}
	began := time.Now()
	err := osfile.SyncData(f)
	return time.Since(began), err
}

// syncFileSystem has the system write down what it holds back, below dir and beside.
func syncFileSystem(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return osfile.SyncFileSystem(f)
}
