package setting

import (
	"cmp"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

var denyScope = &definition[policy.DenyScope, struct{}]{
	about: About{Name: "denyScope"},
	field: func(s *Settings) *policy.DenyScope { return &s.DenyScope },
	valid: func(scope policy.DenyScope) error {
		if scope.Description() == "" {
			return fault.New(fault.Invalid, "denyScope must be %s, %s or %s", policy.DenyEveryone, policy.DenyExceptRoot, policy.DenyAnonymous)
		}
		return nil
	},
}

// EffectiveDenyScope returns the recorded scope, or else the scope of the stored policy. It is empty
// for a bucket that has neither.
func (s *Settings) EffectiveDenyScope() policy.DenyScope {
	return cmp.Or(s.DenyScope, s.Policy.DenyScope())
}
