package process

import (
	"slices"
	"testing"
)

func TestIdleIsDetectedOnceAfterWork(t *testing.T) {
	r, allocated := idleDetector{worked: true}, uint64(0)
	for i, look := range []struct {
		more       uint64
		becameIdle bool
	}{{30 << 20, false}, {1000, true}, {1000, false}, {idleBytes - 1, false}, {idleBytes, false}, {1 << 30, false}, {0, true}, {0, false}} {
		allocated += look.more
		if got := r.becameIdle(allocated); got != look.becameIdle {
			t.Errorf("look %d: begins is %v", i, got)
		}
	}
}

// TestOnlyUnchangedPagesAreUnmapped: dropping a modified page would lose its content.
func TestOnlyUnchangedPagesAreUnmapped(t *testing.T) {
	const smaps = `00400000-00500000 r-xp 00000000 fe:00 17     /opt/my store/hangar
Rss:                1024 kB
Anonymous:             0 kB
00500000-00600000 r--p 00100000 fe:00 17     /opt/my store/hangar
Anonymous:             0 kB
00600000-00610000 r--p 00200000 fe:00 17     /opt/my store/hangar
Anonymous:            64 kB
00610000-00620000 rw-p 00210000 fe:00 17     /opt/my store/hangar
Anonymous:             0 kB
00620000-00630000 r--p 00000000 00:00 0
Anonymous:             0 kB
00700000-00800000 r--s 00000000 fe:00 18     /data/opt/my store/hangar
Anonymous:             0 kB
`

	want := []mapping{{0x400000, 0x500000}, {0x500000, 0x600000}}
	if got := cleanMappings(smaps, "/opt/my store/hangar"); !slices.Equal(got, want) {
		t.Errorf("%x, want %x", got, want)
	}
	releaseBinaryPages() // the test binary must keep running
}
