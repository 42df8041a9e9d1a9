package layouts

import (
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
)

// TestZoneLimitsLengthenRebalancing checks that the estimated duration counts traffic over a limited
// link in both directions, and no traffic within a zone.
func TestZoneLimitsLengthenRebalancing(t *testing.T) {
	home := object.NewNodeID()
	beside := object.NewNodeID()
	attic := object.NewNodeID()
	roles := []catalog.Role{{Node: home, Zone: "home"}, {Node: beside, Zone: "home"}, {Node: attic, Zone: "attic"}}
	moves := []Move{{From: home, To: attic, Bytes: 3600e6}, {From: home, To: beside, Bytes: 1e12}}
	slow := allowance.Rate{BitsPerSecond: new(int64(8e6))}
	nights := allowance.Rate{BitsPerSecond: new(int64(0)), Hours: []allowance.Hours{{From: 0, To: 6 * 60, BitsPerSecond: new(int64(8e6))}}}

	for _, c := range []struct {
		lines map[string]allowance.Line
		zone  string
		takes time.Duration
	}{
		{nil, "", time.Minute},
		{map[string]allowance.Line{"attic": {Send: slow}, "home": {Receive: slow}}, "", time.Minute},
		{map[string]allowance.Line{"attic": {Receive: slow}}, "attic", time.Hour},
		{map[string]allowance.Line{"attic": {Receive: slow}, "home": {Send: nights}}, "home", 4 * time.Hour},
	} {
		o := Outlook{Takes: time.Minute, Bandwidth: 125e6}
		o.applyZoneLimits(moves, roles, c.lines)
		if o.LimitedBy != c.zone || o.Takes != c.takes {
			t.Errorf("%+v: %v because of %q, want %v because of %q", c.lines, o.Takes, o.LimitedBy, c.takes, c.zone)
		}
	}
}
