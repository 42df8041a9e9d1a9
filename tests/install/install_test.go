// Package install tests how users get Hangar from git: the binary with `go install`, the Go client
// with `go get`, and the version numbers of builds and packages.
package install

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// outside runs commands in a directory, usually one outside the checkout.
type outside struct {
	t      *testing.T
	dir    string
	env    []string
	commit string
}

// goOutside sets up git and go as docs/guide/install.md describes. They fetch Hangar from a
// temporary repository, in which main is the checkout's HEAD, so uncommitted changes are not
// tested.
func goOutside(t *testing.T) *outside {
	root, dir := harness.Root(t), t.TempDir()
	o := &outside{t: t, dir: filepath.Join(dir, "elsewhere"), env: os.Environ()}
	if err := os.Mkdir(o.dir, 0o755); err != nil {
		t.Fatal(err)
	}

	repository := filepath.Join(dir, "repository")
	o.run("git", "init", "--quiet", "--bare", "--initial-branch=main", repository)
	o.run("git", "-C", repository, "config", "receive.shallowUpdate", "true")
	o.run("git", "-C", root, "push", "--quiet", repository, "HEAD:refs/heads/main")
	o.commit = strings.TrimSpace(o.run("git", "-C", root, "rev-parse", "HEAD"))
	modules := strings.TrimSpace(o.run("go", "env", "GOMODCACHE"))
	o.env = append(o.env, "GOWORK=off", "GOPRIVATE=hangar.example", "GOBIN="+filepath.Join(dir, "bin"),
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url."+repository+".insteadOf", "GIT_CONFIG_VALUE_0=https://hangar.example/hangar",
		// Try the local module cache first, then the configured proxy.
		"GOPROXY=file://"+modules+"/cache/download,"+strings.TrimSpace(o.run("go", "env", "GOPROXY")), "GOSUMDB=off")
	t.Cleanup(func() { o.forget(modules) })
	return o
}

// forget removes this commit of Hangar from the module cache, where it would stay permanently.
func (o *outside) forget(modules string) {
	for _, pattern := range []string{"hangar.example/*@*-%s", "hangar.example/hangar.git/*@*-%s", "cache/download/hangar.example/hangar.git/@v/*-%s.*", "cache/download/hangar.example/hangar.git/client/@v/*-%s.*"} {
		found, err := glob.In(modules, fmt.Sprintf(pattern, o.commit[:12]))
		if err != nil {
			o.t.Error(err)
		}
		for _, path := range found {
			o.run("chmod", "-R", "u+w", path)
			if err := os.RemoveAll(path); err != nil {
				o.t.Error(err)
			}
		}
	}
}

func (o *outside) run(name string, args ...string) string {
	o.t.Helper()
	cmd := exec.Command(name, args...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stderr = o.dir, o.env, &stderr
	out, err := cmd.Output()
	if err != nil {
		o.t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, stderr.String())
	}
	return string(out)
}

func (o *outside) write(name, content string) {
	o.t.Helper()
	if err := os.WriteFile(filepath.Join(o.dir, name), []byte(content), 0o644); err != nil {
		o.t.Fatal(err)
	}
}

// TestGoInstall checks that `go install` resolves all dependencies of the binary. Only the long form
// builds it, which takes a minute of CPU time for each new commit, and stores a file with it.
func TestGoInstall(t *testing.T) {
	const program = "hangar.example/hangar.git/services/standalone/cmd/hangar"
	o := goOutside(t)
	if !harness.IsLong() {
		o.run("go", "install", "-n", program+"@main")
		return
	}
	o.run("go", "install", "-trimpath", "-ldflags=-s -w", program+"@main")
	want := lifecycle.Release + "-dev-g" + o.commit[:8]
	installed := filepath.Join(filepath.Dir(o.dir), "bin", "hangar")
	if said := o.run(installed, "--version"); !strings.HasSuffix(said, " "+want+"\n") {
		t.Errorf("hangar --version prints %q, want version %s", said, want)
	}

	s := harness.NewServer(t, t.TempDir(), harness.DefaultKeyEnv()...)
	s.Binary = installed
	s.Restart()
	var stored drills.Facts
	require.NoError(t, stored.Put(t.Context(), harness.SDK(s.S3), "first-file", strings.Repeat("content ", 100_000)))
	require.NoError(t, stored.CheckObjects(t.Context(), harness.SDK(s.S3)))
}

// user is the source of a program that imports the client from a given path.
const user = `package main

import (
	"fmt"

	"%s/k2v"
)

func main() {
	_, err := k2v.New(k2v.Options{Endpoint: "http://127.0.0.1:1", Region: "r", Bucket: "b", AccessKeyID: "GK", SecretAccessKey: "s"})
	fmt.Println("made", err)
}
`

func TestClient(t *testing.T) {
	for name, c := range map[string]struct {
		path string
		get  func(*outside)
	}{
		"from git": {"hangar.example/hangar.git/client", func(o *outside) {
			o.run("go", "get", "hangar.example/hangar.git/client/k2v@main")
		}},
		// The first release documented this import path.
		"replaced by a folder": {"hangar/client", func(o *outside) {
			o.run("go", "mod", "edit", "-require=hangar/client@v0.0.0", "-replace=hangar/client="+filepath.Join(harness.Root(t), "client"))
			o.run("go", "mod", "tidy")
		}},
	} {
		t.Run(name, func(t *testing.T) {
			o := goOutside(t)
			o.write("main.go", fmt.Sprintf(user, c.path))
			o.run("go", "mod", "init", "example.org/user")
			c.get(o)
			if said := o.run("go", "run", "."); said != "made <nil>\n" {
				t.Errorf("the program says %q", said)
			}
		})
	}
}
