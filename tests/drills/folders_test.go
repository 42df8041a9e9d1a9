package drills

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestFolderOfAnotherStore starts servers and nodes on data directories of another store. Each
// process must refuse to start, leave the data untouched, and print advice that works.
func TestFolderOfAnotherStore(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	f := &facts{t: t, s3: func() string { return s.S3 }, admin: func() string { return s.Admin }}
	f.put("small", "x")
	f.put("large", strings.Repeat("large", 300_000))
	f.makeBucket("mine")
	s.Stop()
	c := startDev(t, t.TempDir(), "--meta", "1", "--blocks", "1", "--replication-factor", "1")

	// Start cluster nodes on the server's directories, with and without the files that name the
	// data's cluster and node. Old releases did not write these files. A refused start must not
	// affect the next start.
	for _, marked := range []bool{true, false, false} {
		if !marked {
			require.NoError(t, errors.Join(os.RemoveAll(filepath.Join(s.Dir, "meta", "rows", "owner")), os.RemoveAll(filepath.Join(s.Dir, "blocks", "index", "owner"))))
		}
		refusesAsNodes(t, c, s.Dir)
	}
	c.await(t, "refuses to start")
	s.Restart()
	f.hold("its folders were started in a cluster")

	// The supported way to move the data is backup and restore.
	backup := filepath.Join(t.TempDir(), "move")
	hangar(t, "--data", s.Dir, "backup", backup, "--new")
	hangar(t, "--data", c.Dir, "bucket", "delete", harness.Bucket, "--yes") // an empty bucket of the same name
	hangar(t, "--data", c.Dir, "restore", backup, "--revive")
	moved := *f
	moved.s3 = func() string { return c.S3[0] }
	moved.hold("it has moved into a cluster")
	s.Stop()

	// Start a server on a node's directory. Then start the server with a node's directory in place of
	// one of the server's own subdirectories.
	c.Stop()
	p := harness.Run(t, s.Env, harness.Bin(t, "hangar"), "server", "--data", filepath.Join(c.Dir, "meta-1"))
	if exit, err := p.Wait(time.Minute); err != nil || exit != 1 || !strings.Contains(p.Output(), "belongs to a node") {
		t.Errorf("a server in a node's folder: exit %d, %v\n%s", exit, err, p.Output())
	}
	for _, service := range []string{"meta", "blocks"} {
		own, away := filepath.Join(s.Dir, service), filepath.Join(t.TempDir(), service)
		require.NoError(t, os.Rename(own, away))
		CopyFolder(t, filepath.Join(c.Dir, service+"-1"), own)
		refusesToStart(t, s, "holds the data of another store")
		require.NoError(t, errors.Join(os.RemoveAll(own), os.Rename(away, own)))
	}
	s.Restart()
	f.hold("it had folders of a cluster")
}

// refusesAsNodes checks that cluster nodes refuse to start on the directories of a single server.
func refusesAsNodes(t *testing.T, c *devCluster, server string) {
	t.Helper()
	started := map[string]*harness.Process{}
	for _, folder := range []string{"meta", "blocks", "."} {
		program := harness.Bin(t, strings.Replace(folder, ".", "meta", 1))
		started[folder] = harness.Run(t, []string{"HANGAR_NATS_URL=" + c.NATS, "HANGAR_OPS_ADDR=", "HANGAR_DATA_DIR=" + filepath.Join(server, folder)},
			program)
	}
	for folder, p := range started {
		if exit, err := p.Wait(time.Minute); err != nil || exit != 1 || !strings.Contains(p.Output(), "store") {
			t.Errorf("a node in %s: exit %d, %v\n%s", folder, exit, err, p.Output())
		}
	}
}

// hangar runs a command that must succeed, and returns its output.
func hangar(t *testing.T, args ...string) string {
	t.Helper()
	p := harness.Run(t, nil, harness.Bin(t, "hangar"), args...)
	if exit, err := p.Wait(time.Minute); err != nil || exit != 0 {
		t.Fatalf("hangar %v: exit %d, %v\n%s", args, exit, err, p.Output())
	}
	return p.Output()
}

// TestCopiedServer simulates a copy that was taken from a running single server, and therefore
// lacks the end of the journal. The server starts only after the operator confirms that no newer
// data exists.
func TestCopiedServer(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	f := &facts{t: t, s3: func() string { return s.S3 }, admin: func() string { return s.Admin }}
	for i := range 20 {
		f.put(fmt.Sprint("object-", i), "x")
	}

	s.Kill()
	TearJournal(t, filepath.Join(s.Dir, "meta"))
	age := filepath.Join(s.Dir, "meta", "rows", "age")
	refusesToStart(t, s, "`echo restored > "+age+"`")
	require.NoError(t, os.WriteFile(age, []byte("restored\n"), 0o600))

	for range 2 {
		s.Restart()
		f.put("since", "y")
		f.hold("what the journal lacks was given up")
		s.Kill()
	}
}

// TestDiskIsNotMounted checks that a server does not create a new store in the mount point of its
// missing disk.
func TestDiskIsNotMounted(t *testing.T) {
	t.Parallel()
	inside := []string{"--mount"}
	enter := []string{"--mount"}
	if os.Geteuid() != 0 {
		inside = append(inside, "--map-root-user")
		enter = append(enter, "--user", "--preserve-credentials")
	}
	if out, err := exec.CommandContext(t.Context(), "unshare", append(slices.Clone(inside), "true")...).CombinedOutput(); err != nil {
		t.Skipf("nothing can be mounted here: %v %s", err, out)
	}

	// The disk stays mounted in this process's namespace. A second tmpfs would be another disk,
	// whose device number depends on the other mounts of the machine.
	disk, notes := t.TempDir(), t.TempDir()
	holder := harness.Run(t, nil, "unshare", append(inside, "sh", "-c", `mount -t tmpfs -o size=3g none "$0" && echo attached && exec sleep infinity`, disk)...)
	holder.AwaitOutput("attached")
	withDisk := append([]string{"nsenter", "--target", fmt.Sprint(holder.PID())}, enter...)

	addr := func() string { return harness.FreeAddr(t) }
	admin := addr()
	run := func(wrapper ...string) *harness.Process {
		command := slices.Concat(wrapper, []string{harness.Bin(t, "hangar"), "server", "--data", filepath.Join(disk, "store")})
		return harness.Run(t, []string{
			"XDG_STATE_HOME=" + notes, "HANGAR_S3_ADDR=" + addr(), "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=", "HANGAR_ADMIN_ADDR=" + admin,
		}, command[0], command[1:]...)
	}

	p := run(withDisk...)
	p.AwaitHealthy("http://" + admin + "/health")
	p.Stop()
	p = run()
	if exit, err := p.Wait(time.Minute); err != nil || exit != 1 || !strings.Contains(p.Output(), "mount it and start again") {
		t.Fatalf("exit %d, %v\n%s", exit, err, p.Output())
	}
	if left, err := os.ReadDir(disk); err != nil || len(left) > 0 {
		t.Errorf("it has left %v in the mount point, %v", left, err)
	}

	p = run(withDisk...)
	p.AwaitHealthy("http://" + admin + "/health")
	p.Stop()
}

// TestNoNewStore checks that HANGAR_NEW_STORE=false refuses an empty data directory. Containers
// need this setting, because they keep no state outside their volume.
func TestNoNewStore(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	s.Stop()
	s.Env = append(s.Env, "HANGAR_NEW_STORE=false")
	s.Restart()
	s.Stop()
	s.Dir = t.TempDir()
	refusesToStart(t, s, "is its disk mounted?")
	if left, err := os.ReadDir(s.Dir); err != nil || len(left) > 0 {
		t.Errorf("it has left %v, %v", left, err)
	}
}

// TestStartedAsRoot starts the server once as root, which leaves files owned by root. The next
// start as the service user must print a chown command that fixes the ownership.
func TestStartedAsRoot(t *testing.T) {
	t.Parallel()
	if os.Geteuid() != 0 {
		t.Skip("only root can start it as somebody else")
	}

	const user = 12345
	dir, err := os.MkdirTemp("/tmp", "hangar-owned")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })

	program := filepath.Join(dir, "hangar") // readable by every user
	data := filepath.Join(dir, "data")
	b, err := os.ReadFile(harness.Bin(t, "hangar"))
	require.NoError(t, errors.Join(err, os.Chmod(dir, 0o755), os.Mkdir(data, 0o700), os.Chown(data, user, user), os.WriteFile(program, b, 0o755)))
	admin := harness.FreeAddr(t)

	run := func(uid uint32) *harness.Process {
		cmd := exec.Command(program, "server", "--data", data)
		cmd.Env = []string{"HANGAR_S3_ADDR=" + harness.FreeAddr(t), "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=", "HANGAR_ADMIN_ADDR=" + admin}
		return harness.RunWith(t, "hangar", cmd, func(cmd *exec.Cmd) error {
			return child.RunAs(cmd, uid, uid)
		})
	}

	for _, uid := range []uint32{user, 0} {
		p := run(uid)
		p.AwaitHealthy("http://" + admin + "/health")
		p.Stop()
	}

	p := run(user)
	if exit, err := p.Wait(time.Minute); err != nil || exit != 1 {
		t.Fatalf("exit %d, %v\n%s", exit, err, p.Output())
	}

	_, command, found := strings.Cut(strings.TrimSpace(p.Output()), "run: ")
	if !found || !strings.HasPrefix(command, "chown ") {
		t.Fatalf("it names no command:\n%s", p.Output())
	}
	if out, err := exec.CommandContext(t.Context(), "sh", "-c", command).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v %s", command, err, out)
	}

	p = run(user)
	p.AwaitHealthy("http://" + admin + "/health")
	p.Stop()
}
