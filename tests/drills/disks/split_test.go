package disks

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

func TestSplitMirrorKeepsBothSides(t *testing.T) {
	t.Parallel()
	m, paths := startArray(t, 2)
	m.hangar("key", "create", "revoked")
	m.put(100, "deleted-0", "deleted-1", "last common write")
	for i, missing := range paths {
		m.Kill()
		require.NoError(t, os.RemoveAll(m.Dir))
		plug := unplug(t, missing)
		m.RestartFailing()
		m.awaitStatus(recoverAdvice)
		m.hangar("disk", "remove", "--yes", missing)
		name := fmt.Sprint("side-", i)
		require.NoError(t, m.facts.Put(t.Context(), m.client(), name, random(70_000)))
		require.NoError(t, m.facts.CreateBucket(t.Context(), m.client(), name))
		require.Value(m.client().PutObject(t.Context(), &s3.PutObjectInput{Bucket: &name, Key: &name, Body: strings.NewReader(name)}))(t)
		m.delete(fmt.Sprint("deleted-", i))
		if i == 0 {
			m.hangar("key", "delete", "revoked", "--yes")
		}
		plug()
	}

	m.awaitStatus("the store is split: " + paths[1])
	m.refuses("may have the only copy", "disk", "add", paths[1])
	m.Stop()
	m.refusesToStart("have each run without the other")
	m.refusesToStart("the data directory", setting(paths[1:]))

	m.Env = append(m.Env, setting(paths[:1]))
	m.Restart()
	m.refuses("exit status 6", "recover", "--yes", paths[1])
	m.grantAfterMerge(func() {}) // for the permission on the bucket that only the other side has
	require.Value(m.client().HeadObject(t.Context(), &s3.HeadObjectInput{Bucket: new("side-0"), Key: new("side-0")}))(t)
	if list := m.hangar("key", "list"); strings.Contains(list, "revoked") {
		t.Errorf("the key that the other side has deleted is still there:\n%s", list)
	}

	m.Stop()
	m.Env = append(m.Env, setting(paths))
	m.Restart()
	require.NoError(t, m.facts.Check(t.Context(), m.client()))
}

func TestOneOfThreeDisksTookWritesElsewhere(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	m, disks := startOnDisks(t, 3, "HANGAR_DISK_COPIES=3")
	home, elsewhere := m.Dir, t.TempDir()
	m.reboot(disks[0].Unmount, disks[1].Unmount, func() {
		m.Dir = elsewhere
		m.refusesToStart("recover ")
		m.refuses("the control state is restored", "recover", "--yes", disks[2].Path)
	})
	m.followAdvice("writes may be missing")
	m.put(50_000, "elsewhere")

	m.reboot(disks[0].Mount, disks[1].Mount, func() {
		m.Dir = home
		m.refusesToStart("the store is split")
		m.Env = append(m.Env, setting([]string{disks[0].Path, disks[1].Path}))
	})
	m.put(50_000, "at home")
	m.followAdvice("")
	require.NoError(t, m.facts.Check(t.Context(), m.client()))
}
