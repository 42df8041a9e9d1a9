package differential

import (
	"net/http"
	"os/exec"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// volume is a directory that MinIO and Hangar serve in turn, at the same address.
type volume struct {
	*store
	t       *testing.T
	process *harness.Process
}

func newVolume(t *testing.T) *volume {
	return &volume{t: t, store: &store{ctx: t.Context(), url: "http://" + harness.FreeAddr(t), dataDir: t.TempDir(), home: t.TempDir()}}
}

// launch stops the current server, and starts another.
func (v *volume) launch(env []string, command ...string) {
	if v.process != nil {
		v.process.Stop()
	}
	env = append([]string{"HOME=" + v.home, "MINIO_ROOT_USER=" + root.name, "MINIO_ROOT_PASSWORD=" + root.secret, "MINIO_SITE_REGION=" + region,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CI_CD=1"}, env...)
	v.process = harness.Run(v.t, env, command[0], append(command[1:], "server", v.dataDir, "--address", strings.TrimPrefix(v.url, "http://"))...)
}

func (v *volume) serveMinIO() {
	v.launch(nil, harness.Program(v.t, "minio"))
	v.process.Await("MinIO to serve", func() error {
		a := v.send(root, call("GET", adminAPI+"groups", "", ""))
		return require.That(a.code == http.StatusOK, "it answers %s", a.status())
	})
	v.process.AwaitHealthy(v.url + "/minio/health/cluster")
}

func (v *volume) serveHangar(env ...string) {
	v.launch(env, harness.Bin(v.t, "hangar"), "minio")
	v.process.AwaitOutput("Hangar is ready")
}

// hangar runs a command, and returns its output whatever its exit code.
func (v *volume) hangar(args ...string) string {
	cmd := exec.CommandContext(v.ctx, harness.Bin(v.t, "hangar"), append(args, "--data", v.dataDir)...)
	cmd.Env = []string{"HOME=" + v.home}
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		v.t.Fatal(err)
	}
	return string(out)
}

// runMC runs a command of MinIO's mc, which must succeed.
func (v *volume) runMC(command string) []byte {
	v.t.Helper()
	out, err := v.mc(v.t, strings.Fields(command)...).CombinedOutput()
	if err != nil {
		v.t.Fatalf("mc %s: %v, want success:\n%s", command, err, out)
	}
	return out
}

// expect sends requests that must all get the given status.
func (v *volume) expect(status int, u user, requests ...request) {
	v.t.Helper()
	for _, r := range requests {
		if a := v.send(u, r); a.code != status {
			v.t.Fatalf("%s by %q: got %s, want %d\n%s", r, u.name, a.status(), status, a.body)
		}
	}
}
