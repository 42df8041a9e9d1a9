package disks

import (
	"testing"

	"hangar.example/hangar.git/shared/domain/object"
)

func TestSplitIsToldFromAnOldCopy(t *testing.T) {
	// Each letter is a disk with one node.
	build := func(disks, retired string) *manifest {
		m := new(manifest)
		for _, id := range disks {
			m.Disks = append(m.Disks, &disk{Disk: Disk{ID: string(id)}})
		}
		for _, id := range []byte(retired) {
			m.Retired = append(m.Retired, object.NodeID{id})
		}
		return m
	}

	for name, c := range map[string]struct {
		a, b *manifest
		want bool
	}{
		"a removed disk returns":            {build("a", "b"), build("ab", ""), false},
		"all disks were replaced since":     {build("cd", "xab"), build("ab", "x"), false},
		"a change reached only one disk":    {build("abc", "x"), build("bc", "a"), false},
		"each half ran alone":               {build("a", "b"), build("b", "a"), true},
		"one half has moved to a new disk":  {build("c", "ba"), build("b", "a"), true},
		"each pair of four disks recovered": {build("ab", "xcd"), build("cd", "xab"), true},
	} {
		if forward, backward := c.a.splitFrom(c.b), c.b.splitFrom(c.a); forward != c.want || backward != c.want {
			t.Errorf("%s: split is %t and %t, want %t", name, forward, backward, c.want)
		}
	}
}
