package backup_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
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

// expectAccess checks whether a key reads photos/a with the secret of the configuration.
func (s *server) expectAccess(t *testing.T, id string, want bool) {
	t.Helper()
	if answer, _ := s.request(t, id, "GET", "photos/a", ""); (answer == "a") != want {
		t.Errorf("%s gets %q; want access: %t", id, answer, want)
	}
}

// compareSecret returns what hangar apply learns about a secret of the key "leaked".
func (s *server) compareSecret(t *testing.T, given string) adminv2.SecretMatch {
	t.Helper()
	var state adminv2.ApplyState
	s.admin(t, "POST", "GetApplyState", map[string]any{"credentials": []map[string]string{{"accessKeyId": "leaked", "secretAccessKey": given}}}, &state)
	return state.Keys[slices.IndexFunc(state.Keys, func(k adminv2.ApplyKey) bool { return k.Info.AccessKeyID == "leaked" })].Secret
}

func (s *server) createAgain(t *testing.T, id, secret string) {
	t.Helper()
	s.deleteKey(t, id)
	s.admin(t, "POST", "SetKeySecret", adminv2.KeySecret{AccessKeyID: id, SecretAccessKey: secret, Create: true}, nil)
}

func (s *server) rotateKey(t *testing.T, id string) (secret string) {
	t.Helper()
	require.NoError(t, adminclient.RenewKey(adminv2.KeyRenewal{KeepSeconds: new(int64)}).With("id", id).Send(t.Context(), s.API))
	var info struct{ SecretAccessKey string }
	a := require.Value(s.API.Call(t.Context(), adminclient.GetKeyInfo.With("id", id).With("showSecretKey", "true").Request))(t)
	require.NoError(t, a.Decode(&info))
	return info.SecretAccessKey
}

func (s *server) disableKey(t *testing.T, id string, disabled bool) {
	t.Helper()
	require.NoError(t, adminclient.UpdateKey(adminv2.KeyChange{Disabled: &disabled}).With("id", id).Send(t.Context(), s.API))
}

func (s *server) restoreAll(t *testing.T, from backup.Repository) {
	t.Helper()
	require.NoError(t, restore(t.Context(), s.Store, from, backup.RestoreOptions{}))
}

// startOriginal starts a server with the keys of declareKeys and the object photos/a.
func startOriginal(t *testing.T) (_ *server, file string) {
	t.Helper()
	file = declareKeys(t)
	s := start(t, file)
	s.s3(t, "PUT", "photos/a", "a")
	return s, file
}

func TestRestoreKeepsConfiguredKeysDeleted(t *testing.T) {
	t.Parallel()
	old, file := startOriginal(t)
	earlier := old.firstBackup(t)
	old.deleteKey(t, "leaked")
	old.deleteKey(t, keyID)
	p := old.firstBackup(t)

	expectDeleted := func(t *testing.T, s *server) {
		t.Helper()
		s.expectKeys(t, []string{"kept"}, []string{"leaked"})
		s.expectAccess(t, "kept", true)
	}

	t.Run("with the file", func(t *testing.T) {
		s := start(t, file)
		restored := require.Value(backup.Restore(t.Context(), p, s.Store, backup.RestoreOptions{Revive: true}))(t)
		expectDeleted(t, s)
		if report := fmt.Sprint(restored.Ledger); !strings.Contains(report, "leaked") || !strings.Contains(report, keyID) {
			t.Errorf("the report does not name the deleted keys: %s", report)
		}
	})

	t.Run("without the file, and then an earlier backup", func(t *testing.T) {
		s := start(t)
		for _, from := range []backup.Repository{p, earlier} {
			s.restoreAll(t, from)
			expectDeleted(t, s)
		}
	})

	t.Run("after an earlier backup and a promotion", func(t *testing.T) {
		s := start(t, file)
		s.restoreAll(t, earlier)
		s.admin(t, "POST", "PromoteStore", nil, nil)
		s.restoreAll(t, p)
		expectDeleted(t, s)
	})

	t.Run("one bucket", func(t *testing.T) {
		s, photos := start(t, file), backup.RestoreOptions{Bucket: "photos"}
		wantFailure(t, restore(t.Context(), s.Store, p, photos), "revoked: "+keyID+", leaked. ")
		s.expectAccess(t, "leaked", false)

		s.rotateKey(t, keyID)
		s.rotateKey(t, "leaked")
		require.NoError(t, restore(t.Context(), s.Store, p, photos))
		s.expectKeys(t, []string{keyID, "kept", "leaked"}, nil)
		s.expectAccess(t, "kept", true)
	})

	t.Run("a new secret", func(t *testing.T) {
		s := start(t, file)
		s.admin(t, "POST", "SetKeySecret", adminv2.KeySecret{AccessKeyID: "leaked", SecretAccessKey: "new-" + secret}, nil)
		s.restoreAll(t, p)
		s.expectKeys(t, []string{"kept", "leaked"}, nil)
	})
}

func TestRestoreReplacesTheOldSecretOfAConfiguredKey(t *testing.T) {
	t.Parallel()
	for name, replace := range map[string]func(*testing.T, *server) string{
		"rotated": func(t *testing.T, s *server) string { return s.rotateKey(t, "leaked") },
		"configured": func(t *testing.T, s *server) string {
			s.admin(t, "POST", "SetKeySecret", adminv2.KeySecret{AccessKeyID: "leaked", SecretAccessKey: "new-" + secret}, nil)
			return "new-" + secret
		},
		"created again": func(t *testing.T, s *server) string {
			s.createAgain(t, "leaked", "new-"+secret)
			return "new-" + secret
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			old, file := startOriginal(t)
			current := replace(t, old)

			// The second store has no file, and passes the revocation on to the third.
			first, second, third := start(t, file), start(t), start(t, file)
			p := old.firstBackup(t)
			first.restoreAll(t, p)
			second.restoreAll(t, p)
			second.admin(t, "POST", "PromoteStore", nil, nil)
			third.restoreAll(t, second.firstBackup(t))

			for _, s := range []*server{first, second, third} {
				s.expect(t, model{"photos/a": "a"})
				s.expectAccess(t, "leaked", false)
				if got, old := s.compareSecret(t, current), s.compareSecret(t, secret); got != adminv2.SecretSame || old != adminv2.SecretRevoked {
					t.Errorf("the current secret is %s, and the old one %s", got, old)
				}
			}

			old.deleteKey(t, "leaked")
			first.restoreAll(t, old.firstBackup(t))
			first.expectKeys(t, []string{keyID, "kept"}, []string{"leaked"})
		})
	}
}

func TestRestoreDisablesAConfiguredKeyOnce(t *testing.T) {
	t.Parallel()
	old, file := startOriginal(t)
	old.disableKey(t, "leaked", true)
	require.NoError(t, adminclient.UpdateKey(adminv2.KeyChange{Expiration: new(time.Unix(1, 0))}).With("id", "kept").Send(t.Context(), old.API))
	p, s := old.firstBackup(t), start(t, file)

	s.restoreAll(t, p)
	s.expectAccess(t, "leaked", false)
	s.expectAccess(t, "kept", false)

	s.disableKey(t, "leaked", false)
	s.restoreAll(t, p)
	s.expectAccess(t, "leaked", true)
}

func TestRestoreKeepsASecretThatTheOriginalHasSetAgain(t *testing.T) {
	t.Parallel()
	old, file := startOriginal(t)
	old.deleteKey(t, "leaked")
	deleted := old.firstBackup(t)
	old.admin(t, "POST", "SetKeySecret", adminv2.KeySecret{AccessKeyID: "leaked", SecretAccessKey: secret, Create: true}, nil)

	old.restoreAll(t, deleted)
	s := start(t, file)
	s.restoreAll(t, old.firstBackup(t))
	for _, s := range []*server{old, s} {
		if got := s.compareSecret(t, secret); got != adminv2.SecretSame {
			t.Errorf("the secret is %s", got)
		}
	}
}

func TestAnOlderBackupRevokesNothing(t *testing.T) {
	t.Parallel()
	old, file := startOriginal(t)
	old.deleteKey(t, "leaked")
	old.disableKey(t, "kept", true)
	older := old.firstBackup(t)
	old.admin(t, "POST", "SetKeySecret", adminv2.KeySecret{AccessKeyID: "leaked", SecretAccessKey: secret, Create: true}, nil)
	old.disableKey(t, "kept", false)

	s := start(t, file)
	s.restoreAll(t, old.firstBackup(t))
	require.NoError(t, restore(t.Context(), s.Store, older, backup.RestoreOptions{Bucket: "photos"}))
	s.restoreAll(t, older)
	s.expectKeys(t, []string{keyID, "kept", "leaked"}, nil)
	s.expectAccess(t, "kept", true)
}

func TestRestoreEndsAGracePeriodWithTheOriginal(t *testing.T) {
	t.Parallel()
	old, file := startOriginal(t)
	require.NoError(t, adminclient.RenewKey(adminv2.KeyRenewal{}).With("id", "leaked").Send(t.Context(), old.API))
	s := start(t, file)
	s.restoreAll(t, old.firstBackup(t))
	s.expectAccess(t, "leaked", true)

	require.NoError(t, adminclient.EndOldSecret.With("id", "leaked").Send(t.Context(), old.API))
	s.restoreAll(t, old.firstBackup(t))
	s.expectAccess(t, "leaked", false)
}
