package s3

import (
	"slices"
	"testing"

	"hangar.example/hangar.git/services/internal/access"
)

// The access analyzer knows operations only from access.Actions.
func TestActionTableMatchesRoutes(t *testing.T) {
	for _, all := range []map[selector]*route{routes, settings} {
		for s, r := range all {
			onObjects := s.scope == onObject || s.method == post
			for _, name := range []string{actionOf(r.op, false), actionOf(r.op, true)} {
				if !slices.ContainsFunc(access.Actions, func(a access.Action) bool {
					return a.Name == name && a.Need == r.need && a.OnObject == onObjects && a.ByObjectACL() == r.objectACL
				}) {
					t.Errorf("access.Actions lacks %s, or differs from the route of %s", name, r.op)
				}
			}
		}
	}
}
