package disks

import (
	"fmt"
	"slices"
	"testing"

	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// faults break a disk and repair it. The callback returns once the server has noticed the fault and,
// if it has three disks or more, has served all kinds of request without the disk.
var faults = []struct {
	name string
	run  func(m *machine, d *drills.Disk, outage func())
}{
	{"wiped", func(m *machine, d *drills.Disk, outage func()) {
		d.Wipe()
		outage()
		m.hangar("disk", "replace", d.Path)
	}},
	{"unmounted", func(m *machine, d *drills.Disk, outage func()) {
		d.Unmount()
		outage()
		m.refuses("no disk is mounted there", "disk", "replace", d.Path)
		checkEmpty(m.t, d.Path)
		d.Mount()
	}},
	{"EIO", func(m *machine, d *drills.Disk, outage func()) {
		d.Fail()
		outage()
		d.Unmount()
		d.MountNew()
		m.hangar("disk", "replace", d.Path)
	}},
	{"stale", func(m *machine, d *drills.Disk, outage func()) {
		d.Hang(d.Snapshot)
		m.awaitRounds()
		d.Unmount()
		outage()
		d.MountSnapshot()
	}},
	{"hung", func(_ *machine, d *drills.Disk, outage func()) { d.Hang(outage) }},
}

// TestDiskFaults applies each fault to each disk in its long form. The short form spreads the faults
// over the disks and the machines.
func TestDiskFaults(t *testing.T) {
	t.Parallel()
	for n, short := range map[int][]string{2: {"EIO", "stale"}, 3: {"wiped", "unmounted", "stale"}, 4: {"EIO", "hung"}} {
		t.Run(fmt.Sprint(n, " disks"), func(t *testing.T) {
			t.Parallel()
			for f, fault := range faults {
				if !harness.IsLong() && !slices.Contains(short, fault.name) {
					continue
				}
				t.Run(fault.name, func(t *testing.T) {
					disks, paths := drills.NewDisks(t, n)
					m := start(t, setting(paths))
					for _, d := range harness.Size(disks[f%n:f%n+1], disks) {
						m.underLoad(n == 2, func() {
							fault.run(m, d, func() {
								m.awaitStatus(map[bool]string{true: "hangar disk remove", false: "hangar disk replace"}[n == 2])
								if n > 2 {
									m.awaitRounds()
								}
							})
							m.awaitRounds()
						})
						m.awaitRedundant()
						m.check()
					}
				})
			}
		})
	}
}
