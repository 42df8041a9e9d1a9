package minio

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/internal/minioconfig"
)

const accessKey, secretKey, defaultCredential = minioconfig.AccessKey, minioconfig.SecretKey, minioconfig.DefaultCredential

// env returns the value of one of Hangar's variables. As in a process environment, the last entry
// wins.
func (s *Start) env(name string) string {
	value := "not set"
	for _, e := range s.Environ {
		if v, ok := strings.CutPrefix(e, name+"="); ok {
			value = v
		}
	}
	return value
}

func secret(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestCommandLinesFromComposeFiles(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	both := []string{"MINIO_ROOT_USER=admin", "MINIO_ROOT_PASSWORD=password"}
	for name, c := range map[string]struct {
		args string
		env  []string
		want map[string]string
	}{
		"nothing said": {"server /data", nil, map[string]string{
			accessKey: defaultCredential, secretKey: defaultCredential, "HANGAR_S3_ADDR": ":9000", "HANGAR_ADMIN_ADDR": "127.0.0.1:0", "HANGAR_REGION": "us-east-1",
			"HANGAR_S3_CORS_ORIGINS": "*", "HANGAR_K2V_ADDR": "", "HANGAR_S3_MAX_REQUESTS": ""}},
		"flags after the folder":  {"server /data --console-address :9001 --address :9002", both, map[string]string{accessKey: "admin", secretKey: "password", "HANGAR_S3_ADDR": ":9002", "HANGAR_ADMIN_ADDR": ":9001"}},
		"flags before":            {"--quiet server --console-address=:9001 /data", both, map[string]string{"HANGAR_ADMIN_ADDR": ":9001", "HANGAR_S3_ADDR": ":9000", "HANGAR_S3_CONSOLE_PORT": "9001"}},
		"folder in a variable":    {"server", []string{"MINIO_VOLUMES=/data", "MINIO_ADDRESS=:1"}, map[string]string{"HANGAR_S3_ADDR": ":1"}},
		"older names":             {"server /data", []string{"MINIO_ACCESS_KEY=old", "MINIO_SECRET_KEY=old-secret", "MINIO_REGION=eu"}, map[string]string{accessKey: "old", secretKey: "old-secret", "HANGAR_REGION": "eu"}},
		"older and newer names":   {"server /data", append([]string{"MINIO_ACCESS_KEY=old", "MINIO_SECRET_KEY=old-secret"}, both...), map[string]string{accessKey: "admin", secretKey: "password"}},
		"files":                   {"server /data", []string{"MINIO_ROOT_USER=admin", "MINIO_ROOT_PASSWORD_FILE=" + secret(t, "from-a-file\n")}, map[string]string{secretKey: "from-a-file"}},
		"files that images name":  {"server /data", []string{"MINIO_ROOT_USER_FILE=there-is-none", "MINIO_ROOT_PASSWORD_FILE=there-is-none", "MINIO_CONFIG_ENV_FILE=there-is-none"}, map[string]string{secretKey: defaultCredential}},
		"a file of variables":     {"server /data", []string{"MINIO_CONFIG_ENV_FILE=" + secret(t, "# x\nexport MINIO_ROOT_USER=\"bob\"\nMINIO_ROOT_PASSWORD=a=b c\n")}, map[string]string{accessKey: "bob", secretKey: "a=b c"}},
		"Hangar's own names":      {"server /data", append([]string{"HANGAR_DEFAULT_SECRET_KEY=mine", accessKey + "=me", "HANGAR_S3_CORS_ORIGINS="}, both...), map[string]string{secretKey: "mine", accessKey: "me", "HANGAR_S3_CORS_ORIGINS": ""}},
		"two domains":             {"server /data", []string{"MINIO_DOMAIN=a.test, b.test"}, map[string]string{"HANGAR_S3_ROOT_DOMAIN": "a.test"}},
		"metrics for everybody":   {"server /data", []string{"MINIO_PROMETHEUS_AUTH_TYPE=public"}, map[string]string{"HANGAR_METRICS_TOKEN": ""}},
		"a service called minio":  {"server /data", []string{"MINIO_PORT=tcp://10.0.0.1:9000", "MINIO_SERVICE_HOST=10.0.0.1"}, map[string]string{"HANGAR_S3_ADDR": ":9000"}},
		"as many requests as fit": {"server /data", []string{"MINIO_API_REQUESTS_MAX=0"}, map[string]string{"HANGAR_S3_MAX_REQUESTS": ""}},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := Read(strings.Fields(c.args), c.env)
			if err != nil {
				t.Fatal(err)
			}
			if !slices.Equal(s.Drives, []string{"/data"}) {
				t.Errorf("drives %s", s.Drives)
			}

			for name, want := range c.want {
				if got := s.env(name); got != want {
					t.Errorf("%s is %q, want %q", name, got, want)
				}
			}

			if notices := strings.Join(s.Notices, "\n"); strings.Contains(notices, "Ignored by") || strings.Contains(notices, "the well-known default") != (s.env(secretKey) == defaultCredential) {
				t.Errorf("notices: %s", notices)
			}
		})
	}

	if s, err := Read([]string{"server", "/data"}, nil); err != nil || len(s.env("HANGAR_METRICS_TOKEN")) < 20 {
		t.Errorf("metrics are open: %v", err)
	}
}

func TestIgnoredSettingsAreReported(t *testing.T) {
	s, err := Read(strings.Fields("server /data --memlimit 1G"), []string{"MINIO_UPDATE=off", "MINIO_UNKNOWN=x", "MINIO_EMPTY=", "PATH=/bin"})
	if err != nil || !slices.Contains(s.Notices, "Ignored by Hangar: --memlimit, MINIO_UNKNOWN, MINIO_UPDATE") {
		t.Errorf("%q, %v", s.Notices, err)
	}
}

// TestRefusals: a missing user or password must not fall back to MinIO's public default.
func TestRefusals(t *testing.T) {
	for _, c := range []struct {
		args string
		env  string
		want string
	}{
		{"server /data", "MINIO_ROOT_USER=admin", "MINIO_ROOT_USER is set without MINIO_ROOT_PASSWORD"},
		{"server /data", "MINIO_SECRET_KEY=password", "MINIO_SECRET_KEY is set without MINIO_ROOT_USER"},
		{"server /data", "HANGAR_DEFAULT_ACCESS_KEY=admin", "HANGAR_DEFAULT_ACCESS_KEY is set without"},
		{"server /data", "MINIO_ROOT_PASSWORD=", "MINIO_ROOT_PASSWORD is empty"},
		{"server /data", "MINIO_ROOT_PASSWORD_FILE=/there/is/none", "MINIO_ROOT_PASSWORD_FILE: open /there/is/none"},
		{"server /data", "MINIO_CONFIG_ENV_FILE=/there/is/none", "MINIO_CONFIG_ENV_FILE: open /there/is/none"},
		{"server", "", "specify a data directory"},
		{"server /data{1..4}", "", "write a series as"},
		{"server /a /a/", "", "name each drive once"},
		{"server http://a/data", "", "accepts only local directories"},
		{"server /data", "MINIO_KMS_SECRET_KEY=short", "MINIO_KMS_SECRET_KEY must have the form NAME:KEY"},
		{"server /data", "MINIO_DEFAULT_BUCKETS=good,B", "MINIO_DEFAULT_BUCKETS: B"},
		{"gateway s3", "", `"minio gateway s3"`},
		{"server /data --port :1", "", "-port"},
	} {
		if _, err := Read(strings.Fields(c.args), []string{c.env}); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("minio %s with %s: %v, want %s", c.args, c.env, err, c.want)
		}
	}
	if _, err := Read([]string{"server", "--help"}, nil); !errors.Is(err, ErrHelp) {
		t.Errorf("help: %v", err)
	}
}

func TestErrorsUseMinIOSettingNames(t *testing.T) {
	s, err := Read([]string{"server", "/data", "--address", "x"}, []string{"MINIO_ROOT_USER=a", "MINIO_ROOT_PASSWORD=password"})
	if err != nil {
		t.Fatal(err)
	}

	for said, want := range map[string]string{
		accessKey + ": too short": "MINIO_ROOT_USER: too short", "HANGAR_S3_ADDR: no address": "--address: no address", "HANGAR_REGION: no region": "HANGAR_REGION: no region",
	} {
		if got := s.Explain(errors.New(said)); got.Error() != want {
			t.Errorf("%s became %v", said, got)
		}
	}

	if s.Explain(nil) != nil {
		t.Error("an error of nothing")
	}
}

func TestFolders(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"photos", "meta", "Wrong_Name", ".minio.sys", "lost+found"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	names, notice, err := Buckets(dir)
	if err != nil || !slices.Equal(names, []string{"meta", "photos"}) || !strings.HasSuffix(notice, ": Wrong_Name") {
		t.Errorf("got %q, %q, %v; want meta and photos, and a notice about Wrong_Name", names, notice, err)
	}
	if names, _, err := Buckets(filepath.Join(dir, "none")); err != nil || len(names) > 0 {
		t.Errorf("no folder: %q, %v", names, err)
	}
}

// TestPlaceFindsTheDataDirectory checks that Place finds the data directory in any order of the drives, and creates no
// second store beside existing blocks.
func TestPlaceFindsTheDataDirectory(t *testing.T) {
	a, b := t.TempDir(), t.TempDir()
	for _, drives := range [][]string{{a, b}, {b, a}} {
		l, err := Place(drives)
		if err != nil || l.Store != a+"/.hangar" || !slices.Equal(l.Blocks, []string{b + "/.hangar-blocks"}) {
			t.Fatalf("got %+v, %v; want the store on the first drive and blocks on the second", l, err)
		}
		if err := errors.Join(os.MkdirAll(l.Store, 0o700), os.MkdirAll(l.Blocks[0], 0o700)); err != nil {
			t.Fatal(err)
		}
	}

	for _, drives := range [][]string{{t.TempDir(), b}, {b}} {
		if _, err := Place(drives); err == nil || !strings.Contains(err.Error(), "mounted") {
			t.Errorf("without the drive of the store: %v", err)
		}
	}
}

func TestDrives(t *testing.T) {
	s, err := Read(strings.Fields("server /data{1...2} /more/"), nil)
	if err != nil || !slices.Equal(s.Drives, []string{"/data1", "/data2", "/more"}) {
		t.Errorf("got %+v, %v; want /data1, /data2 and /more", s, err)
	}
}

// TestRootKey pins the derivation of the root key, because stored data cannot be read with another
// key.
func TestRootKey(t *testing.T) {
	const master = "MINIO_KMS_SECRET_KEY=my-key:a2tra2tra2tra2tra2tra2tra2tra2tra2tra2tra2s="
	for want, env := range map[string][]string{
		"GG4VFVOI-FFPWTD2X-7Y6NVAD5-TS7YWBRO-H5V7KNDR-4J36A3VF-RZSNZD6P": {master},
		"mine":    {master, "HANGAR_SEAL_KEY=mine"},
		"not set": {"MINIO_KMS_SECRET_KEY="},
	} {
		s, err := Read([]string{"server", "/data"}, env)
		if err != nil {
			t.Fatal(err)
		}
		if got := s.env("HANGAR_SEAL_KEY"); got != want {
			t.Errorf("%q: the root key is %s", env, got)
		}
	}
}

// A loop of links stands in for a missing permission, which root would not notice.
func TestUnreadableIsNotAbsent(t *testing.T) {
	dir := t.TempDir()
	loop := filepath.Join(dir, "loop")
	if err := os.Symlink("loop", loop); err != nil {
		t.Skip(err)
	}

	if l, err := Place([]string{dir, loop}); err == nil || strings.Contains(err.Error(), "mounted") {
		t.Errorf("an unreadable drive: got %+v, %v; want the error of the system", l, err)
	}
	s, err := Read([]string{"server", "/data", "--certs-dir", loop}, nil)
	if want := filepath.Join(loop, "public.crt"); err != nil || s.env("HANGAR_TLS_CERT") != want {
		t.Errorf("an unreadable certificate: got %+v, %v; want HTTPS with %s", s, err, want)
	}
}
