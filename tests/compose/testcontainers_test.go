//go:build compose

package compose

import (
	"bytes"
	"crypto/rand"
	"os"
	"os/exec"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestTestcontainers starts Hangar's image with the MinIO module of Testcontainers in four
// languages. Each program stores an object as soon as the module reports the container ready.
func TestTestcontainers(t *testing.T) {
	image := minioImage(t)
	network := "hangar-test-" + strings.ToLower(rand.Text())
	out, err := exec.CommandContext(t.Context(), "docker", "network", "create", "-o", "com.docker.network.bridge.host_binding_ipv4=127.0.0.1", network).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	t.Cleanup(func() { _ = exec.Command("docker", "network", "rm", network).Run() }) // the test's context has ended

	for _, module := range []struct{ folder, needs, script string }{
		{"go", "go", `GOWORK=off go run . "$@"`},
		{"java", "mvn", `mvn -q -B -ntp dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=jars && java -cp 'jars/*' Start.java "$@"`},
		{"node", "npm", `npm ci --silent && node start.mjs "$@"`},
		{"python", "python3", `python3 -m venv env && env/bin/pip install -q --no-compile --only-binary :all: -r requirements.txt && env/bin/python start.py "$@"`},
	} {
		t.Run(module.folder, func(t *testing.T) {
			if _, err := exec.LookPath(module.needs); err != nil {
				t.Skipf("%s is not installed", module.needs)
			}
			cmd := exec.CommandContext(t.Context(), "sh", "-c", module.script, "sh", image, network)
			cmd.Dir = t.TempDir()
			require.NoError(t, os.CopyFS(cmd.Dir, os.DirFS("testcontainers/"+module.folder)))
			// Ryuk and Testcontainers' startup checks would pull images from a registry.
			cmd.Env = append(harness.Environ(), "TESTCONTAINERS_RYUK_DISABLED=true", "TESTCONTAINERS_CHECKS_DISABLE=true",
				"TESTCONTAINERS_HOST_OVERRIDE=127.0.0.1", "TESTCONTAINERS_CONNECTION_MODE=docker_host") // even if the test itself runs in a container
			if out, err := cmd.CombinedOutput(); err != nil || !bytes.Contains(out, []byte("stored and read")) {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
}
