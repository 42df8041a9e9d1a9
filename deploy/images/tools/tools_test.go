package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestMain runs a tool instead of the tests if the binary is started through a tool's link.
func TestMain(m *testing.M) {
	if tools[filepath.Base(os.Args[0])] != nil {
		main()
	}
	os.Exit(m.Run())
}

// links creates a directory with a symbolic link for each tool, as in the image.
func links(t *testing.T) string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for name := range tools {
		if err := os.Symlink(self, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// TestScripts runs health checks of the kind that Compose files contain.
func TestScripts(t *testing.T) {
	ready := false
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.URL.Path == "/minio/health/live":
		case r.URL.Path == "/minio/health/cluster" && ready:
		default:
			ready = true
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(s.Close)

	bin := links(t)
	for _, c := range []struct {
		args string // the script for sh -c
		code int
		says string
	}{
		{args: "curl -sf $URL/minio/health/live", says: ""},
		{args: "if ! curl -f $URL/else; then exit 1; fi", code: 1, says: "503"},
		{args: "curl -f $URL/else", code: 22, says: "503"},
		{args: "curl -so /dev/null -w '%{http_code}' $URL/else", says: "503"},
		{args: "curl --silent --fail http://127.0.0.1:1", code: 7, says: ""},
		{args: "mc ready local", says: "The cluster 'local' is ready"},
		{args: "mc admin trace local", code: 1, says: "MinIO's mc"},
		{args: "mc mb --with-typo local/photos", code: 1, says: "with-typo"},
		{args: "mc alias set m http://127.0.0.1:1 user password", code: 1, says: "refused"},
		{args: "mc ready m", code: 1, says: "no such alias"},
		{args: "mc alias set m $URL user password --api S3v4 && mc ping -c 1 m", says: "status=ok"},
	} {
		cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", c.args)
		cmd.Dir = filepath.Dir(bin)
		cmd.Env = []string{"PATH=" + bin, "HOME=" + bin, "URL=" + s.URL, "MC_HOST_local=" + strings.Replace(s.URL, "://", "://user:password@", 1)}
		out, err := cmd.CombinedOutput()
		code := 0
		if exit := (*exec.ExitError)(nil); errors.As(err, &exit) {
			code = exit.ExitCode()
		} else if err != nil {
			t.Fatal(err)
		}
		if code != c.code || !strings.Contains(string(out), c.says) || c.says == "" && len(out) > 0 {
			t.Errorf("sh %s: exit %d\n%s", c.args, code, out)
		}
	}
}

func TestBitnami(t *testing.T) {
	volume := t.TempDir()
	for _, c := range []struct{ root, env, want string }{
		{volume + "/none", "", "server --address :9000 --console-address :9001 /data  "},
		{volume, "MINIO_ROOT_PASSWORD=mine MINIO_API_PORT_NUMBER=1", "server --address :1 --console-address :9001 " + volume + "/minio/data minio mine"},
		{volume, "MINIO_ROOT_USER=me MINIO_DATA_DIR=/d MINIO_SCHEME=https", "server --address :9000 --console-address :9001 --certs-dir /certs /d me "},
	} {
		t.Run(c.env, func(t *testing.T) {
			for _, name := range []string{"MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"} {
				t.Setenv(name, "") // restores the variable after the test
				if err := os.Unsetenv(name); err != nil {
					t.Fatal(err)
				}
			}

			for variable := range strings.FieldsSeq(c.env) {
				name, value, _ := strings.Cut(variable, "=")
				t.Setenv(name, value)
			}

			args, err := bitnami(c.root)
			if got := strings.Join(append(args, os.Getenv("MINIO_ROOT_USER"), os.Getenv("MINIO_ROOT_PASSWORD")), " "); err != nil || got != c.want {
				t.Errorf("got %q, %v, want %q", got, err, c.want)
			}
		})
	}
}
