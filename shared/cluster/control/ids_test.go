package control

import (
	"errors"
	"slices"
	"testing"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
)

func TestIDTakesPrecedenceOverName(t *testing.T) {
	b := startBroker(t)
	s, m := b.store(), b.mirror(MirrorOptions{})
	victim, _, err := s.CreateBucket(ctx(t), NewBucket{Name: "victim"})
	if err != nil {
		t.Fatal(err)
	}

	id := victim.ID.String()
	// Simulate a bucket that was created when an alias could still be the id of another bucket.
	squatter, _, err := s.CreateBucket(ctx(t), NewBucket{Name: id, Keys: map[string]catalog.Permission{"GKsquatter": catalog.AllPermissions}})
	if err != nil {
		t.Fatal(err)
	}

	unlike := object.NewBucketID().String()
	if _, err := s.AddAlias(ctx(t), squatter.ID, unlike); err != nil {
		t.Fatal(err)
	}

	k, _, err := s.CreateKey(ctx(t), catalog.Key{ID: "GKsquatter", Secret: "its-secret", Aliases: map[string]object.BucketID{id: squatter.ID}})
	if err != nil {
		t.Fatal(err)
	}

	v := b.sync(s, m)
	for name, want := range map[string]object.BucketID{id: victim.ID, unlike: squatter.ID, squatter.ID.String(): squatter.ID, "victim": victim.ID} {
		for _, who := range []*catalog.Key{nil, v.Key(k.ID)} {
			if got := v.Resolve(who, name); got == nil || got.ID != want {
				t.Errorf("%s for %v: %+v, want %s", name, who, got, want)
			}
		}
	}

	for n := range v.BucketsOf(k.ID, "") { // each listed name must resolve to its bucket
		if got := v.Resolve(v.Key(k.ID), n.Name); got == nil || got.ID != n.Bucket.ID {
			t.Errorf("%s is listed and leads to %+v", n.Name, got)
		}
	}

	if got := v.NamedLikeIDs(); !slices.Equal(got, []string{id}) {
		t.Errorf("named like ids: %q", got)
	}
}

func TestNewNamesCannotShadowIDs(t *testing.T) {
	id := object.NewBucketID()
	hex := id.String()
	other := object.NewBucketID().String()
	generated, word := catalog.NewKeyID(), "backup-server"
	v := viewOf(t, map[string]any{
		keyOfBucket(id): catalog.Bucket{ID: id}, keyOfAlias(other): catalog.Alias{Bucket: id}, keyOfToken("0123456789ab"): catalog.Token{ID: "0123456789ab"},
		keyOfKey(generated): catalog.Key{ID: generated, Secret: "s"}, keyOfKey(word): catalog.Key{ID: word, Secret: "s"},
	})

	for name, ok := range map[string]bool{
		"photos": true, hex[:3]: true, hex + "0": true, "x" + hex[:8]: true,
		hex: false, hex[:4]: false, hex[:31]: false, object.NewBucketID().String(): true,
		other: true, // the bucket already has this alias
	} {
		if err := v.NewBucketName(nil, name); (err == nil) != ok || err != nil && !errors.Is(err, catalog.ErrInvalidBucketName) {
			t.Errorf("bucket %s: %v", name, err)
		}
	}

	for name, ok := range map[string]bool{
		"": true, "web": true, "backup": true, "GK": true, word: false, generated: false, generated[:6]: false,
	} {
		if err := v.NewKeyName("", name); (err == nil) != ok {
			t.Errorf("key %q: %v", name, err)
		}
	}

	if err := v.NewKeyName(generated, generated); err != nil {
		t.Errorf("a key's own id: %v", err)
	}
	if v.NewTokenName("", "0123") == nil || v.NewTokenName("", "nightly") != nil || v.NewTokenName("0123456789ab", "0123") != nil {
		t.Error("names of tokens")
	}
}
