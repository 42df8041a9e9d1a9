package blocks_test

import (
	"testing"

	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/shared/runtime/process"
)

func TestCapacityCountsTheDataDirectories(t *testing.T) {
	a, b := t.TempDir(), t.TempDir()
	disk, err := process.Disk(a)
	if err != nil {
		t.Fatal(err)
	}

	cases := map[string]int64{"": 7, a + "=5MB," + b + "=5MB,main=1MB": 11e6, a + "=5MB," + b + "=ro": 5e6, a + "=900PB": disk.TotalBytes}
	if disk.FileSystem != "" {
		cases[a+","+b] = disk.TotalBytes
	}

	for dirs, want := range cases {
		c := blocks.Config{Dir: t.TempDir(), DataDirs: dirs}
		if got := c.Capacity(7); got != want {
			t.Errorf("%q: %d bytes, want %d", dirs, got, want)
		}
	}
}
