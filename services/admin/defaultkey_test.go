package admin_test

import (
	"net/http"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
)

func TestStartDoesNotRestoreTheSecretOfAReplacedDefaultKey(t *testing.T) {
	t.Parallel()
	s := start(t)
	in := bootInput()
	in.AccessKey, in.SecretKey = "GKdefault", "the-leaked-secret"
	require.Value(s.svc.Bootstrap(s.ctx(), in))(t)

	s.want(http.StatusOK, http.MethodPost, "/v2/DeleteKey?id=GKdefault", nil)
	s.want(http.StatusOK, http.MethodPost, "/v2/SetKeySecret", m{"accessKeyId": "GKdefault", "secretAccessKey": "the-new-secret", "create": true})
	if got := require.Value(s.svc.Bootstrap(s.ctx(), in))(t).Key.Secret; got != "the-new-secret" {
		t.Errorf("the key has the secret %q", got)
	}
}
