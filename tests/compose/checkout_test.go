//go:build compose

package compose

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

// newDeployment reserves a directory and ports for a cluster, and deletes the cluster when the test
// ends. The cluster can run beside the developer's own.
func newDeployment(t *testing.T, environ ...string) *deployment {
	t.Helper()
	info := exec.Command("docker", "info")
	info.Env = append(os.Environ(), environ...)
	if out, err := info.CombinedOutput(); err != nil {
		t.Skipf("Docker is not here: %s", bytes.TrimSpace(out))
	}

	d := &deployment{t: t, dir: t.TempDir()}
	d.secrets = d.file("secrets")
	d.environ = slices.DeleteFunc(os.Environ(), func(e string) bool {
		name, _, _ := strings.Cut(e, "=")
		return strings.HasPrefix(name, "MAKE") || strings.HasPrefix(name, "HANGAR_") && !strings.HasSuffix(name, "_IMAGE")
	})
	d.environ = append(d.environ, "COMPOSE_PROJECT_NAME=hangar-test", "HANGAR_TAG=test", "HANGAR_PROXY_NETWORK=10.239.40")
	for _, name := range []string{"S3", "K2V", "WEB", "ADMIN", "ADMIN2", "JOIN"} {
		d.environ = append(d.environ, "HANGAR_"+name+"_PORT="+freePort(t))
	}

	d.environ = append(d.environ, environ...)
	t.Cleanup(func() {
		if d.engine != nil && d.engine.process.Exited() {
			return // an engine that a test has restarted stops first, and its data is deleted with it
		}
		if t.Failed() {
			t.Log(d.tryCompose("ps"), d.tryCompose("logs", "--no-color", "--tail", "10"))
		}
		if _, err := os.Stat(filepath.Join(d.dir, "bin/hangar")); err != nil {
			d.checkOut() // the test's own make clean has removed the binaries
		}
		d.run("make", d.makeArgs("clean", "DATA_TOO=yes")...)
	})
	return d
}

// file returns the path of a file beside compose.yaml.
func (d *deployment) file(name string) string { return filepath.Join(d.dir, "deploy/compose", name) }

// checkOut copies the tracked files, and the binaries of make compose-images.
func (d *deployment) checkOut() {
	d.t.Helper()
	d.run("bash", "-eo", "pipefail", "-c", `cd "$0"; { git ls-files; ls -d bin/hangar bin/images; } | tar -cT - | tar -xC "$1"`, root, d.dir)
}

// previousRelease is the commit whose binaries tests/released.sh builds.
const previousRelease = "b32bda5"

// checkOutRelease copies the deployment files of release 1.1 or later, and the binaries of previousRelease.
func (d *deployment) checkOutRelease(commit string) {
	d.t.Helper()
	d.run("bash", "-eo", "pipefail", "-c", `cd "$0"; git archive $2 Makefile deploy | tar -xC "$1"
		rm -rf "$1/bin"; mkdir -p "$1"/bin/images/{bin,data}
		cp .tools/$3/* "$1/bin/images/bin"; cp .tools/$3/hangar "$1/bin"`, root, d.dir, commit, previousRelease)
}

// makeArgs turns the compiler off, because the checkout already has its binaries.
func (d *deployment) makeArgs(args ...string) []string {
	return append([]string{"--no-print-directory", "-C", d.dir, "GO=true"}, args...)
}

func (d *deployment) makeUp(options ...string) string {
	d.t.Helper()
	return d.run("make", append(d.makeArgs("up"), options...)...)
}

// composeArgs runs Compose in its directory, where it finds .env and the override file.
func (d *deployment) composeArgs(args []string) (name string, all []string) {
	name, all = composeCommand(args)
	return "env", append([]string{"-C", d.file("."), "PWD=" + d.file("."), name}, all...)
}

func (d *deployment) connect() {
	d.t.Helper()
	b, err := os.ReadFile(filepath.Join(d.secrets, "credentials.json"))
	require.NoError(d.t, err)
	require.NoError(d.t, json.Unmarshal(b, &d.access))
	if d.hostIP != "" {
		d.access.S3Endpoint = strings.Replace(d.access.S3Endpoint, "127.0.0.1", d.hostIP, 1)
	}
	d.client()
}

func (d *deployment) hangar(args ...string) string {
	d.t.Helper()
	return d.run(root+"/bin/hangar", append(args, "--data", d.secrets)...)
}

// containers returns the ids of the containers whose service begins with prefix.
func (d *deployment) containers(prefix string) []string {
	d.t.Helper()
	return strings.Fields(d.run("docker", "ps", "--all", "--quiet", "--filter", "name=^hangar-test[-_]"+prefix))
}
