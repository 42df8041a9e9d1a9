package keys

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin/internal/ops/opstest"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/policy"
)

// TestMigrateFolders checks the policies that commit 5c23a196 and release 1.3 generated.
func TestMigrateFolders(t *testing.T) {
	const (
		made = `{"Statement":[{"Action":["s3:HeadBucket","s3:GetBucketLocation"],"Effect":"Allow","Resource":"arn:aws:s3:::BUCKET"},` +
			`{"Action":"s3:ListBucket*","Condition":{"StringLike":{"s3:prefix":"in/*"}},"Effect":"Allow","Resource":"arn:aws:s3:::BUCKET"},` +
			`{"Action":["s3:AbortMultipartUpload","s3:ListMultipartUploadParts","s3:GetObject*","s3:PutObject*","s3:DeleteObject*"],"Effect":"Allow","Resource":"arn:aws:s3:::BUCKET/in/*"}],"Version":"2012-10-17"}`
		written = `{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/in/*"}}`
	)

	c, _ := opstest.New(t)
	b := &Ops{c}
	bucket, _, err := b.Store.CreateBucket(t.Context(), control.NewBucket{Name: "photos"})
	if err != nil {
		t.Fatal(err)
	}

	var check FolderCheck
	pending := func() bool { return check.Pending(require.Value(b.Store.Sync(t.Context(), b.Mirror))(t)) }
	if pending() {
		t.Error("the migration is pending without keys")
	}

	key := func(text string) string {
		d, err := policy.ForKey([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		k, _, err := b.Store.CreateKey(t.Context(), catalog.Key{Policy: d})
		if err != nil {
			t.Fatal(err)
		}
		return k.ID
	}

	byID := policy.Part{Bucket: bucket.ID.String(), Prefix: "in/"}
	writer := policy.Folder{Part: byID, Read: true, Write: true}
	reader := strings.Replace(made, `,"s3:PutObject*","s3:DeleteObject*"`, "", 1)
	folders := map[string]policy.Folder{
		key(strings.ReplaceAll(made, "BUCKET", "photos")):      writer,
		key(string(writer.Policy())):                           writer,
		key(strings.ReplaceAll(reader, "BUCKET", byID.Bucket)): {Part: byID, Read: true},
		key(strings.ReplaceAll(reader, "BUCKET", "none")):      {Part: policy.Part{Bucket: "none", Prefix: "in/"}, Read: true},
	}
	edited := strings.NewReplacer("BUCKET", "photos", "s3:GetObject*", "s3:GetObject").Replace(reader)
	own := map[string]string{key(written): written, key(edited): edited}

	if !pending() {
		t.Error("the old policies are not found")
	}
	for range 2 {
		require.NoError(t, b.MigrateFolders(t.Context()))
		v := b.View()
		for id, want := range folders {
			d := v.Key(id).Policy
			if got, _ := d.Folder(); got != want || d.String() != string(want.Policy()) {
				t.Errorf("got the folder %+v with %s, want %+v", got, d, want)
			}
		}
		for id, want := range own {
			d := v.Key(id).Policy
			if _, isFolder := d.Folder(); isFolder || d.String() != want {
				t.Errorf("a user's policy became %s (a folder: %t), want %s", d, isFolder, want)
			}
		}
		if pending() {
			t.Error("the migration is still pending")
		}
	}

	v := b.View()
	added := key(written)
	if changed := require.Value(b.Store.Sync(t.Context(), b.Mirror))(t).KeysChangedSince(v); len(changed) != 1 || changed[0].ID != added {
		t.Errorf("the next check would decode %d keys, want only the new one", len(changed))
	}

	_, _, err = b.Store.CreateBucket(t.Context(), control.NewBucket{Name: "none"})
	require.NoError(t, err)
	if !pending() {
		t.Error("an unchanged key is not bound to the new bucket of its folder")
	}
}
