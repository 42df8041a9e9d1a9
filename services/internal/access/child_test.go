package access

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
)

// family is a fake control state with several access keys.
type family struct {
	directory
	keys map[string]*catalog.Key
}

func (f family) Key(id string) *catalog.Key { return f.keys[id] }

func allow(t *testing.T, actions string) *policy.Document {
	t.Helper()
	d, err := policy.OfMinIO([]byte(`{"Statement":[{"Effect":"Allow","Action":[` + actions + `],"Resource":["arn:aws:s3:::*"]}]}`))
	if err != nil {
		t.Fatal(err)
	}
	return d
}

// TestPoliciesThatGrantFullAccess: only an attached MinIO policy can grant the permissions of a bucket's
// owner.
func TestPoliciesThatGrantFullAccess(t *testing.T) {
	b := &catalog.Bucket{ID: object.NewBucketID()}
	ask := &Ask{Bucket: "photos", Need: Own, Action: "s3:PutBucketPolicy"}
	for _, joined := range []bool{false, true} {
		k := &catalog.Key{ID: "app", Policy: allow(t, `"s3:*"`), Account: &catalog.Account{Joined: joined}}
		if _, err := Bucket(directory{key: k, bucket: b, names: []string{"photos"}}, k, nil, ask); (err == nil) != joined {
			t.Errorf("joined %t: %v", joined, err)
		}
	}
	b.Policy = allow(t, `"s3:*"`) // a bucket policy cannot grant the owner's permissions
	k := &catalog.Key{ID: "app", Account: &catalog.Account{Joined: true}}
	if _, err := Bucket(directory{key: k, bucket: b}, k, nil, ask); !fault.Is(err, fault.Denied) {
		t.Errorf("by the policy of the bucket: %v", err)
	}
}

// TestDerivedKeysInheritPermissions checks that a derived access key has its parent key's permissions, restricted by the
// derived key's policy, as long as both keys exist unchanged.
func TestDerivedKeysInheritPermissions(t *testing.T) {
	b := &catalog.Bucket{ID: object.NewBucketID(), Keys: map[string]catalog.Permission{"app": catalog.AllPermissions}}
	now := time.Now()
	child := catalog.Key{ID: "ci", Secret: "s", Parent: "app", Policy: allow(t, `"s3:GetObject"`)}
	v := family{directory{bucket: b, names: []string{"photos"}}, map[string]*catalog.Key{"app": {ID: "app", Secret: "p"}, "ci": &child}}
	from := Source{View: func() Directory { return v }}
	who := Who{KeyID: "app", Child: Child{"ci", "s"}}
	var a Admission
	if k, err := a.Admit(t.Context(), from, func() time.Time { return now }, v, who); err != nil || k.ID != "app" {
		t.Fatalf("got %+v, %v; want the key app", k, err)
	}

	if _, err := a.Bucket(t.Context(), Ask{Bucket: "photos", Need: Write, Action: "s3:PutObject", Key: "k"}); !fault.Is(err, fault.Denied) {
		t.Errorf("beyond its policy: %v", err)
	}
	if _, err := a.Bucket(t.Context(), Ask{Bucket: "photos", Need: Read, Action: "s3:GetObject", Key: "k"}); err != nil {
		t.Error(err)
	}
	if err := a.check(v); err != nil {
		t.Error(err)
	}

	for name, change := range map[string]func(k *catalog.Key){
		"another secret": func(k *catalog.Key) { k.Secret = "t" },
		"another parent": func(k *catalog.Key) { k.Parent = "eve" },
		"it has expired": func(k *catalog.Key) { k.Expiration = &now },
		"another limit":  func(k *catalog.Key) { k.Policy = allow(t, `"s3:ListBucket"`) },
	} {
		changed := child
		change(&changed)
		v.keys["ci"] = &changed
		if err := a.check(v); err == nil {
			t.Errorf("%s, and the admission holds", name)
		}
	}

	v.keys["ci"] = &child
	delete(v.keys, "app")
	if err := a.check(v); err == nil {
		t.Error("the parent is gone, and the admission holds")
	}
}
