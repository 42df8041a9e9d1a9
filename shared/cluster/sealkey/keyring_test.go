package sealkey_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// open opens a keyring with the given root keys, after a round trip through JSON.
func open(t *testing.T, stored *sealkey.Keyring, roots ...sealkey.Key) *sealkey.Ring {
	t.Helper()
	text, err := json.Marshal(stored)
	var back *sealkey.Keyring
	if err = errors.Join(err, json.Unmarshal(text, &back)); err != nil {
		t.Fatal(err)
	}
	var lines []sealkey.Line
	for _, k := range roots {
		lines = append(lines, sealkey.Line{ID: k.ID(), Key: &k})
	}
	return sealkey.Open(lines, back)
}

func change(t *testing.T, r *sealkey.Ring, f func(*sealkey.Draft) error) *sealkey.Keyring {
	t.Helper()
	next, err := r.Change(time.Now(), f)
	if err != nil {
		t.Fatal(err)
	}
	return next
}

func begin(d *sealkey.Draft) error { return d.Begin(false) }

func opensAll(t *testing.T, r *sealkey.Ring) {
	t.Helper()
	for _, e := range r.Stored().Keys {
		if !r.Has(e.ID) {
			t.Errorf("%s key %s does not open: %s", e.Use, e.ID, r.Missing(e.ID))
		}
	}
}

func TestARootKeyIsReplaced(t *testing.T) {
	old, young, paper := sealkey.New(), sealkey.New(), sealkey.New()
	k := change(t, open(t, nil, old, paper), begin)
	secret, err := open(t, k, old).Seal(k.Secrets, []byte("secret"), "here")
	if err != nil {
		t.Fatal(err)
	}

	retire := func(d *sealkey.Draft) error { return d.RetireRoot(old.ID()) }
	if _, err := open(t, k, old).Change(time.Now(), retire); !fault.Is(err, fault.Invalid) {
		t.Errorf("the only key of the process was retired: %v", err)
	}
	if id, err := open(t, k, young, old).Root(); err != nil || id != old.ID() {
		t.Errorf("a key that other processes lack seals: %s, %v", id, err)
	}

	k = change(t, open(t, k, old, young), (*sealkey.Draft).Tend)
	opensAll(t, open(t, k, old))
	k = change(t, open(t, k, old, young), retire)
	for _, root := range []sealkey.Key{young, paper} {
		r := open(t, k, root)
		opensAll(t, r)
		if plain, err := r.Unseal(secret, "here"); err != nil || string(plain) != "secret" {
			t.Errorf("got %q, %v; want the plaintext", plain, err)
		}
	}

	if _, err := open(t, k, old).Root(); !errors.Is(err, sealkey.ErrMissing) || !strings.Contains(err.Error(), young.ID().String()) {
		t.Errorf("the retired key opens the keyring, or the error names no other: %v", err)
	}
	if id, err := open(t, k, old, young).Root(); err != nil || id != young.ID() {
		t.Errorf("the retired key seals: %s, %v", id, err)
	}
	if _, err := open(t, k, old, young).Change(time.Now(), (*sealkey.Draft).Tend); !errors.Is(err, sealkey.ErrUnchanged) {
		t.Errorf("the retired key comes back: %v", err)
	}
}

func TestNamedKeys(t *testing.T) {
	root := sealkey.New()
	k := change(t, open(t, nil, root), begin)
	k = change(t, open(t, k, root), func(d *sealkey.Draft) error { return d.Create("payroll") })
	first, _ := open(t, k, root).ByName("payroll")
	k = change(t, open(t, k, root), func(d *sealkey.Draft) error { return d.Rotate("payroll") })
	if second, err := open(t, k, root).ByName("payroll"); err != nil || second == first {
		t.Errorf("after a rotation: %s, %v", second, err)
	}

	k = change(t, open(t, k, root), func(d *sealkey.Draft) error { return d.Retire("payroll") })
	r := open(t, k, root)
	opensAll(t, r)
	if _, err := r.ByName("payroll"); !errors.Is(err, sealkey.ErrRetired) || r.NameOf(first) != "payroll" {
		t.Errorf("retired: %v", err)
	}
	if _, err := r.ByName("other"); !errors.Is(err, sealkey.ErrUnknown) {
		t.Error(err)
	}

	for _, name := range []string{"", "payroll", "a b", "0123abcd", "-a", strings.Repeat("a", 65)} {
		if _, err := r.Change(time.Now(), func(d *sealkey.Draft) error { return d.Create(name) }); err == nil {
			t.Errorf("a key %q was made", name)
		}
	}

	k.Keys[len(k.Keys)-2].Name = "renamed"
	if _, err := open(t, k, root).ByName("renamed"); !errors.Is(err, sealkey.ErrMissing) {
		t.Errorf("a key opens under another name: %v", err)
	}
}

func TestLostKeyIsRecovered(t *testing.T) {
	lost, young := sealkey.New(), sealkey.New()
	k := change(t, open(t, nil, lost), begin)
	if _, err := open(t, k, lost).Change(time.Now(), (*sealkey.Draft).Reset); !fault.Is(err, fault.Invalid) {
		t.Errorf("a keyring that opens was given up: %v", err)
	}
	if _, err := open(t, k, young).Change(time.Now(), (*sealkey.Draft).Tend); !errors.Is(err, sealkey.ErrUnchanged) {
		t.Errorf("a wrong key changes the keyring: %v", err)
	}
	k = change(t, open(t, k, young), (*sealkey.Draft).Reset)
	if _, err := open(t, k, young).ByName(sealkey.DefaultName); err != nil {
		t.Error(err)
	}
	opensAll(t, open(t, change(t, open(t, k, young, lost), (*sealkey.Draft).Tend), young))
}

func TestKeysOfABackupAreAdded(t *testing.T) {
	theirs, ours := sealkey.New(), sealkey.New()
	backup := change(t, open(t, nil, theirs), begin)
	k := change(t, open(t, nil, ours), begin)
	standard, _ := open(t, k, ours).ByName(sealkey.DefaultName)
	k = change(t, open(t, k, ours), func(d *sealkey.Draft) error { return d.Merge(backup) })
	if said := open(t, k, ours).Missing(backup.Tags); !strings.Contains(said, theirs.ID().String()) {
		t.Errorf("what is missing: %s", said)
	}
	r := open(t, change(t, open(t, k, ours, theirs), (*sealkey.Draft).Tend), ours)
	opensAll(t, r)
	if id, _ := r.ByName(sealkey.DefaultName); id != standard {
		t.Error("the backup's key took the place of the cluster's")
	}
}

func TestTagsAreEqualInOneBucketOnly(t *testing.T) {
	root := sealkey.New()
	r := open(t, change(t, open(t, nil, root), begin), root)
	a, b := object.NewBucketID(), object.NewBucketID()
	seal := func(in object.BucketID, key, value string) []byte {
		sealed, err := r.SealTag(r.Stored().Tags, in, key, value)
		if k, v, err2 := r.UnsealTag(in, sealed); err != nil || err2 != nil || k != key || v != value {
			t.Fatalf("%q=%q: %v, %v", k, v, err, err2)
		}
		return sealed
	}

	tag := seal(a, "ab", "c")
	if !bytes.Equal(tag, seal(a, "ab", "c")) || bytes.Equal(tag, seal(b, "ab", "c")) || bytes.Equal(tag, seal(a, "a", "bc")) {
		t.Error("tags are equal that should not be, or the other way round")
	}
	if _, _, err := r.UnsealTag(b, tag); !fault.Is(err, fault.Corrupt) {
		t.Errorf("in another bucket: %v", err)
	}
}
