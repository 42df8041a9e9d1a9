package k2v

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/services/internal/access"
)

// The access analyzer knows operations only from access.Actions.
func TestActionTableMatchesRoutes(t *testing.T) {
	for s, r := range routes {
		if !slices.ContainsFunc(access.Actions, func(a access.Action) bool {
			return a.Name == r.action && a.Need == r.need && a.OnObject == (s.item || r.each)
		}) {
			t.Errorf("access.Actions lacks %s, or differs from the route of %s", r.action, r.op)
		}
	}
}
