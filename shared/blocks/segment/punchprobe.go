package segment

import (
	"errors"
	"math/rand/v2"
	"os"

	"hangar.example/hangar.git/internal/freespace"
	"hangar.example/hangar.git/internal/osfile"
)

// A file's allocated size does not prove that hole punching frees space. Some file systems report a
// smaller size but keep the space. For example, Btrfs frees an extent only with its last page, and
// the pages at the edges of a record remain. So the probe punches holes in a file that is laid out
// like a segment, and measures the file system's free space.
const (
	trialFile    = "trial"
	trialRecords = 16
	trialRecord  = 1<<20 + recordHeader
	// trials is the maximum number of hole punching trials. The majority of the trials decides,
	// because other processes may write or delete files meanwhile.
	trials = 5
)

// probeHolePunching reports whether punching holes increases the free space of dir's file system.
func probeHolePunching(dir string) (works bool, err error) {
	if !osfile.CanPunchHoles {
		return false, nil
	}

	yes, no := 0, 0
	for yes <= trials/2 && no <= trials/2 {
		freed, err := punchTrial(dir)
		if err != nil {
			return false, err
		}
		if freed {
			yes++
		} else {
			no++
		}
	}
	return yes > no, nil
}

// punchTrial writes a temporary file and punches a hole in every second record. The result is true
// if at least half of the punched bytes became free.
func punchTrial(dir string) (freed bool, err error) {
	f, err := os.CreateTemp(dir, trialFile+"-*")
	if err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()

	record := make([]byte, trialRecord)
	_, _ = rand.NewChaCha8([32]byte{}).Read(record) // never fails; random data defeats compression
	file := &osFile{File: f}
	for i := range int64(trialRecords) {
		if _, err := file.WriteAt(record, fileHeader+i*trialRecord); err != nil {
			return false, err
		}
	}

	before, err := freeAfterSync(f, dir)
	if err != nil {
		return false, err
	}

	cut := int64(0)
	for i := int64(0); i < trialRecords; i += 2 {
		from, to := wholePages(Location{Offset: fileHeader + i*trialRecord + recordHeader, StoredBytes: trialRecord - recordHeader})
		if _, err := file.Give(from, to); err != nil {
			return false, nil //nolint:nilerr // the file system cannot punch holes
		}
		cut += to - from
	}
	after, err := freeAfterSync(f, dir)
	return after-before >= cut/2, err
}

// freeAfterSync returns the free space after all changes have reached the disk. The function syncs
// twice, because space that the first sync releases may become free only with the second sync.
func freeAfterSync(f *os.File, dir string) (int64, error) {
	for range 2 {
		if err := osfile.SyncFileSystem(f); err != nil {
			return 0, err
		}
	}
	return freespace.Ask(dir)
}
