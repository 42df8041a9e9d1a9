package upgrade

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/internal/test/tmpfs"
	"hangar.example/hangar.git/tests/harness"
)

// newServer prepares a server with the harness's credentials on a new directory.
func newServer(t *testing.T, binary string) *harness.Server {
	env := []string{"HANGAR_ADMIN_TOKEN=" + harness.AdminToken, "HANGAR_CLUSTER_ADDR=" + harness.FreeAddr(t), "XDG_STATE_HOME=" + t.TempDir()}
	s := harness.NewServer(t, t.TempDir(), slices.Concat(harness.DefaultKeyEnv(), env, []string{"HANGAR_DEFAULT_BUCKET="})...)
	s.Binary = binary
	return s
}

// asMinIO is a Server.Wrapper that turns "server --data DIR" into "minio server DIR".
var asMinIO = []string{"sh", "-c", `HOME="$3" exec "$0" minio server "$3"`}

// control runs a line that starts or stops a server, or mounts a disk. It reports false for any other line.
func (j *job) control(line string) (r result, ok bool) {
	verb, env, _ := strings.Cut(line, " ")
	switch verb {
	case "stop":
		j.server.Stop()
	case "start":
		j.server.Stop()
		r = j.launch(env, "server")
	case "swap":
		j.server, j.other = j.other, j.server
	case "new-store", "new-minio":
		j.other = j.server
		j.server = newServer(j.t, j.other.Binary)
		if verb == "new-minio" {
			j.server.Wrapper = asMinIO
		}
		r = j.launch(env, "server")
		j.server.Process.AwaitHealthy(j.server.Admin + "/health")
	case "join":
		invitation := harness.Command(j.t, nil, j.server.Binary, "invite", "--data", j.server.Dir)
		j.other = j.server
		j.server = newJoinedMachine(j.t).Server
		j.server.Binary = j.other.Binary
		r = j.launch(env, strings.Fields(invitation)[1:]...)
	case "dev":
		j.cluster = harness.LaunchCluster(j.t, filepath.Join(j.dir, "dev"), filepath.Dir(j.server.Binary), nil, strings.Fields(env)...)
		j.cluster.Process.AwaitReady(require.Within(2 * time.Minute))
	case "tmpfs":
		name, size, _ := strings.Cut(env, " ")
		j.mount(name, size)
	default:
		return r, false
	}
	return r, true
}

// mount creates a directory with a file system of its own, or skips the test if that is not permitted.
func (j *job) mount(name, size string) {
	dir := filepath.Join(j.dir, name)
	require.NoError(j.t, os.Mkdir(dir, 0o700))
	if err := tmpfs.Mount(dir, size); err != nil {
		j.t.Skipf("cannot mount a tmpfs: %v", err)
	}
	j.t.Cleanup(func() { require.NoError(j.t, tmpfs.Unmount(dir)) })
}

// launch adds settings to the server, starts it, and waits until it is ready or has exited.
func (j *job) launch(settings string, args ...string) result {
	for setting := range strings.FieldsSeq(settings) {
		j.server.Env = append(j.server.Env, os.Expand(setting, j.variable))
	}
	p := j.server.Launch(nil, args...)
	require.Eventually(j.t, "the server starts or exits", func() error {
		return require.That(p.Exited() || strings.Contains(p.Output(), "Ctrl-C stops it"), "output so far:\n%s", p.Output())
	}, require.Within(2*time.Minute))

	if !p.Exited() {
		return result{}
	}
	return result{code: require.Value(p.Wait(time.Minute))(j.t), text: p.Output()}
}
