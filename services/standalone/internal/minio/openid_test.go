package minio

import (
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestOpenIDSettings(t *testing.T) {
	const url = "https://id.test/app/.well-known/openid-configuration"
	const provider = "CONFIG_URL=" + url + " CLIENT_ID=minio "
	const common = "DISCOVERY_URL=" + url + " USERINFO=false CLIENT_ID=minio "

	for name, c := range map[string]struct {
		minio, issuer, claim, want string
		unsupported                int
	}{
		"defaults":       {minio: provider, want: common + "POLICY_CLAIM=policy BUILTIN_POLICIES=all"},
		"named provider": {minio: "CONFIG_URL_A=" + url + " CLIENT_ID_A=minio CLAIM_NAME_A=groups", want: common + "POLICY_CLAIM=groups BUILTIN_POLICIES=all"},
		"role policy":    {minio: provider + "ROLE_POLICY=readonly", want: common + "ROLE_POLICY=readonly"},
		"disabled":       {minio: provider + "ENABLE=off"},
		"two providers":  {minio: provider + "CONFIG_URL_B=https://b.test CLIENT_ID_B=b ROLE_POLICY_B=readwrite", want: common + "POLICY_CLAIM=policy BUILTIN_POLICIES=all", unsupported: 1},
		"same issuer":    {minio: provider, issuer: "https://id.test/app/", want: common + "POLICY_CLAIM=policy BUILTIN_POLICIES=all"},
		"same claim":     {minio: provider, claim: "policy", want: common + "BUILTIN_POLICIES=all"},
		"another claim":  {minio: provider, claim: "roles", want: common},
		"another issuer": {minio: provider, issuer: "https://id.test/other/", unsupported: 1},
	} {
		environ := []string{"HANGAR_OIDC_ISSUER=" + c.issuer, "HANGAR_OIDC_POLICY_CLAIM=" + c.claim}
		for setting := range strings.FieldsSeq(c.minio) {
			environ = append(environ, openIDPrefix+setting)
		}
		start := require.Value(Read([]string{"server", "/data"}, environ))(t)

		var got []string
		for _, entry := range start.Environ[len(environ):] {
			if setting, ok := strings.CutPrefix(entry, "HANGAR_OIDC_"); ok {
				got = append(got, setting)
			}
		}
		if !slices.Equal(got, strings.Fields(c.want)) || len(start.Unsupported) != c.unsupported {
			t.Errorf("%s: got %q and the unsupported settings %v, want %q and %d", name, got, start.Unsupported, c.want, c.unsupported)
		}
	}
}
