package drills

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// adminOfYesterday starts a cluster, and rolls back the data directories of its only NATS server
// and its only admin process.
func adminOfYesterday(t *testing.T) *cluster {
	t.Helper()
	c := &cluster{t: t, devCluster: startDev(t, t.TempDir()), yesterday: t.TempDir()}
	c.facts = &facts{t: t, s3: func() string { return c.S3[0] }, admin: func() string { return c.Admin }}
	c.put("small", "x")
	c.put("large", strings.Repeat("large", 300_000))
	machine := []string{"nats-1", "admin-1"}
	c.Stop()
	for _, name := range machine {
		CopyFolder(t, filepath.Join(c.Dir, name), filepath.Join(c.yesterday, name))
	}
	require.NoError(t, os.RemoveAll(filepath.Join(c.yesterday, "admin-1", "place.json"))) // unlike this copy, a snapshot of a disk keeps the directory's identity
	c.devCluster = startDev(t, c.Dir)
	id, secret := c.makeKey()
	c.makeBucket("since")
	c.revoke(id, secret)

	c.restart(t, "nats-1", func() {
		c.kill(t, "admin-1")
		for _, name := range machine {
			c.takeBack(name)
		}
	})
	require.Eventually(t, "three starts of the admin process", func() error {
		log, err := os.ReadFile(filepath.Join(c.Dir, "admin-1.log"))
		if starts := strings.Count(string(log), "serving the Admin API"); err == nil && starts < 3 {
			err = fmt.Errorf("the admin process has served %d times", starts)
		}
		return err
	})
	c.awaitLog(t, "admin-1", "restored from the copy of a storage node")
	c.await(t, "fully operational")
	c.hold("the machine with NATS and admin is of yesterday")
	return c
}

// TestLostMachines rolls back the only NATS server and admin process, and then permanently loses
// two of three zones. The commands that Hangar suggests must be enough to recover.
func TestLostMachines(t *testing.T) {
	t.Parallel()
	c := adminOfYesterday(t)

	for _, name := range []string{"meta-2", "meta-3", "blocks-2", "blocks-3"} {
		c.restart(t, name, func() { require.NoError(t, os.RemoveAll(filepath.Join(c.Dir, name))) })
	}
	c.await(t, "cannot serve")
	if said := hangar(t, "--data", c.Dir, "layout", "rescue", "--yes"); !strings.Contains(said, "hangar backup") {
		t.Errorf("the next step is not named: %s", said)
	}
	c.hold("two of three zones are lost")
	place := filepath.Join(t.TempDir(), "backup")
	hangar(t, "--data", c.Dir, "backup", place, "--new")

	s := harness.Start(t, "HANGAR_DEFAULT_BUCKET=")
	hangar(t, "--data", s.Dir, "restore", place)
	there := &facts{t: t, Facts: c.Facts, s3: func() string { return s.S3 }, admin: func() string { return s.Admin }}
	there.hold("everything is in a new store")

	hangar(t, "--data", c.Dir, "recover", "--yes", "--accept-loss")
	c.put("after", strings.Repeat("after", 300_000))
	c.hold("the store is rebuilt in place")
}
