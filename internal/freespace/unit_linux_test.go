package freespace

import (
	"syscall"
	"testing"
)

func TestSpaceIsCountedInFragments(t *testing.T) {
	for _, c := range []struct {
		st   syscall.Statfs_t
		want int64
	}{
		{syscall.Statfs_t{Bsize: 1 << 20, Frsize: 4096}, 4096}, // NFS
		{syscall.Statfs_t{Bsize: 4096}, 4096},                  // a kernel that does not set f_frsize
	} {
		if got := unit(&c.st); got != c.want {
			t.Errorf("unit of %d, %d = %d, want %d", c.st.Bsize, c.st.Frsize, got, c.want)
		}
	}
}
