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

// startArray starts a server on n directories. In the long form each is on its own file system, and
// the array is aged: it has had a disk replaced, is nearly full, and has a cold cache.
func startArray(t *testing.T, n int, env ...string) (m *machine, paths []string) {
	if !harness.IsLong() {
		paths = directories(t, n)
		return start(t, append(env, setting(paths))...), paths
	}

	disks, mounts := drills.NewDisks(t, n+1)
	for _, mount := range mounts {
		path := filepath.Join(mount, "hangar data") // unplug cannot rename a mount point
		require.NoError(t, os.Mkdir(path, 0o700))
		paths = append(paths, path)
	}

	former := slices.Concat(paths[:n-1], paths[n:])
	m = start(t, append(env, setting(former))...)
	m.writeOldObjects(200)
	m.hangar("disk", "replace", paths[n], paths[n-1])
	m.Env = append(m.Env, setting(paths[:n]))
	m.restartFullAndCold(disks[:n])
	return m, paths[:n]
}

// writeOldObjects stores objects of up to 40 kB. Most are inline, and the others have one block.
func (m *machine) writeOldObjects(n int) {
	m.t.Helper()
	for i := range n {
		require.NoError(m.t, m.facts.Put(m.t.Context(), m.client(), fmt.Sprint("old-", i), random(40_000*(i+1)/n)))
	}
}

// restartFullAndCold leaves less than a tenth of each disk writable, and empties its page cache.
func (m *machine) restartFullAndCold(disks []*drills.Disk) {
	m.t.Helper()
	m.Stop()
	for _, d := range disks {
		d.LeaveFree(128 + 190)
		d.Unmount()
		d.Mount()
	}
	m.Restart()
}
