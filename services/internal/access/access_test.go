package access

import (
	"errors"
	"iter"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
)

type directory struct {
	key    *catalog.Key
	bucket *catalog.Bucket
	names  []string
}

func (d directory) Key(string) *catalog.Key                       { return d.key }
func (d directory) Resolve(*catalog.Key, string) *catalog.Bucket  { return d.bucket }
func (d directory) AsOf() (at, changed catalog.Revision)          { return 0, 0 }
func (d directory) GlobalAliases(object.BucketID) []string        { return slices.Clone(d.names) }
func (d directory) BucketsOf(_, _ string) iter.Seq[control.Named] { return nil }

func TestKey(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		key *catalog.Key
		ok  bool
	}{
		"unknown": {nil, false}, "valid": {&catalog.Key{}, true},
		"expires later": {&catalog.Key{Expiration: at(now.Add(time.Second))}, true},
		"expires now":   {&catalog.Key{Expiration: at(now)}, false},
	} {
		_, err := Key(directory{key: c.key}, "id", now)
		if (err == nil) != c.ok || !c.ok && (!errors.Is(err, ErrNoSuchKey) || !fault.Is(err, fault.NotFound)) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func at(t time.Time) *time.Time { return &t }

func TestBucket(t *testing.T) {
	const none = "000000"
	k := &catalog.Key{ID: "k"}
	for rights, p := range map[string]catalog.Permission{
		none: {}, "011100": {Read: true}, "010010": {Write: true}, "011001": {Owner: true},
		"011111": {Read: true, Write: true, Owner: true},
	} {
		b := &catalog.Bucket{Keys: map[string]catalog.Permission{"k": p}}
		if rights == none {
			b.Keys = nil
		}
		for i, need := range []Need{Any, See, Read, Write, Own} {
			_, err := Bucket(directory{bucket: b}, k, nil, &Ask{Bucket: "b", Need: need})
			if want := rights[i+1] == '1'; (err == nil) != want || !want && !fault.Is(err, fault.Denied) {
				t.Errorf("%+v, need %d: %v", p, need, err)
			}
		}
	}

	all := &catalog.Bucket{State: catalog.BucketDeleting, Keys: map[string]catalog.Permission{"k": {Read: true, Write: true, Owner: true}}}
	if _, err := Bucket(directory{bucket: all}, k, nil, &Ask{Bucket: "b", Need: Write}); !errors.Is(err, ErrBucketBusy) {
		t.Errorf("write while deleting: %v", err)
	}
	if _, err := Bucket(directory{bucket: all}, k, nil, &Ask{Bucket: "b", Need: Read}); err != nil {
		t.Errorf("read while deleting: %v", err)
	}
	if _, err := Bucket(directory{}, k, nil, &Ask{Bucket: "b", Need: Any}); !errors.Is(err, ErrNoSuchBucket) {
		t.Errorf("no bucket: %v", err)
	}
}

// TestPoliciesMeanTheBucketNotTheName: what is denied by one name of a bucket is denied by
// all, in the policies of a key and of a session.
func TestPoliciesMeanTheBucketNotTheName(t *testing.T) {
	b := &catalog.Bucket{ID: object.NewBucketID(), Keys: map[string]catalog.Permission{"k": catalog.AllPermissions}}
	v := directory{bucket: b, names: []string{"photos", "pictures"}}
	all := []string{"mine", "photos", "pictures", b.ID.String(), b.ID.Long()}
	document := func(effect, name string) *policy.Document {
		d, err := policy.ForKey([]byte(`{"Version":"2012-10-17","Statement":[{"Effect":"` + effect + `","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + name + `/*"}]}`))
		if err != nil {
			t.Fatal(err)
		}
		return d
	}

	for _, written := range append(all, "other") {
		k := &catalog.Key{ID: "k", Aliases: map[string]object.BucketID{"mine": b.ID, "other": object.NewBucketID()}}
		v.key = k
		for _, asked := range all {
			ask := &Ask{Bucket: asked, Need: Read, Action: "s3:GetObject", Key: "x"}
			k.Policy = document("Deny", written)
			if _, err := Bucket(v, k, nil, ask); (err == nil) != (written == "other") {
				t.Errorf("a key's policy denies %q, asked for %q: %v", written, asked, err)
			}
			k.Policy = nil
			if _, err := Bucket(v, k, document("Allow", written), ask); (err == nil) != (written != "other") {
				t.Errorf("a session's policy allows %q, asked for %q: %v", written, asked, err)
			}
		}
	}
}
