package sso

import (
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

// A provider's groups and roles are shared among applications, so one named readwrite may have nothing
// to do with this store. It gives the built-in policy only if HANGAR_OIDC_BUILTIN_POLICIES lists it.
// Earlier releases needed no grant, so the migration withdraws the policies that people got without one.

// ValidateGrants checks the value of HANGAR_OIDC_BUILTIN_POLICIES.
func ValidateGrants(names []string) error {
	names = trimAll(names)
	if slices.Equal(names, []string{openid.NoBuiltinPolicies}) || slices.Equal(names, []string{openid.AllBuiltinPolicies}) {
		return nil
	}
	for _, name := range names {
		if !slices.Contains(iam.BuiltinNames(), name) {
			return fmt.Errorf("HANGAR_OIDC_BUILTIN_POLICIES: %q is not a built-in policy: use all or none alone, or any of %s", name, strings.Join(iam.BuiltinNames(), ", "))
		}
	}
	return nil
}

func trimAll(names []string) (trimmed []string) {
	for _, name := range names {
		trimmed = append(trimmed, strings.TrimSpace(name))
	}
	return trimmed
}

// Ungranted returns the built-in policies that the policy claim does not give.
func (s *Service) Ungranted() []string {
	if slices.Contains(trimAll(s.BuiltinPolicies), openid.AllBuiltinPolicies) {
		return nil
	}

	granted := trimAll(slices.Concat(s.BuiltinPolicies, s.Provider.Options.RolePolicies))
	return slices.DeleteFunc(iam.BuiltinNames(), func(name string) bool { return slices.Contains(granted, name) })
}

// withheld returns the built-in policies that a user's claim names, but does not give.
func (s *Service) withheld(v *control.View, user *openid.Identity) (names []string) {
	for _, name := range user.PolicyNames() {
		if s.IAM.IsUngranted(v, name) {
			names = append(names, name)
		}
	}
	return names
}

// withdrawalCache is the result of Withdrawals for one view.
type withdrawalCache struct {
	view   *control.View
	people map[string][]*catalog.Key
}

// Withdrawals maps each withdrawn built-in policy to its former holders, until they sign in
// again. It returns none if HANGAR_OIDC_BUILTIN_POLICIES is set, because the operator has then chosen
// the policies. The caller must not modify the result, which is cached for the health checks.
func (s *Service) Withdrawals() map[string][]*catalog.Key {
	if len(s.BuiltinPolicies) > 0 || len(s.IAM.Ungranted) == 0 {
		return nil
	}
	v := s.IAM.View()
	if cached := s.withdrawals.Load(); cached != nil && cached.view == v {
		return cached.people
	}

	people := map[string][]*catalog.Key{}
	for _, k := range v.People() {
		for _, name := range k.Person().Withdrawn {
			if !slices.Contains(k.Account.Policies, name) { // an administrator may have attached it again
				people[name] = append(people[name], k)
			}
		}
	}
	s.withdrawals.Store(&withdrawalCache{v, people})
	return people
}
