package backup_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// declareKeys returns the setting of an apply file with keys that may read the bucket photos.
func declareKeys(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "secret"), []byte(secret), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "hangar.yaml"), fmt.Appendf(nil, `
keys:
  leaked: {secret: {file: secret}}
  kept: {secret: {file: secret}}
buckets:
  photos:
    permissions: {leaked: [read], kept: [read], %s: [read, write]}
`, keyID), 0o600))
	return "HANGAR_APPLY_FILE=" + filepath.Join(dir, "hangar.yaml")
}

func (s *server) deleteKey(t *testing.T, id string) {
	t.Helper()
	require.NoError(t, adminclient.DeleteKey.With("id", id).Send(t.Context(), s.API))
}

// expectKeys checks the ids of all keys, and of those that an apply file may not create.
func (s *server) expectKeys(t *testing.T, want, wantRevoked []string) {
	t.Helper()
	var state adminv2.ApplyState
	s.admin(t, "POST", "GetApplyState", adminv2.ApplyStateRequest{}, &state)

	var got []string
	for _, k := range state.Keys {
		got = append(got, k.Info.AccessKeyID)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) || !slices.Equal(state.RevokedKeys, wantRevoked) {
		t.Errorf("got the keys %q and the revoked %q, want %q and %q", got, state.RevokedKeys, want, wantRevoked)
	}
}

func TestRestoreKeepsConfiguredKeysDeleted(t *testing.T) {
	t.Parallel()
	ctx, file := t.Context(), declareKeys(t)
	old := start(t, file)
	old.s3(t, "PUT", "photos/a", "a")
	earlier := old.firstBackup(t)
	old.deleteKey(t, "leaked")
	old.deleteKey(t, keyID)
	p := old.firstBackup(t)

	t.Run("with the file", func(t *testing.T) {
		s := start(t, file)
		for range 2 {
			wantFailure(t, restore(ctx, s.Store, p, backup.RestoreOptions{}), "disabled: "+keyID+", leaked. ")
		}
		if content, ok := s.request(t, "leaked", "GET", "photos/a", ""); ok {
			t.Errorf("the deleted key reads %q", content)
		}

		s.deleteKey(t, "leaked")
		s.deleteKey(t, keyID)
		require.NoError(t, restore(ctx, s.Store, p, backup.RestoreOptions{}))
		s.expectKeys(t, []string{"kept"}, []string{"leaked"})
		if content, _ := s.request(t, "kept", "GET", "photos/a", ""); content != "a" {
			t.Errorf("the remaining key reads %q", content)
		}
	})

	t.Run("without the file, and then an earlier backup", func(t *testing.T) {
		s := start(t)
		s.deleteKey(t, keyID)
		for _, from := range []backup.Repository{p, earlier} {
			require.NoError(t, restore(ctx, s.Store, from, backup.RestoreOptions{}))
			s.expectKeys(t, []string{"kept"}, []string{"leaked"})
		}
	})

	for name, o := range map[string]backup.RestoreOptions{"one bucket": {Bucket: "photos"}, "--revive": {Revive: true}} {
		t.Run(name, func(t *testing.T) {
			s := start(t, file)
			require.NoError(t, restore(ctx, s.Store, p, o))
			s.expectKeys(t, []string{keyID, "kept", "leaked"}, map[bool][]string{true: {"leaked"}}[o.Revive])
		})
	}
}

func TestRestoreStopsAtTheOldSecretOfAConfiguredKey(t *testing.T) {
	t.Parallel()
	for name, revoke := range map[string]func(*testing.T, *server){
		"rotated": func(t *testing.T, s *server) {
			require.NoError(t, adminclient.RenewKey(adminv2.KeyRenewal{KeepSeconds: new(int64)}).With("id", "leaked").Send(t.Context(), s.API))
		},
		"expired": func(t *testing.T, s *server) {
			require.NoError(t, adminclient.UpdateKey(adminv2.KeyChange{Expiration: new(time.Unix(1, 0))}).With("id", "leaked").Send(t.Context(), s.API))
		},
		"replaced": func(t *testing.T, s *server) {
			s.deleteKey(t, "leaked")
			s.createAgain(t, "leaked")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := declareKeys(t)
			old, s := start(t, file), start(t, file)
			old.s3(t, "PUT", "photos/a", "a")
			revoke(t, old)
			p := old.firstBackup(t)

			wantFailure(t, restore(t.Context(), s.Store, p, backup.RestoreOptions{}), "disabled: leaked. If they have their old secrets")
			s.deleteKey(t, "leaked")
			require.NoError(t, restore(t.Context(), s.Store, p, backup.RestoreOptions{Revive: true}))
			s.expect(t, model{"photos/a": "a"})
			s.expectKeys(t, []string{keyID, "kept", "leaked"}, []string{"leaked"})
			if answer, _ := s.request(t, "leaked", "GET", "photos/a", ""); answer == "a" {
				t.Error("the old secret reads the restored object")
			}
		})
	}
}

func (s *server) createAgain(t *testing.T, id string) {
	t.Helper()
	s.admin(t, "POST", "SetKeySecret", adminv2.KeySecret{AccessKeyID: id, SecretAccessKey: "another-" + secret, Create: true}, nil)
}

func TestRestoreKeepsAKeyThatWasCreatedAgainOnPurpose(t *testing.T) {
	t.Parallel()
	file := declareKeys(t)
	old, standby := start(t, file), start(t, file)
	old.deleteKey(t, "leaked")
	standby.deleteKey(t, "leaked")
	p := old.firstBackup(t)

	for _, s := range []*server{old, standby} {
		s.createAgain(t, "leaked")
		require.NoError(t, restore(t.Context(), s.Store, p, backup.RestoreOptions{}))
		s.expectKeys(t, []string{keyID, "kept", "leaked"}, []string{"leaked"})
	}
}
