package sealkey_test

import (
	"errors"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/sealkey"
)

func TestUniteKeepsAllKeysAndRetirements(t *testing.T) {
	t.Parallel()
	old, next := sealkey.New(), sealkey.New()
	after := func(k *sealkey.Keyring, steps ...func(*sealkey.Draft) error) *sealkey.Keyring {
		for _, step := range steps {
			k = change(t, open(t, k, old, next), step)
		}
		return k
	}
	named := func(do func(*sealkey.Draft, string) error, name string) func(*sealkey.Draft) error {
		return func(d *sealkey.Draft) error { return do(d, name) }
	}
	create, rotate, retire := (*sealkey.Draft).Create, (*sealkey.Draft).Rotate, (*sealkey.Draft).Retire

	base := after(nil, begin, named(create, "rotated"), named(create, "retired"), named(create, "contested"))
	ours := after(base, named(create, "ours"), named(retire, "contested"))
	theirs := after(base, named(create, "theirs"), named(rotate, "rotated"), named(retire, "retired"), named(rotate, "contested"),
		func(d *sealkey.Draft) error { return d.RetireRoot(old.ID()) })
	unite := func(d *sealkey.Draft) error { return d.Unite(theirs) }

	united := open(t, after(ours, unite), old, next)
	opensAll(t, united)
	for name, from := range map[string]*sealkey.Keyring{"ours": ours, "theirs": theirs, "rotated": theirs} {
		got, err := united.ByName(name)
		want, _ := open(t, from, next).ByName(name)
		if err != nil || got != want {
			t.Errorf("the current version of %s: got %s, %v, want %s", name, got, err, want)
		}
	}
	for _, name := range []string{"retired", "contested"} {
		if _, err := united.ByName(name); !errors.Is(err, sealkey.ErrRetired) {
			t.Errorf("key %s: got %v, want it retired", name, err)
		}
	}
	if got := united.RetiredIn(theirs); !slices.Equal(got, []sealkey.ID{old.ID()}) {
		t.Errorf("retired root keys: got %v, want %s", got, old.ID())
	}
	if _, err := united.Change(time.Now(), unite); !errors.Is(err, sealkey.ErrUnchanged) {
		t.Errorf("uniting again: got %v, want no change", err)
	}
}
