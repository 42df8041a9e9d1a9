package admin_test

import (
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func TestReplacingTheTokenDuringAnUpgradeEndsItsLinks(t *testing.T) {
	s := start(t)
	s.boot()
	require.Value(s.store.CreateFileToken(s.ctx(), catalog.ConfiguredToken{}))(t)
	_, _, err := s.store.UpdateToken(s.ctx(), catalog.FileTokenID, func(stored *catalog.Token) error {
		stored.Parents = nil // as release 1.3 stores it
		return nil
	})
	require.NoError(t, err)

	conn, mirror := s.join("admin", nil)
	require.Value(s.store.Sync(s.ctx(), mirror))(t)
	cfg := admin.Config{Addr: "127.0.0.1:0", Token: token + "-new"}
	deps := admin.Deps{Conn: conn, Mirror: mirror, Rows: s.rows, Log: quiet, TokenReplaced: true}
	s.run(require.Value(admin.New(s.ctx(), cfg, deps))(t).Run)

	require.Until(t, "the token that signs the old links is deleted", func() bool {
		return mirror.View().Token(catalog.FileTokenID) == nil
	})
}
