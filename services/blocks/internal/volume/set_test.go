package volume

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/blocks/segment"
)

// TestDirectoriesAreOpenedAtOnce checks that data directories are opened concurrently, so that a
// start takes only as long as the slowest disk.
func TestDirectoriesAreOpenedAtOnce(t *testing.T) {
	const disks = 3
	dirs := make([]Dir, disks)
	for i := range dirs {
		dirs[i] = Dir{Slot: Slot(i), Path: t.TempDir(), Use: Write}
	}

	o := segment.Options{ReserveBytes: 1}
	s, err := Open(dirs, o, nil)
	if err != nil {
		t.Fatal(err)
	}

	for _, v := range s.volumes {
		at, err := v.log.Append(blocktest.BlockOf([]byte(v.Path)))
		if err != nil {
			t.Fatal(err)
		}
		v.log.Settle(at)
	}

	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) { // synctest fails the test on a deadlock
		arrived, all := make(chan string), make(chan struct{})
		go func() {
			seen := map[string]bool{}
			for len(seen) < disks {
				seen[filepath.Dir(<-arrived)] = true
			}
			close(all)
		}()

		o.OpenFile = func(path string, _ bool) (segment.File, error) {
			arrived <- path
			<-all
			return os.OpenFile(path, os.O_RDWR, 0)
		}

		s, err := Open(dirs, o, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
}
