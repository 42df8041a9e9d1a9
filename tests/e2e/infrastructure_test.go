package e2e

import (
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// provisioner runs an infrastructure tool against a server of its own.
type provisioner struct {
	t      *testing.T
	server *harness.Server
	// The field `installed` is the tool's directory in .tools, and `home` is the tool's working
	// directory.
	installed, home string
	env             []string
}

func newProvisioner(t *testing.T, tool string) *provisioner {
	onlyWithAllClients(t)
	installed, err := filepath.Abs(filepath.Join(tools, tool))
	require.NoError(t, err)
	needLibraries(t, installed)
	p := &provisioner{t: t, installed: installed, home: t.TempDir()}
	p.server = harness.Start(t, listen(t).target(), "HANGAR_SEAL_KEY="+newRootKey(t))
	awaitSealed(t, p.server.Admin)
	hangarOn(t, p.server, 0, "seal", "key", "create", "payroll")

	// Any request that is not for the server ends at this proxy and fails the test.
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		t.Errorf("%s tried to reach %s", tool, r.Host)
		w.WriteHeader(http.StatusForbidden)
	}))
	t.Cleanup(proxy.Close)

	p.env = harness.BareEnv(p.home, p.server.S3)
	for name, value := range map[string]string{"http_proxy": proxy.URL, "https_proxy": proxy.URL, "no_proxy": "127.0.0.1"} {
		p.env = append(p.env, name+"="+value, strings.ToUpper(name)+"="+value)
	}
	return p
}

func (p *provisioner) run(program string, args ...string) string {
	p.t.Helper()
	cmd := exec.CommandContext(testContext(p.t, 15*time.Minute), filepath.Join(p.installed, "bin", program), args...)
	cmd.Dir, cmd.Env = p.home, p.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s %s: %v\n%s", program, args[0], err, out)
	}
	return string(out)
}

// TestOpenTofu: a configuration with every supported bucket resource applies, and a second plan is empty.
func TestOpenTofu(t *testing.T) {
	t.Parallel()
	p := newProvisioner(t, "opentofu")
	sideOn(t, p.server, "original", withVersions).replicate(sideOn(t, harness.Start(t), "copy", withVersions), "--accept-plaintext")
	configuration, err := os.ReadFile("../clients/opentofu/main.tf")
	require.NoError(t, err)
	writeFile(t, filepath.Join(p.home, "main.tf"), configuration)
	// The provider creates a Unix socket in TMPDIR, so that path must be short.
	p.env = append(p.env, "TF_VAR_endpoint="+p.server.S3, "TF_VAR_replicated=original", "TF_CLI_ARGS=-no-color", "TF_INPUT=false", "TMPDIR="+os.TempDir())
	p.run("tofu", "init", "-plugin-dir", filepath.Join(p.installed, "plugins"))
	p.run("tofu", "apply", "-auto-approve")
	p.run("tofu", "plan", "-detailed-exitcode") // exits with 2 if there are changes
}

// TestAnsible: a playbook with every supported S3 module runs, and changes nothing the second time.
func TestAnsible(t *testing.T) {
	t.Parallel()
	p := newProvisioner(t, "ansible")
	playbook, err := filepath.Abs("../clients/ansible/buckets.yml")
	require.NoError(t, err)
	p.env = append(p.env, "LC_ALL=C.UTF-8", "PYTHONDONTWRITEBYTECODE=", "ANSIBLE_REMOTE_TMP="+p.home)
	if out := p.run("ansible-playbook", playbook); !strings.Contains(out, "ok=8    changed=8 ") {
		t.Fatalf("the first run:\n%s", out)
	}
	if out := p.run("ansible-playbook", playbook); !strings.Contains(out, "ok=8    changed=0 ") {
		t.Errorf("the second run:\n%s", out)
	}
}
