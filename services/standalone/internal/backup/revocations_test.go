package backup_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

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

func TestRestoreRepeatsTheDeletionOfConfiguredKeys(t *testing.T) {
	t.Parallel()
	file := declareKeys(t)
	old := start(t, file)
	old.s3(t, "PUT", "photos/a", "a")
	old.deleteKey(t, "leaked")
	old.deleteKey(t, keyID)
	p := old.firstBackup(t)

	for name, env := range map[string][]string{"with the file": {file}, "without the file": nil} {
		t.Run(name, func(t *testing.T) {
			s := start(t, env...)
			require.NoError(t, restore(t.Context(), s.Store, p, backup.RestoreOptions{}))
			s.expectKeys(t, []string{"kept"}, []string{"leaked"})
			if content, _ := s.request(t, "kept", "GET", "photos/a", ""); content != "a" {
				t.Errorf("the remaining key reads %q", content)
			}
		})
	}

	t.Run("one bucket", func(t *testing.T) {
		s := start(t, file)
		require.NoError(t, restore(t.Context(), s.Store, p, backup.RestoreOptions{Bucket: "photos"}))
		s.expectKeys(t, []string{keyID, "kept", "leaked"}, nil)
	})
}

func TestRestoreKeepsAKeyThatWasCreatedAgainOnPurpose(t *testing.T) {
	t.Parallel()
	file := declareKeys(t)
	old, promoted := start(t, file), start(t, file)
	old.deleteKey(t, "leaked")
	p := old.firstBackup(t)
	require.NoError(t, restore(t.Context(), promoted.Store, p, backup.RestoreOptions{}))
	promoted.admin(t, "POST", "PromoteStore", nil, nil)

	for _, s := range []*server{old, promoted} {
		s.admin(t, "POST", "SetKeySecret", adminv2.KeySecret{AccessKeyID: "leaked", SecretAccessKey: "another-" + secret, Create: true}, nil)
		s.admin(t, "POST", "MarkApplied", adminv2.AppliedChange{File: "hangar.yaml", AccessKeyID: "leaked", Add: []string{"key"}}, nil)
		require.NoError(t, restore(t.Context(), s.Store, p, backup.RestoreOptions{}))
		s.expectKeys(t, []string{keyID, "kept", "leaked"}, []string{"leaked"})
	}
}
