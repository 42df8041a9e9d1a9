package garage

import (
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

const minimalConfig = `metadata_dir = "meta"
data_dir = "data"
replication_factor = 1
rpc_bind_addr = "[::]:3901"
rpc_secret = "abababababababababababababababababababababababababababababababab"
[s3_api]
s3_region = "garage"
api_bind_addr = "[::]:3900"
`

// project changes to a new directory with the given garage.toml, and with empty files of mode 0644.
func project(t *testing.T, config string, files ...string) Options {
	t.Chdir(t.TempDir())
	require.NoError(t, os.WriteFile("garage.toml", []byte(config), 0o600))
	for _, file := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(t, os.WriteFile(file, nil, 0o600))
		require.NoError(t, os.Chmod(file, 0o644))
	}
	return Options{ConfigFile: "garage.toml"}
}

func TestReadRefuses(t *testing.T) {
	replace := func(from, to string) string { return strings.Replace(minimalConfig, from, to, 1) }
	for name, c := range map[string]struct {
		config, file, variable string
		flags                  ServerFlags
		want                   string
	}{
		"more copies":        {config: replace("factor = 1", "factor = 3"), want: "replication_factor = 3"},
		"more copies, old":   {config: replace("factor = 1", `mode = "2"`), want: `replication_mode = "2"`},
		"no copies":          {config: replace("replication_factor = 1", ""), want: "replication_factor"},
		"peers":              {config: `bootstrap_peers = ["id@other:3901"]` + "\n" + minimalConfig, want: "hangar invite"},
		"Consul":             {config: minimalConfig + "[consul_discovery]\n", want: "consul_discovery"},
		"Kubernetes":         {config: minimalConfig + "[kubernetes_discovery]\nnamespace = 'a'", want: "kubernetes_discovery"},
		"Unix socket":        {config: minimalConfig + "[admin]\napi_bind_addr = '/run/admin.sock'", want: "admin.api_bind_addr"},
		"short secret":       {config: replace("abab", ""), want: "rpc_secret"},
		"unquoted secret":    {config: minimalConfig + "[admin]\nadmin_token = hunter", want: "admin.admin_token must be a string"},
		"token and file":     {config: minimalConfig + "[admin]\nadmin_token = 'a'\nadmin_token_file = 'b'", want: "both admin_token and"},
		"empty token file":   {config: "allow_world_readable_secrets = true\n" + minimalConfig + "[admin]\nmetrics_token_file = 'token'", file: "token", want: "token is empty"},
		"Garage's SQLite":    {config: minimalConfig, file: "meta/db.sqlite", want: "hangar import http://GARAGE:3900"},
		"Garage's LMDB":      {config: minimalConfig, file: "meta/db.lmdb/data.mdb", want: "hangar import"},
		"Garage's marker":    {config: minimalConfig, file: "data/garage-marker", want: "hangar import"},
		"Garage's blocks":    {config: minimalConfig, file: "data/3f/a0/block", want: "hangar import"},
		"lost metadata_dir":  {config: minimalConfig, file: "data/.hangar-blocks/part", want: "is the volume of meta mounted?"},
		"several disks":      {config: minimalConfig, variable: "HANGAR_DISKS=a,b", want: "HANGAR_DISKS"},
		"flag without value": {config: minimalConfig, flags: ServerFlags{DefaultBucket: true}, variable: "GARAGE_DEFAULT_BUCKET=media", want: "GARAGE_DEFAULT_ACCESS_KEY"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := Read(project(t, c.config, strings.Fields(c.file)...), c.flags, strings.Fields(c.variable))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an error with %q", err, c.want)
			}
		})
	}
}

func TestReadRefusesWorldReadableSecrets(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no file modes")
	}
	o := project(t, minimalConfig, "token")
	require.NoError(t, os.WriteFile("token", []byte("from a file\n"), 0o644))
	o.AdminToken.File = "token"
	if _, err := Read(o, ServerFlags{}, nil); err == nil || !strings.Contains(err.Error(), "every user can read") {
		t.Errorf("got %v, want a refusal", err)
	}

	o.WorldReadable = "true"
	if got := require.Value(Read(o, ServerFlags{}, nil))(t).adminToken; got != "from a file" {
		t.Errorf("admin token: got %q, want the file's first line", got)
	}
}

func TestReadTranslates(t *testing.T) {
	config := strings.Replace(minimalConfig, `data_dir = "data"`, `db_engine = "lmdb"
bootstrap_peers = []
data_dir = [{ path = "new", capacity = "2T" }, { path = "old", read_only = true }]`, 1) + `root_domain = ".s3.example.org"
[s3_web]
bind_addr = "[::]:3902"
index = "index.html"
[admin]
metrics_token = "from the file"
`
	o := project(t, config)
	o.MetricsToken.Value = "from a flag"
	s := require.Value(Read(o, ServerFlags{}, []string{"HANGAR_REGION=own", "GARAGE_DEFAULT_BUCKET=media"}))(t)

	dir := require.Value(os.Getwd())(t)
	for variable, want := range map[string]string{
		"HANGAR_S3_ADDR": "[::]:3900", "HANGAR_WEB_ADDR": "[::]:3902", "HANGAR_S3_ROOT_DOMAIN": ".s3.example.org", "HANGAR_REGION": "own",
		"HANGAR_METRICS_TOKEN": "from a flag", "HANGAR_DEFAULT_BUCKET": "",
		"HANGAR_BLOCKS_DATA_DIRS": filepath.Join(dir, "new", blocksFolder) + "," + filepath.Join(dir, "old", blocksFolder) + "=ro",
	} {
		if got := lookUp(s.Environ, variable); got != want {
			t.Errorf("%s: got %q, want %q", variable, got, want)
		}
	}
	if !slices.Contains(s.Environ, "HANGAR_K2V_ADDR=") {
		t.Error("K2V is on without [k2v_api]")
	}
	want := []string{"GARAGE_DEFAULT_BUCKET has no effect without --default-bucket.", "Ignored by Hangar: db_engine, s3_web.index"}
	if !slices.Equal(s.Notices, want) {
		t.Errorf("notices: got %q, want %q", s.Notices, want)
	}
}

func TestCheckDataDir(t *testing.T) {
	for files, want := range map[string]string{
		"node_key db.lmdb/data.mdb":             "hangar import",
		"garage-marker":                         "hangar import",
		"meta/node_key data/garage-marker":      "hangar import",
		"node_key.pub .hangar/credentials.json": "hangar garage server",
		"db.sqlite data":                        "",
	} {
		t.Run(files, func(t *testing.T) {
			project(t, minimalConfig, strings.Fields(files)...)
			err := CheckDataDir(".")
			if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}
