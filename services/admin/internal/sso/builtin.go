package sso

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/work"
)

// A provider's groups are shared among applications, so a group named readwrite may have nothing to
// do with this store. It gives the built-in policy only if HANGAR_OIDC_BUILTIN_POLICIES lists it.
// Release 1.2 needed no grant. People who got a policy then keep it until that setting has a value.

// grantNone is the value of HANGAR_OIDC_BUILTIN_POLICIES that grants no policy.
const grantNone = "none"

// ValidateGrants checks the value of HANGAR_OIDC_BUILTIN_POLICIES.
func ValidateGrants(names []string) error {
	names = trimAll(names)
	if slices.Equal(names, []string{grantNone}) {
		return nil
	}
	for _, name := range names {
		if !slices.Contains(iam.BuiltinNames(), name) {
			return fmt.Errorf("HANGAR_OIDC_BUILTIN_POLICIES: %q is not a built-in policy: use %s alone, or any of %s", name, grantNone, strings.Join(iam.BuiltinNames(), ", "))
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

// decided reports whether the operator has chosen the built-in policies that the claim gives.
func (s *Service) decided() bool { return len(s.BuiltinPolicies) > 0 }

// isGroupsClaim reports whether a claim contains the provider's groups. Providers may nest that claim
// or put it in a namespace, as in cognito:groups.
func (s *Service) isGroupsClaim(claim string) bool {
	name := claim[strings.LastIndexAny(claim, ".:/")+1:]
	return strings.EqualFold(name, "groups") || claim == s.GroupsClaim && claim != "policy"
}

// Ungranted returns the built-in policies that the policy claim does not give. asMinIO is true in
// `hangar minio server`, where every claim has MinIO's meaning by default.
func (s *Service) Ungranted(asMinIO bool) []string {
	if !s.decided() && (asMinIO || !s.isGroupsClaim(s.Provider.Options.PolicyClaim)) {
		return nil
	}

	granted := trimAll(slices.Concat(s.BuiltinPolicies, s.Provider.Options.RolePolicies))
	return slices.DeleteFunc(iam.BuiltinNames(), func(name string) bool { return slices.Contains(granted, name) })
}

// withheld returns the built-in policies that a user's claim names, but does not give.
func (s *Service) withheld(v *control.View, user *openid.Identity) (names []string) {
	var kept []string
	if !s.decided() {
		kept = s.IAM.UngrantedOf(v, v.Key(user.KeyID()))
	}

	for _, name := range user.PolicyNames() {
		if s.IAM.IsUngranted(v, name) && !slices.Contains(kept, name) {
			names = append(names, name)
		}
	}
	return names
}

// holderCache is the result of UngrantedHolders for one view.
type holderCache struct {
	view    *control.View
	holders map[string][]*catalog.Key
}

// UngrantedHolders returns the people who hold an ungranted built-in policy, by policy. The caller
// must not modify the result, which is cached because every health check asks for it.
func (s *Service) UngrantedHolders() map[string][]*catalog.Key {
	if len(s.IAM.Ungranted) == 0 {
		return nil
	}
	v := s.IAM.View()
	if cached := s.holders.Load(); cached != nil && cached.view == v {
		return cached.holders
	}

	holders := map[string][]*catalog.Key{}
	for _, k := range v.Keys() {
		for _, name := range s.IAM.UngrantedOf(v, k) {
			holders[name] = append(holders[name], k)
		}
	}
	s.holders.Store(&holderCache{v, holders})
	return holders
}

// Run withdraws the policies that the operator has decided against, until ctx ends. The withdrawal
// repeats, because an admin process of release 1.2, or with an earlier setting, attaches them again.
// Concurrent runs in several processes are harmless.
func (s *Service) Run(ctx context.Context) error {
	if !s.decided() {
		<-ctx.Done()
		return nil
	}

	when := work.Schedule{Prompt: true, Period: time.Minute, Retry: time.Second, MaxRetry: time.Minute}
	return s.IAM.Jobs.Repeat(ctx, "ungranted-policies", when, s.withdraw)
}

func (s *Service) withdraw(ctx context.Context) error {
	if err := s.IAM.Mirror.WaitSynced(ctx); err != nil {
		return err
	}

	var ids []string
	for _, holders := range s.UngrantedHolders() {
		for _, k := range holders {
			ids = append(ids, k.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}

	slices.Sort(ids)
	return s.IAM.WithdrawUngranted(ctx, slices.Compact(ids))
}
