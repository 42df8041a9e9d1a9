package e2e

import (
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestMCWithOrdinaryKeys checks that mc's file commands work with a key for one bucket or one
// prefix.
func TestMCWithOrdinaryKeys(t *testing.T) {
	t.Parallel()
	onlyWithAllClients(t)
	s, home := sharedServer(t), t.TempDir()
	bucket := newBucket(t, s)
	whole := makeKey(t, s, "whole-"+bucket)
	hangarOn(t, s, 0, "bucket", "allow", bucket, "whole-"+bucket, "--read", "--write")
	folder := makeKey(t, s, "folder-"+bucket, "--bucket", bucket, "--prefix", "incoming/", "--read", "--write")
	writeFile(t, filepath.Join(home, "from", "file"), []byte("hello"))

	for name, k := range map[string]madeKey{"whole": whole, "folder": folder} {
		env := append(k.env(home, s.S3), "MC_CONFIG_DIR="+filepath.Join(home, "mc"))
		at := name + "/" + bucket + "/incoming/" + name
		for _, c := range []struct {
			want string
			args []string
		}{
			{"Added", []string{"alias", "set", name, s.S3, k.ID, k.Secret}},
			{"", []string{"cp", filepath.Join(home, "from", "file"), at + "/one"}},
			{"hello", []string{"cat", at + "/one"}},
			{"one", []string{"ls", at + "/"}},
			{"Size", []string{"stat", at + "/one"}},
			{"", []string{"mirror", filepath.Join(home, "from"), at + "/mirror"}},
			{"", []string{"mirror", filepath.Join(home, "from"), at + "/mirror"}}, // nothing is new
			{"file", []string{"find", at, "--name", "file"}},
			{"", []string{"mv", at + "/one", at + "/two"}},
			{"Removed", []string{"rm", "--recursive", "--force", at + "/"}},
		} {
			if out := harness.Command(t, env, "mc", append([]string{"--no-color"}, c.args...)...); !strings.Contains(out, c.want) {
				t.Errorf("mc %v: %s, want %q in it", c.args, out, c.want)
			}
		}
	}

	env := append(folder.env(home, s.S3), "MC_CONFIG_DIR="+filepath.Join(home, "mc"))
	if out, err := harness.TryCommand(t, env, "mc", "ls", "folder/"+bucket+"/"); err == nil && out != "" {
		t.Errorf("the key of a folder lists what is beside it: %s", out)
	}
}

// TestMC runs common commands of mc, MinIO's command-line client.
func TestMC(t *testing.T) {
	t.Parallel()
	onlyWithAllClients(t)
	s, home := sharedServer(t), t.TempDir()
	name := "hangar/" + newBucket(t, s)
	env := append(harness.ClientEnv(home, s.S3), "MC_CONFIG_DIR="+filepath.Join(home, "mc"))
	mc := func(want string, args ...string) {
		t.Helper()
		if out := harness.Command(t, env, "mc", append([]string{"--no-color"}, args...)...); !strings.Contains(out, want) {
			t.Errorf("mc %v: %s, want %q in it", args, out, want)
		}
	}
	status := func(key string) int {
		t.Helper()
		resp, err := http.Get(s.S3 + strings.TrimPrefix(name, "hangar") + "/" + key)
		require.NoError(t, err)
		defer resp.Body.Close()
		_, err = io.Copy(io.Discard, resp.Body)
		require.NoError(t, err)
		return resp.StatusCode
	}
	one, two := filepath.Join(home, "one"), filepath.Join(home, "two")
	writeFile(t, one, []byte("one"))
	writeFile(t, two, []byte("two"))
	mc("Added", "alias", "set", "hangar", s.S3, harness.AccessKey, harness.SecretKey)

	// Anonymous access and presigned URLs.
	mc("", "cp", one, name+"/public/f")
	mc("download", "anonymous", "set", "download", name+"/public")
	mc("readonly", "anonymous", "list", name)
	if a, b := status("public/f"), status("f"); a != http.StatusOK || b != http.StatusForbidden {
		t.Errorf("a public folder answers %d, what is beside it %d", a, b)
	}
	mc("X-Amz-Signature", "share", "download", name+"/public/f")

	// Versioning, tags and lifecycle rules.
	mc("enabled", "version", "enable", name)
	for _, file := range []string{one, two} {
		mc("", "cp", file, name+"/f")
	}
	mc("delete marker", "rm", name+"/f")
	mc("reverted", "undo", name+"/f")
	mc("two", "cat", name+"/f")
	mc("reverted", "undo", name+"/f")
	mc("one", "cat", name+"/f")
	mc("", "tag", "set", name+"/f", "a=1")
	mc("a    : 1", "tag", "list", name+"/f")
	mc("added", "ilm", "rule", "add", "--expire-days", "3", "--prefix", "tmp/", name)

	// Object Lock.
	safe := name + "-safe"
	mc("", "mb", "--with-lock", safe)
	mc("GOVERNANCE", "retention", "set", "--default", "GOVERNANCE", "1d", safe)
	mc("", "cp", one, safe+"/f")
	if out, err := harness.TryCommand(t, env, "mc", "rm", "--versions", "--force", safe+"/f"); err == nil {
		t.Errorf("what is retained was removed: %s", out)
	}
	mc("cleared", "retention", "clear", safe+"/f")
	mc("Removed", "rm", "--versions", "--force", safe+"/f")
}
