package stores

import (
	"bytes"
	"crypto/md5"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/wire/remote"
	"hangar.example/hangar.git/tests/harness"
)

// Programs that were written against a released version of package remote keep working.
func TestReleasedRemoteAPIStillWorks(t *testing.T) {
	t.Parallel()
	s, ctx := harness.Start(t), t.Context()
	at := remote.Address{Endpoint: s.S3, Name: harness.Bucket, Region: "hangar", KeyID: harness.AccessKey, Secret: harness.SecretKey}
	if region, err := remote.Locate(ctx, at); err != nil || region != at.Region {
		t.Errorf("the region is %q: %v", region, err)
	}
	b, err := remote.Open(at)
	require.NoError(t, err)
	defer b.Close()
	if can, err := b.Greet(ctx, ""); err != nil || can.Versions || can.ReplicatesTo([]string{harness.Bucket}) {
		t.Errorf("a plain bucket has %+v: %v", can, err)
	}
	sum := md5.Sum([]byte("text"))
	content := func(text string) remote.Content {
		return remote.Content{Reader: strings.NewReader(text), Size: int64(len(text)), MD5: bytes.Clone(sum[:])}
	}
	if err := b.Put(ctx, &remote.Object{Key: "a"}, content("taxt")); !remote.WrongDigest(err) {
		t.Errorf("changed content: %v", err)
	}
	require.NoError(t, b.Put(ctx, &remote.Object{Key: "a"}, content("text")))

	o := &remote.Object{Key: "b"}
	upload, err := b.Begin(ctx, o)
	require.NoError(t, err)
	etag, err := b.PutPart(ctx, o.Key, upload, 1, content("text"))
	parts, listErr := b.Parts(ctx, o.Key, upload)
	require.NoError(t, errors.Join(err, listErr))
	if !maps.Equal(parts, map[int]string{1: fmt.Sprintf("%x", sum)}) {
		t.Errorf("the parts are %v", parts)
	}
	require.NoError(t, b.Complete(ctx, o, upload, []string{etag}))
	if parts, err := b.Parts(ctx, o.Key, upload); parts != nil || err != nil {
		t.Errorf("a completed upload has the parts %v: %v", parts, err)
	}

	var passed []string
	l := b.List("", "", false)
	l.Passed = func(key string) { passed = append(passed, key) }
	found, err := l.Seek(ctx, o.Key)
	if err != nil || len(found) != 1 || found[0].Size != 4 || !slices.Equal(passed, []string{"a"}) {
		t.Errorf("found %+v after %q: %v", found, passed, err)
	}
}
