package access

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// revised is a fake control state with revision numbers and one access key.
type revised struct {
	directory
	revision catalog.Revision
}

func (r revised) AsOf() (at, changed catalog.Revision) { return r.revision, r.revision }

// TestAdmissionsExpire: a long-lived request ends when its credentials expire, although the control
// state does not change at that moment. The expiry may have been set after the request began.
func TestAdmissionsExpire(t *testing.T) {
	start := time.Now()
	end := start.Add(time.Hour)
	for name, c := range map[string]struct {
		session time.Time
		later   catalog.Key
	}{
		"temporary credentials": {end, catalog.Key{Secret: "old"}},
		"key":                   {time.Time{}, catalog.Key{Secret: "old", Expiration: &end}},
		"former secret":         {time.Time{}, catalog.Key{Secret: "new", Rotations: 1, Former: &catalog.FormerSecret{Secret: "old", Until: end}}},
	} {
		now, v := start, revised{directory{key: &catalog.Key{Secret: "old"}}, 1}
		var a Admission
		from := Source{View: func() Directory { return v }}
		if _, err := a.Admit(t.Context(), from, func() time.Time { return now }, v, Who{KeyID: "k", Secret: "old", Until: c.session}); err != nil {
			t.Fatal(name, err)
		}

		v, now = revised{directory{key: &c.later}, 2}, end.Add(-time.Second)
		if _, err := a.Current(t.Context(), 0); err != nil {
			t.Errorf("%s, before the end: %v", name, err)
		}

		now = end
		if _, err := a.Current(t.Context(), 0); !fault.Is(err, fault.Denied) {
			t.Errorf("%s, at the end: %v", name, err)
		}
	}
}
