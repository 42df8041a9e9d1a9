package disks

import (
	"crypto/rand"
	"os"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// fill stores objects of one size until ten have been refused.
func (m *machine) fill(size int) {
	m.t.Helper()
	c := m.client()
	for refused := 0; refused < 10; {
		if err := m.facts.Put(m.t.Context(), c, rand.Text(), random(size)); err != nil {
			require.NoError(m.t, require.That(strings.Contains(err.Error(), "StatusCode: 50"), "got %v, want a full store", err))
			refused++
		}
	}
}

// startFull fills three of four disks down to a reserve. The first one is full well before the others.
func startFull(t *testing.T, objectBytes, reserveMiB int) (*machine, []*drills.Disk) {
	disks, paths := drills.NewDisks(t, 4)
	m := start(t, setting(paths[:3]))
	for i, mib := range []int{20, 28, 28} {
		disks[i].LeaveFree(reserveMiB + mib)
	}
	m.fill(objectBytes)
	return m, disks
}

func TestArrayFullOfInlineObjectsIsReadable(t *testing.T) {
	harness.Long(t)
	m, _ := startFull(t, 30_000, 64)
	m.check()
}

func TestFullArrayIsRebuiltAndGrows(t *testing.T) {
	harness.Long(t)
	const size = 300_000
	m, disks := startFull(t, size, 128)

	m.Stop()
	disks[1].Unmount()
	disks[1].MountNew()
	m.RestartFailing()
	m.hangar("disk", "replace", disks[1].Path)
	m.check()

	m.hangar("disk", "add", disks[3].Path)
	require.Eventually(t, "uploads succeed again", func() (err error) {
		for i := 0; err == nil && i < 10; i++ {
			err = m.facts.Put(t.Context(), m.client(), rand.Text(), random(size))
		}
		return err
	})
	m.check()
}

func TestReturnedDiskWithoutSpaceNamesItsFormerData(t *testing.T) {
	harness.Long(t)
	disks, paths := drills.NewDisks(t, 2)
	m := start(t, setting(paths))
	require.NoError(t, m.facts.Put(t.Context(), m.client(), "large", random(30<<20)))
	disks[1].LeaveFree(128 + 15)
	m.Stop()
	disks[1].Unmount()
	m.RestartFailing()
	m.hangar("disk", "remove", "--yes", paths[1])

	disks[1].Mount()
	m.refuses("before-", "disk", "add", paths[1])
	m.write()

	require.NoError(t, os.RemoveAll(drills.Glob(t, paths[1], "before-*")[0]))
	m.awaitStatus("A failed disk loses no data")
	m.check()
}

func TestGrownDiskIsUsed(t *testing.T) {
	harness.Long(t)
	disks, paths := drills.NewDisks(t, 3)
	m := start(t, setting(paths))
	m.write()
	m.awaitStatus("Usable space: 3.0 GiB")

	m.Stop()
	disks[0].Unmount()
	disks[0].Grow()
	disks[0].Mount()
	m.Restart()
	m.awaitStatus("Usable space: 4.0 GiB")
	m.check()
}
