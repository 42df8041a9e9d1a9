package keys

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/services/admin/internal/ops/opstest"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/policy"
)

// TestBindFolders checks that prefix-limited access keys created by commit 5c23a196 are bound to
// the id of their bucket, and can no longer remove legal holds.
func TestBindFolders(t *testing.T) {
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

	ofFolder := key(strings.ReplaceAll(made, "BUCKET", "photos"))
	ofNothing := key(strings.ReplaceAll(made, "BUCKET", "none"))
	own := key(written)
	for range 2 {
		if err := b.BindFolders(t.Context()); err != nil {
			t.Fatal(err)
		}
		for id, want := range map[string]string{
			ofFolder:  string(policy.Folder{Part: policy.Part{Bucket: bucket.ID.String(), Prefix: "in/"}, Read: true, Write: true}.Policy()),
			ofNothing: strings.ReplaceAll(made, "BUCKET", "none"), own: written,
		} {
			k, err := b.Store.Key(t.Context(), id)
			if err != nil || k.Policy.String() != want {
				t.Errorf("%v, %v, want %s", k.Policy, err, want)
			}
		}
	}
}
