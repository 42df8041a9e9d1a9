package disks

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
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

// survive runs a fault under load. Only a mirror may fail requests.
func (m *machine) survive(fault func(*machine, *drills.Disk, func()), d *drills.Disk, mirror bool) {
	m.underLoad(mirror, func() {
		fault(m, d, func() {
			if mirror {
				m.awaitStatus("To continue without it, " + recoverAdvice)
				return
			}
			m.awaitStatus("and " + recoverAdvice)
			m.awaitRounds()
		})
		m.awaitRounds()
	})
	m.awaitRedundant()
	m.check()
}

// TestAgedArraySurvivesEachFault applies all faults to one array that has had a disk replaced. Before
// each, less than a tenth of every disk is writable, and remounting has emptied the page cache.
func TestAgedArraySurvivesEachFault(t *testing.T) {
	harness.Long(t)
	for n := 2; n <= 4; n++ {
		t.Run(fmt.Sprint(n, " disks"), func(t *testing.T) {
			t.Parallel()
			disks, paths := drills.NewDisks(t, n)
			m := start(t, setting(paths))
			m.writeOldObjects(1000)
			require.NoError(t, m.facts.Put(t.Context(), m.client(), "empty", ""))
			m.swap(disks[n-1])

			for f, fault := range faults {
				t.Log("the next fault is:", fault.name)
				m.restartFullAndCold(disks)
				m.awaitRedundant()
				m.survive(fault.run, disks[f%n], n == 2)
			}
		})
	}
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
						m.survive(fault.run, d, n == 2)
					}
				})
			}
		})
	}
}

func TestMissingMountPointIsNoDisk(t *testing.T) {
	t.Parallel()
	_, paths := drills.NewDisks(t, 2)
	m := start(t, setting(paths))
	missing := filepath.Join(filepath.Dir(paths[1]), "mistyped")
	m.refuses("does not exist, and no disk is mounted there", "disk", "add", missing)
	m.refuses("does not exist, and no disk is mounted there", "disk", "replace", paths[0], filepath.Join(missing, "hangar"))

	require.NoError(t, os.Mkdir(missing, 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(missing, "no-disk"), nil, 0o600))
	m.hangar("disk", "add", missing)
}
