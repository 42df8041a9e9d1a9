package standalone

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/runtime/config"
)

func TestEndpointsUnderTheACMEDomain(t *testing.T) {
	for addr, want := range map[string]datadir.Access{
		":443":           {S3Endpoint: "https://s3.example.org"},
		"192.0.2.1:3900": {S3Endpoint: "https://s3.example.org:3900"},
		"127.0.0.1:3900": {S3Endpoint: "https://127.0.0.1:3900", CA: "ca.crt"},
	} {
		var c Config
		c.Gateway.S3Addr, c.Gateway.ACME.Domains = addr, []string{"*.s3.example.org", "s3.example.org"}
		if got := c.advertised(datadir.Access{S3Endpoint: endpoint(true, addr), CA: "ca.crt"}); got != want {
			t.Errorf("%s: %+v", addr, got)
		}
	}
}

// TestListenAddresses: a server with a new data directory listens on loopback, and explicit settings
// always win.
func TestListenAddresses(t *testing.T) {
	for name, c := range map[string]struct {
		before *datadir.Access
		env    []string
		want   string // S3, K2V and Admin API
		notice string // the prefix of the notice; empty for no notice
	}{
		"new":                  {nil, nil, "127.0.0.1:3900 127.0.0.1:3904 127.0.0.1:3903", "Other machines cannot connect. To allow them: HANGAR_S3_ADDR=:3900 HANGAR_K2V_ADDR=:3904"},
		"new, the next start":  {&datadir.Access{Loopback: true}, nil, "127.0.0.1:3900 127.0.0.1:3904 127.0.0.1:3903", "Other machines cannot connect."},
		"old, explicitly open": {&datadir.Access{}, []string{"HANGAR_S3_ADDR=:3900", "HANGAR_K2V_ADDR=:3904", "HANGAR_ADMIN_ADDR=:3903"}, ":3900 :3904 :3903", ""},
		"explicitly open":      {nil, []string{"HANGAR_S3_ADDR=:3900", "HANGAR_K2V_ADDR=", "HANGAR_ADMIN_ADDR=:3903"}, ":3900  :3903", ""},
		"explicitly closed":    {&datadir.Access{}, []string{"HANGAR_S3_ADDR=127.0.0.1:3900", "HANGAR_K2V_ADDR=", "HANGAR_ADMIN_ADDR=127.0.0.1:3903"}, "127.0.0.1:3900  127.0.0.1:3903", ""},
		"S3 open, K2V closed":  {nil, []string{"HANGAR_S3_ADDR=:3900"}, ":3900 127.0.0.1:3904 127.0.0.1:3903", "Other machines can connect to S3 and websites. To open more: HANGAR_K2V_ADDR=:3904"},
		"Admin API open":       {nil, []string{"HANGAR_ADMIN_ADDR=:3903"}, "127.0.0.1:3900 127.0.0.1:3904 :3903", "Other machines can connect to the Admin API."},
		"S3 open, no more":     {nil, []string{"HANGAR_S3_ADDR=:80", "HANGAR_K2V_ADDR="}, ":80  127.0.0.1:3903", ""},
	} {
		t.Run(name, func(t *testing.T) {
			var cfg Config
			if err := config.Parse(&cfg, c.env); err != nil {
				t.Fatal(err)
			}

			cfg.Dir = t.TempDir()
			if c.before != nil {
				if err := datadir.WriteAccess(cfg.Dir, *c.before); err != nil {
					t.Fatal(err)
				}
			}

			notice := require.Value(cfg.listen())(t)
			if got := strings.Join([]string{cfg.Gateway.S3Addr, cfg.Gateway.K2VAddr, cfg.Admin.Addr}, " "); got != c.want {
				t.Errorf("listens on %s, want %s", got, c.want)
			}
			if !strings.HasPrefix(notice, c.notice) || (notice == "") != (c.notice == "") {
				t.Errorf("says %q, want %q", notice, c.notice)
			}

			access, err := cfg.recall()
			if want := c.before == nil || c.before.Loopback; err != nil || access.Loopback != want {
				t.Errorf("what is kept for the next start: %t, want %t; %v", access.Loopback, want, err)
			}
		})
	}
}

func TestDirectoryOfFirstReleaseNeedsAllAddresses(t *testing.T) {
	for env, choices := range map[string][]string{
		"HANGAR_ZONE=a": {
			"set HANGAR_S3_ADDR=:3900 HANGAR_K2V_ADDR=:3904 HANGAR_ADMIN_ADDR=:3903.",
			"set HANGAR_S3_ADDR=127.0.0.1:3900 HANGAR_K2V_ADDR=127.0.0.1:3904 HANGAR_ADMIN_ADDR=127.0.0.1:3903",
		},
		"HANGAR_S3_ADDR=:3900 HANGAR_K2V_ADDR=": {"set HANGAR_ADMIN_ADDR=:3903.", "set HANGAR_ADMIN_ADDR=127.0.0.1:3903"},
	} {
		var cfg Config
		require.NoError(t, config.Parse(&cfg, strings.Fields(env)))
		cfg.Dir = t.TempDir()
		require.NoError(t, datadir.WriteAccess(cfg.Dir, datadir.Access{}))

		_, err := cfg.listen()
		for _, choice := range choices {
			if err == nil || !strings.Contains(err.Error(), choice) {
				t.Errorf("with %s: got %v, want a refusal with %q", env, err, choice)
			}
		}
	}
}
