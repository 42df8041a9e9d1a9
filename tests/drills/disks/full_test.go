package disks

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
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

// grow adds a disk to a full array, which must then accept uploads again.
func (m *machine) grow(d *drills.Disk, objectBytes int) {
	m.t.Helper()
	m.hangar("disk", "add", d.Path)
	require.Eventually(m.t, "uploads succeed again", func() (err error) {
		for i := 0; err == nil && i < 10; i++ {
			err = m.facts.Put(m.t.Context(), m.client(), rand.Text(), random(objectBytes))
		}
		return err
	})
	m.check()
}

// swap replaces a disk that has died while the server was stopped.
func (m *machine) swap(d *drills.Disk) {
	m.t.Helper()
	m.Stop()
	d.Unmount()
	d.MountNew()
	m.RestartFailing()
	m.hangar("disk", "replace", d.Path)
	m.check()
}

func TestFullArrayIsRebuiltAndGrows(t *testing.T) {
	harness.Long(t)
	for size, reserveMiB := range map[int]int{300_000: 128, 30_000: 64} {
		t.Run(fmt.Sprint("objects of ", size), func(t *testing.T) {
			m, disks := startFull(t, size, reserveMiB)
			m.swap(disks[1])
			m.grow(disks[3], size)
		})
	}
}

// TestArrayGrowsAfterRefusedUploads fills an array with blocks, and then with inline objects. The disk that
// still has room stores the rows that the others refuse.
func TestArrayGrowsAfterRefusedUploads(t *testing.T) {
	harness.Long(t)
	m, disks := startFull(t, 300_000, 128)

	// Each disk will give up about a quarter of its blocks. That must be clearly more than the rows that it
	// has refused and will then receive, or the grown array is full again.
	for _, d := range disks[:3] {
		d.LeaveFree(128 + 40)
	}
	m.fill(300_000)

	for i, mib := range []int{6, 14, 30} {
		disks[i].LeaveFree(64 + mib)
	}
	for range 20 {
		m.fill(30_000)
	}

	require.Value(m.client().ListObjectsV2(t.Context(), &s3.ListObjectsV2Input{Bucket: new(harness.Bucket)}))(t)
	m.grow(disks[3], 30_000)
}

func TestClientsCannotFillAReceivingDisk(t *testing.T) {
	harness.Long(t)
	for _, n := range []int{2, 3} {
		t.Run(fmt.Sprint(n, " disks"), func(t *testing.T) {
			const shareMiB = 60 // well above the part of the reserve that a change may use
			disks, paths := drills.NewDisks(t, n+1)
			m := start(t, setting(paths[:n]))
			require.NoError(t, m.facts.Put(t.Context(), m.client(), "large", random(n*shareMiB<<20/2)))
			for _, d := range disks {
				d.LeaveFree(128 + shareMiB + 20)
			}

			m.AdminCall("POST", "/v2/UpdateDisks", map[string]string{"remove": paths[0], "add": paths[n]}, new(any))
			m.awaitLayoutChange()
			m.hangar("worker", "set", "move-tranquility", "30")
			m.fill(2 << 20)

			m.hangar("worker", "set", "move-tranquility", "0")
			m.hangar("layout", "watch")
			m.Stop()
			disks[0].Unmount()
			m.RestartFailing()
			m.check()
		})
	}
}

// startHalfMirror returns a mirror that has continued without its second disk. That disk is mounted
// again, and has no room for the objects a second time.
func startHalfMirror(t *testing.T, objectBytes int) (m *machine, paths []string) {
	disks, paths := drills.NewDisks(t, 2)
	m = start(t, setting(paths))
	for i := range 24 << 20 / objectBytes {
		require.NoError(t, m.facts.Put(t.Context(), m.client(), fmt.Sprint(i), random(objectBytes)))
	}

	m.Stop()
	freeMiB := 128 + 2
	if objectBytes <= 32<<10 {
		freeMiB = 64 + 14 // holes free only the whole pages of a record
	}
	disks[1].LeaveFree(freeMiB)
	disks[1].Unmount()
	m.RestartFailing()
	m.hangar("disk", "remove", "--yes", paths[1])
	disks[1].Mount()
	return m, paths
}

func TestFullMirrorTakesItsDiskBack(t *testing.T) {
	harness.Long(t)
	for _, size := range []int{1 << 20, 30_000} {
		t.Run(fmt.Sprint("objects of ", size), func(t *testing.T) {
			m, paths := startHalfMirror(t, size)
			m.delete("0")
			if size == 1<<20 { // the returned disk has the only intact copy
				drills.CorruptContent(t, filepath.Join(paths[0], "blocks/segments"), m.facts.Objects()["1"][1000:1064])
			}

			m.hangar("disk", "add", paths[1])
			m.check()
		})
	}
}

func TestReturnedDiskWithoutSpaceNamesItsFormerData(t *testing.T) {
	harness.Long(t)
	m, paths := startHalfMirror(t, 30_000)
	require.NoError(t, os.Remove(filepath.Join(paths[1], "disks.json"))) // the disk may have run elsewhere
	m.refuses("The disk still holds former data", "disk", "add", paths[1])
	m.followAdvice("is merged")

	require.NoError(t, os.RemoveAll(drills.Glob(t, paths[1], "before-*")[0]))
	require.NoError(t, os.Remove(filepath.Join(paths[1], "filler")))
	m.awaitStatus("A failed disk loses no data")
	m.check()
}

func TestFormerDataWithUnreadableRowsIsKept(t *testing.T) {
	harness.Long(t)
	m, paths := startHalfMirror(t, 1<<20)
	for _, table := range drills.Glob(t, filepath.Join(paths[1], "meta", "rows"), "*.sst") {
		require.NoError(t, os.Truncate(table, 100))
	}
	m.refuses("The disk still holds former data", "disk", "add", paths[1])
}

func TestFullSystemDiskIsAProblem(t *testing.T) {
	t.Parallel()
	system, paths := drills.NewDisks(t, 1)
	s := harness.StartOn(t, filepath.Join(paths[0], "data"), setting(directories(t, 2)), "HANGAR_BLOCKS_RESERVE_MIB=128", "HANGAR_META_RESERVE_MIB=64")

	for _, freeMiB := range []int{100, 200} {
		system[0].LeaveFree(freeMiB)
		require.Eventually(t, "the problem system-disk is reported only below 128 MiB", func() error {
			var health adminv2.ClusterHealth
			s.AdminCall("GET", "/v2/GetClusterHealth", nil, &health)
			reported := slices.ContainsFunc(health.Problems, func(p adminv2.Problem) bool { return p.Name == "system-disk" })
			return require.That(reported == (freeMiB < 128), "with %d MiB free, the problems are %v", freeMiB, health.Problems)
		})
	}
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
