package catalog

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestHistory(t *testing.T) {
	var h History
	note := func(l Layout, want ...LayoutStatus) {
		t.Helper()
		_ = h.Note(&l, time.Unix(int64(l.Version), 0))
		var got []LayoutStatus
		for _, p := range h.Layouts {
			got = append(got, p.Status)
		}
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("after version %d (-want +got):\n%s", l.Version, d)
		}
		if err := h.Note(&l, time.Now()); err != ErrUnchanged { //nolint:errorlint // the very value
			t.Errorf("version %d again: %v", l.Version, err)
		}
	}

	note(Layout{Version: 1}, LayoutCurrent)
	note(Layout{Version: 2, Change: &Change{}}, LayoutHistorical, LayoutChanging)
	note(Layout{Version: 2}, LayoutHistorical, LayoutCurrent)
	note(Layout{Version: 2, Change: &Change{}}, LayoutHistorical, LayoutCurrent) // an outdated layout changes nothing
	note(Layout{Version: 3, Change: &Change{}}, LayoutHistorical, LayoutHistorical, LayoutChanging)
	note(Layout{Version: 4, AbortedVersion: 3}, LayoutHistorical, LayoutHistorical, LayoutAborted, LayoutCurrent)
	note(Layout{Version: 5, AbortedVersion: 3}, LayoutHistorical, LayoutHistorical, LayoutAborted, LayoutHistorical, LayoutCurrent)
	note(Layout{Version: 1}, LayoutHistorical, LayoutHistorical, LayoutAborted, LayoutHistorical, LayoutCurrent)
	for v := range uint64(20) {
		_ = h.Note(&Layout{Version: 6 + v}, time.Now())
	}

	if len(h.Layouts) != maxHistory || h.Layouts[maxHistory-1].Version != 25 {
		t.Errorf("%d layouts remembered", len(h.Layouts))
	}
	_ = h.Note(&Layout{Version: 26, Roles: make([]Role, maxHistoryRoles)}, time.Now())
	if len(h.Layouts) != 10 {
		t.Errorf("%d layouts within the bound of roles", len(h.Layouts))
	}

	_ = h.Note(&Layout{Version: 27, Roles: make([]Role, 1)}, time.Now())
	if len(h.Layouts) != 1 {
		t.Errorf("%d layouts beyond the bound of roles", len(h.Layouts))
	}
}

func TestTheLeaseMovesOnWhenItsHolderFallsSilent(t *testing.T) {
	a, b := Candidate{Holder: "a"}, Candidate{Holder: "b"}
	at := func(s int) time.Time { return time.Unix(1000+int64(s), 0) }
	held := a.Consider(at(0), nil, 0)
	if held == nil || held.Holder != "a" {
		t.Fatalf("a free lease: %+v", held)
	}

	// The clocks of the candidates a and b differ greatly, so b must measure the lease expiry on its
	// own clock.
	expiry := int(LeaseExpiry / time.Second)
	steps := []struct {
		at   int
		rev  Revision
		want bool
	}{
		{9000, 5, false}, {9000 + expiry - 1, 5, false},
		{9000 + expiry, 6, false}, // renewed
		{9000 + 2*expiry - 1, 6, false}, {9000 + 2*expiry, 6, true},
	}

	for _, s := range steps {
		if got := b.Consider(at(s.at), held, s.rev); (got != nil) != s.want {
			t.Errorf("after %d s at revision %d: %+v", s.at, s.rev, got)
		}
	}

	if got := a.Consider(at(1), held, 6); got == nil || got.Beat != held.Beat+1 {
		t.Errorf("renewal: %+v", got)
	}
}
