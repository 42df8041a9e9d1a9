package disks

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

func signalDisk(t *testing.T, path string, signal syscall.Signal) {
	t.Helper()
	pids := drills.DiskProcesses(t, path)
	require.NoError(t, require.That(len(pids) == 1, "processes of %s: got %v, want one", path, pids))
	require.NoError(t, syscall.Kill(pids[0], signal))
}

func TestDiskProcessesAreSupervised(t *testing.T) {
	t.Parallel()
	paths := directories(t, 3)
	m := start(t, setting(paths))
	m.writeBlocks(4)

	signalDisk(t, paths[0], syscall.SIGTERM) // only the server decides when a disk stops
	signalDisk(t, paths[1], syscall.SIGKILL)
	m.check()
	require.Until(t, "the disk is restarted", func() bool { return strings.Contains(m.Output(), "a disk is online again") })
	if got := strings.Count(m.Output(), "a disk is offline"); got != 1 {
		t.Errorf("offline disks: got %d, want 1\n%s", got, m.Output())
	}

	m.writeBlocks(4)
	signalDisk(t, paths[2], syscall.SIGSTOP)
	m.Kill()
	for _, path := range paths {
		require.Until(t, "the disk's process ends with the server", func() bool { return len(drills.DiskProcesses(t, path)) == 0 })
	}
	m.Restart()
	m.check()

	unplug(t, paths[0])
	m.awaitStatus("was wiped. If it is lost")
	m.Stop()
	if code := require.Value(m.Process.Wait(time.Minute))(t); code != 0 {
		t.Errorf("exit code with an absent disk: got %d, want 0\n%s", code, m.Output())
	}
}

func TestStartOutlastsACrashOfTheLastDisksProcess(t *testing.T) {
	t.Parallel()
	paths := directories(t, 3)
	m := start(t, setting(paths))
	m.write()
	m.Stop()

	plugs := []func(){unplug(t, paths[0]), unplug(t, paths[1])}
	for moment, reached := range map[string]func() bool{
		"the disk has a process":  func() bool { return len(drills.DiskProcesses(t, paths[2])) > 0 },
		"its metadata node opens": func() bool { return len(require.Value(glob.In(paths[2], "meta", "rows", "*.mem"))(t)) > 0 },
	} {
		m.Launch(nil, "server")
		require.Until(t, moment, reached, require.Every(time.Millisecond))
		signalDisk(t, paths[2], syscall.SIGKILL)
		require.Until(t, "the start ends", func() bool { return m.Process.Exited() || strings.Contains(m.Output(), "S3 endpoint") })
		if m.Process.Exited() {
			t.Fatalf("after a crash when %s, the server has exited:\n%s", moment, m.Output())
		}
		m.Stop()
	}

	for _, plug := range plugs {
		plug()
	}
	m.Restart()
	m.check()
}

// The device of one disk hangs, with tables and blocks that are not cached. Its process is then stuck in
// the kernel, where SIGKILL does not end it.
func TestHungDeviceWithAColdCache(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	disks, paths := drills.NewDisks(t, 3)
	platter := disks[0]
	hung := platter.NewInnerDisk()
	paths[0] = hung.Path

	m := start(t, setting(paths))
	m.writeBlocks(50)
	for range 2000 {
		require.NoError(t, m.facts.Put(t.Context(), m.client(), strings.Repeat(rand.Text(), 30), random(400)))
	}
	m.Stop()
	hung.Unmount()
	hung.Mount()
	m.Restart()
	m.awaitRedundant()

	platter.Hang(func() {
		for i, key := range slices.Collect(maps.Keys(m.facts.Objects()))[:500] {
			require.NoError(t, m.facts.Put(t.Context(), m.client(), key, fmt.Sprint(i)))
		}
		m.write()
		m.check()
		m.awaitStatus("and " + recoverAdvice)

		m.Kill()
		m.Restart()
		m.write()
		m.awaitStatus("and " + recoverAdvice)
	})

	m.awaitRedundant()
	m.check()
}
