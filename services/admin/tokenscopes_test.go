package admin_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func TestOnlyOldTokensGetPollBackups(t *testing.T) {
	s := start(t)
	s.boot()
	schedule := []string{"UpdateBackupSchedule"}
	storeOldToken := func(name string, scope []string) (secret, id string) {
		secret, stored, _, err := s.store.CreateToken(s.ctx(), catalog.Token{Name: name, Scope: scope})
		require.NoError(t, err)
		return secret, stored.ID
	}
	awaitMigrated := func(id string) {
		require.Eventually(t, "the migrated scope", func() error {
			got := s.mirrors[0].View().Token(id)
			return require.That(got != nil && slices.Equal(got.Scope, []string{"UpdateBackupSchedule", "PollBackups"}), "got %+v", got)
		})
	}
	wantPoll := func(name, secret string, status int) {
		t.Helper()
		r := require.Value(http.NewRequest(http.MethodPost, s.url+"/v2/PollBackups", strings.NewReader(`{"process":"a","host":"barn","destinations":[]}`)))(t)
		r.Header.Set("Authorization", "Bearer "+secret)
		resp := require.Value(http.DefaultClient.Do(r))(t)
		defer resp.Body.Close()
		if resp.StatusCode != status {
			t.Errorf("PollBackups with the %s token: got %s, want %d", name, resp.Status, status)
		}
	}

	created := s.want(200, "POST", "/v2/CreateAdminToken", m{"name": "new", "scope": schedule}).json["secretToken"].(string)
	unrelated, _ := storeOldToken("unrelated", []string{"ListKeys"})
	narrowed, narrowedID := storeOldToken("narrowed", schedule)
	awaitMigrated(narrowedID)
	s.want(200, "POST", "/v2/UpdateAdminToken?id="+narrowedID, m{"scope": schedule})

	// This token makes the migration run again, and so does the start.
	old, oldID := storeOldToken("old", schedule)
	awaitMigrated(oldID)
	s.boot()

	wantPoll("old", old, http.StatusOK)
	wantPoll("new", created, http.StatusForbidden)
	wantPoll("narrowed", narrowed, http.StatusForbidden)
	wantPoll("unrelated", unrelated, http.StatusForbidden)
}
