package diskstore

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func TestFolders(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"minio", "photos"} {
		if err := os.Mkdir(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}

	for _, c := range []struct{ args, folders string }{
		{"http://old:9000 photos", ""},
		{"aws", ""},
		{"/srv/minio", "/srv/minio"},
		{"/srv/minio photos", "/srv/minio"},
		{"/mnt/1 /mnt/2 photos music", "/mnt/1 /mnt/2"},
		{"minio photos", "minio"}, // a bucket with the same name as a directory
		{". photos", "."},
	} {
		args := strings.Fields(c.args)
		folders, buckets := Folders(args)
		if strings.Join(folders, " ") != c.folders || !slices.Equal(slices.Concat(folders, buckets), args) {
			t.Errorf("%s: folders %q, buckets %q", c.args, folders, buckets)
		}
	}
}

func TestExpand(t *testing.T) {
	for arg, want := range map[string]string{
		"/srv":               "/srv",
		"/d{1...3}":          "/d1 /d2 /d3",
		"/d{09...10}":        "/d09 /d10",
		"/r{1...2}/d{1...2}": "/r1/d1 /r1/d2 /r2/d1 /r2/d2",
		"/d{3...1}":          "",
		"/{1...99999999}":    "",
		"/{1...4000}{1...9}": "",
	} {
		got, err := Expand(arg)
		if strings.Join(got, " ") != want || (err == nil) != (want != "") {
			t.Errorf("%s: %.100q, %v", arg, got, err)
		}
	}
}

// TestOpen checks that the error explains why a directory cannot be read.
func TestOpen(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) {
		t.Helper()
		path := filepath.Join(dir, name, ".minio.sys", "format.json")
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := Open([]string{dir}, ""); err == nil || !strings.Contains(err.Error(), "not a MinIO drive") {
		t.Errorf("an empty folder: %v", err)
	}
	if _, err := Open([]string{dir}, "no key"); err == nil || !strings.Contains(err.Error(), "MINIO_KMS_SECRET_KEY") {
		t.Errorf("a wrong key: %v", err)
	}

	write("old", `{"version":"1","format":"future"}`)
	if _, err := Open([]string{dir}, ""); err == nil || !strings.Contains(err.Error(), "future") {
		t.Errorf("an unknown format: %v", err)
	}

	write("disk1", `{"version":"1","format":"xl","id":"x","xl":{"version":"3","this":"a","sets":[["a","b"]]}}`)
	s, err := Open([]string{dir}, "")
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if len(s.Lost) != 0 || len(s.Missing) != 2 || !strings.Contains(s.Missing[0], "future") {
		t.Errorf("lost %q, missing %q", s.Lost, s.Missing)
	}
}
