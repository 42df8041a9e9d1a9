package backup_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/backup"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestRestoreFailsUnlessTheDataIsUsable(t *testing.T) {
	t.Parallel()
	ctx, m := t.Context(), model{"photos/a": "a", "notes/b": "b"}
	s := startWith(t, m)
	p := s.firstBackup(t)
	wantFailure(t, restore(ctx, s.Store, p, backup.RestoreOptions{Bucket: "photos", Prefix: "/a"}), "matches nothing")

	s.s3(t, "DELETE", "photos/a", "")
	s.s3(t, "PUT", "photos?lifecycle", "<LifecycleConfiguration><Rule><Filter/><Status>Enabled</Status><Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>")
	restored, err := backup.Restore(ctx, p, s.Store, backup.RestoreOptions{})
	if cmp.Or(err, restored.Ledger.Err()) != nil || !strings.Contains(fmt.Sprint(restored.Ledger), "about to expire") {
		t.Errorf("got %v, %v, want a success that warns of the expiry", restored.Ledger, err)
	}

	s = start(t)
	s.s3(t, "PUT", "photos", "")
	wantFailure(t, restore(ctx, s.Store, p, backup.RestoreOptions{}), "without a name")
	s.expect(t, model{"notes/b": "b"})
	s.s3(t, "DELETE", "photos", "")
	require.NoError(t, restore(ctx, s.Store, p, backup.RestoreOptions{}))
	s.expect(t, m)
}

// lostBlocks answers like a store that has lost all blocks.
type lostBlocks struct{ http.RoundTripper }

func (l lostBlocks) RoundTrip(r *http.Request) (*http.Response, error) {
	if path.Base(r.URL.Path) == "ExportBlock" {
		r.URL.RawQuery = "hash=" + object.Hash{}.String()
	}
	return l.RoundTripper.RoundTrip(r)
}

func TestIncompleteBackupsAreReportedAndKeepTheCompleteOne(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), startWith(t, model{"photos/a": "first", "notes/b": "b"})
	p := s.firstBackup(t)
	s.s3(t, "PUT", "photos/a", large("lost"))
	s.API.HTTP.Transport = lostBlocks{s.API.HTTP.Transport}
	for range 4 {
		wantFailure(t, take(ctx, s.Store, p, nightly), "the store has lost")
	}
	wantFailure(t, restore(ctx, s.Store, p, backup.RestoreOptions{}), "incomplete")
	require.NoError(t, restore(ctx, s.Store, p, backup.RestoreOptions{Bucket: "notes"}))
	require.NoError(t, restore(ctx, s.Store, p, backup.RestoreOptions{Number: 1, Bucket: "photos", Overwrite: true}))
	s.expect(t, model{"photos/a": "first"})
}

func TestRestoreReplacesEmptyConfiguredBuckets(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "secret"), []byte(secret), 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "hangar.yaml"), fmt.Appendf(nil, `
keys:
  phone:
    secret: {file: %q}
    folder: {bucket: uploads, prefix: phone/, read: true}
buckets:
  uploads:
    aliases: [incoming]
    permissions: {%[2]s: [read, write]}
  used:
    permissions: {%[2]s: [read, write]}
`, filepath.Join(dir, "secret"), keyID), 0o600))

	env := []string{"HANGAR_APPLY_FILE=" + filepath.Join(dir, "hangar.yaml"), "HANGAR_DEFAULT_BUCKET=default"}
	old := start(t, env...)
	s := start(t, env...)
	m := model{"uploads/phone/a": "a", "incoming/b": "b", "default/c": "c"}
	for name, content := range m {
		old.s3(t, "PUT", name, content)
	}

	m["used/new"] = "written before the restore"
	s.s3(t, "PUT", "used/new", m["used/new"])
	wantFailure(t, restore(t.Context(), s.Store, old.firstBackup(t), backup.RestoreOptions{}), "1 of the restored buckets left without a name (used")
	s.expect(t, m)
	if answer, ok := s.request(t, "phone", "GET", "uploads/phone/a", ""); !ok {
		t.Errorf("the key for a folder cannot read it: %s", answer)
	}
}

// roundTripBuckets creates buckets with a key each, backs them up, and restores them into a new store.
// The records of the keys are padded to the given size.
func roundTripBuckets(t testing.TB, count, padding int) {
	old, s := start(t), start(t)
	want := map[string]bool{}
	var batch []control.Record
	for i := range count {
		id, key := object.NewBucketID(), fmt.Sprintf("GK%024d", i)
		for name, data := range map[string]any{
			"key." + key:                   catalog.Key{ID: key, Name: key + strings.Repeat("x", padding), Secret: secret},
			"bucket." + id.String():        catalog.Bucket{ID: id, Keys: map[string]catalog.Permission{key: catalog.AllPermissions}},
			fmt.Sprint("alias.bucket-", i): catalog.Alias{Bucket: id},
		} {
			value, err := json.Marshal(map[string]any{"format": 1, "data": data})
			require.NoError(t, err)
			batch = append(batch, control.Record{Key: name, Value: value})
			want[name] = true
		}

		if len(batch) > 100 || i == count-1 {
			old.admin(t, "POST", "ImportControlRecords", adminapi.ControlRecords{Records: batch}, nil)
			batch = nil
		}
	}

	lastKey := fmt.Sprintf("GK%024d", count-1)
	lastObject := fmt.Sprint("bucket-", count-1, "/a")
	old.request(t, lastKey, "PUT", lastObject, "content")
	began := time.Now()
	p := old.firstBackup(t)
	t.Log("backup:", time.Since(began))
	began = time.Now()
	require.NoError(t, restore(t.Context(), s.Store, p, backup.RestoreOptions{}))
	t.Log("restore:", time.Since(began))
	var got adminapi.ControlRecords
	s.admin(t, "POST", "ExportControlRecords", nil, &got)
	for _, r := range got.Records {
		delete(want, r.Key)
	}

	if content, _ := s.request(t, lastKey, "GET", lastObject, ""); len(want) > 0 || content != "content" {
		t.Errorf("%d records are missing, and the last bucket's object is %q", len(want), content)
	}
}

func TestControlStateLargerThanOneRequest(t *testing.T) {
	t.Parallel()
	roundTripBuckets(t, 210, 62<<10)
}

func BenchmarkHundredThousandBuckets(b *testing.B) {
	for b.Loop() {
		roundTripBuckets(b, 100_000, 0)
	}
}
