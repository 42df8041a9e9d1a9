package standalone

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
)

func TestAdminProcessFollowsItsTokenFile(t *testing.T) {
	g := newGuarded(t)
	addr, file := freePort(t), g.file("admin/admin.token")
	t.Setenv("HANGAR_ADMIN_TOKEN_FILE", file)
	launch(t, g.environ("admin", "z1", "HANGAR_NATS_CONTROL_USER=control", "HANGAR_NATS_CONTROL_PASSWORD_FILE="+g.file("admin/control.password"),
		"HANGAR_NATS_CONTROL_INBOX=_INBOX_control", "HANGAR_ADMIN_ADDR="+addr, "HANGAR_ADMIN_TOKEN_FILE="+file), admin.RunProcess)
	listKeys := func(token string) error {
		client := require.Value(adminclient.Access{Endpoint: "http://" + addr, Token: token}.Client())(t)
		_, err := adminclient.ListKeys.Fetch(t.Context(), client)
		return err
	}

	old := strings.TrimSpace(string(require.Value(os.ReadFile(file))(t)))
	require.Eventually(t, "the first token works", func() error { return listKeys(old) })

	const replacement = "a-replacement-token"
	require.NoError(t, os.WriteFile(file, []byte(replacement+"\n"), 0o600))
	require.Eventually(t, "the new token works", func() error { return listKeys(replacement) })
	if err := listKeys(old); !adminclient.HasStatus(err, http.StatusUnauthorized, http.StatusForbidden) {
		t.Errorf("the old token: got %v, want a refusal", err)
	}
}
