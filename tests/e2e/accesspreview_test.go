package e2e

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

func TestUpgradePreviewListsPeopleAndDefaultCredentials(t *testing.T) {
	t.Parallel()
	issuer := startOpenID(t)
	s := harness.Start(t, "HANGAR_OIDC_ISSUER="+issuer, "HANGAR_OIDC_CLIENT_ID="+openIDClient, "HANGAR_OIDC_CLAIM=sub", "HANGAR_OIDC_ROLE_POLICY=readonly")
	const user = "id1" // the provider's first user
	hangarOn(t, s, 0, "key", "create", user, "--bucket", harness.Bucket, "--read")
	if out := hangarOn(t, s, 0, "access", "preview-upgrade"); !strings.Contains(out, "cannot see") {
		t.Errorf("the preview does not state its limits:\n%s", out)
	}

	form := url.Values{"Action": {"AssumeRoleWithWebIdentity"}, "Version": {"2011-06-15"}, "WebIdentityToken": {signIn(t, issuer)}}
	form.Set("RoleArn", "arn:aws:iam::000000000000:role/policies") // not the named key, so that the person is recorded
	resp := require.Value(http.PostForm(s.S3, form))(t)
	require.NoError(t, resp.Body.Close())
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("the sign-in: %s", resp.Status)
	}
	s.AdminCall(http.MethodPost, "/v2/ImportUsers", adminv2.UserImport{Users: []adminv2.ImportedUser{{AccessKeyID: "minioadmin", SecretAccessKey: "minioadmin"}}}, nil)

	out := hangarOn(t, s, 1, "access", "preview-upgrade")
	for _, want := range []string{"a claim names: " + user, "the built-in policy readonly", "(minioadmin) loses all access"} {
		if !strings.Contains(out, want) {
			t.Errorf("the preview lacks %q:\n%s", want, out)
		}
	}
}
