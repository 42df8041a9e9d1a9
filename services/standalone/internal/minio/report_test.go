package minio

import (
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/internal/minioconfig"
)

func TestRestrictionsAreKeptOrReported(t *testing.T) {
	const (
		rootOff = `{"api":{"_":[{"key":"root_access","value":"off"}]}}`
		plugin  = `{"policy_plugin":{"_":[{"key":"url","value":"http://opa.test"}]}}`
		origins = `{"api":{"_":[{"key":"cors_allow_origin","value":"https://a.test"}]}}`
		legacy  = `{"version":"33","credential":{"accessKey":"a","secretKey":"old-secret"},"worm":"off"}`
	)
	for name, c := range map[string]struct {
		args, env, stored string
		earlierTakeover   bool
		disabled          bool
		reported          string
	}{
		"variable":                   {env: "MINIO_API_ROOT_ACCESS=off", disabled: true},
		"only on enables root":       {env: "MINIO_API_ROOT_ACCESS=true", disabled: true},
		"stored":                     {stored: rootOff, disabled: true},
		"empty variable":             {stored: rootOff, env: "MINIO_API_ROOT_ACCESS=", disabled: true},
		"variable overrides":         {stored: rootOff, env: "MINIO_API_ROOT_ACCESS=on"},
		"earlier takeover":           {stored: rootOff, earlierTakeover: true, reported: "MINIO_API_ROOT_ACCESS"},
		"earlier takeover, resolved": {stored: rootOff, earlierTakeover: true, env: "MINIO_API_ROOT_ACCESS=off", disabled: true},
		"origins":                    {stored: origins},
		"origins, earlier takeover":  {stored: origins, earlierTakeover: true, reported: "MINIO_API_CORS_ALLOW_ORIGIN"},
		"plugin":                     {stored: plugin, reported: "MINIO_POLICY_PLUGIN_URL"},
		"plugin, earlier takeover":   {stored: plugin, earlierTakeover: true, reported: "MINIO_POLICY_PLUGIN_URL"},
		"stored password":            {stored: legacy, reported: "MINIO_CREDENTIALS_SECRET_KEY"},
		"stored password, replaced":  {stored: legacy, env: "MINIO_ROOT_USER=root MINIO_ROOT_PASSWORD=password"},
		"named target":               {env: "MINIO_NOTIFY_MYSQL_ENABLE_a=on MINIO_NOTIFY_NSQ_ENABLE=off", reported: "MINIO_NOTIFY_MYSQL_ENABLE_a"},
		"disabled LDAP":              {env: "MINIO_IDENTITY_LDAP_SERVER_ADDR=ldap.test MINIO_IDENTITY_LDAP_ENABLE=off"},
		"console on loopback":        {env: "MINIO_BROWSER=off"},
		"console on the network":     {env: "MINIO_BROWSER=off", args: "--console-address :9001", reported: "MINIO_BROWSER"},
		"key server":                 {env: "MINIO_KMS_KES_ENDPOINT=x", reported: "MINIO_KMS_KES_ENDPOINT"},
		"flag":                       {args: "--ftp address=:21", reported: "--ftp"},
	} {
		s := require.Value(Read(strings.Fields("server /data "+c.args), strings.Fields(c.env)))(t)
		if c.stored != "" {
			values := require.Value(minioconfig.ParseStored([]byte(c.stored)))(t)
			s = require.Value(s.With(Stored{Values: values, Applied: !c.earlierTakeover}))(t)
		}

		var reported []string
		for _, u := range s.Unsupported {
			reported = append(reported, u.Name)
		}
		if s.RootDisabled != c.disabled || strings.Join(reported, ",") != c.reported {
			t.Errorf("%s: root disabled %t, reported %q; want %t, %q", name, s.RootDisabled, reported, c.disabled, c.reported)
		}
	}
}

func TestTakeoverKeepsTheConsoleClosed(t *testing.T) {
	s := require.Value(Read(strings.Fields("server /data --console-address :9001"), []string{"MINIO_BROWSER=off"}))(t)
	s = require.Value(s.With(Stored{Applied: true}))(t)

	if !slices.Contains(s.Environ, "HANGAR_ADMIN_ADDR=127.0.0.1:0") || !slices.Contains(s.Environ, "HANGAR_S3_CONSOLE_PORT=") || len(s.Unsupported) > 0 {
		t.Errorf("got %v and %v, want the console on loopback, no redirect and no refusal", s.Environ, s.Unsupported)
	}
}
