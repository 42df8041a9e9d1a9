// Package sso gives OpenID Connect users their access. It adds no model of users: a person is an
// access key with attached policies, and may also act as other access keys or as admin tokens.
package sso

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Service signs people in. It is safe for concurrent use.
type Service struct {
	openid.Flow
	IAM *iam.Manager

	withdrawals atomic.Pointer[withdrawalCache]
}

// Role is an access key or an admin token that a person may act as.
type Role struct {
	Kind console.Kind `json:"kind"`
	ID   string       `json:"id"`
	Name string       `json:"name"`
}

// Enroll stores the access that the claims of a user grant, and returns the user's record. Nothing
// is stored for a user without access. Errors: Denied, with a message for the user.
func (s *Service) Enroll(ctx context.Context, user *openid.Identity) (*catalog.Key, error) {
	if user.Subject == "" {
		return nil, fault.New(fault.Denied, "The token has no subject (sub).")
	}
	v, err := s.IAM.Store.Sync(ctx, s.IAM.Mirror)
	if err != nil {
		return nil, err
	}
	if s.HasUnboundTokens(v) { // the migration may not have seen a new token yet
		if err := s.BindTokens(ctx); err != nil {
			return nil, err
		}
		v = s.IAM.View()
	}

	// An unknown value must neither revoke access nor skip a policy that denies it.
	for _, claim := range s.claimsInUse(v) {
		if user.Omits(claim) {
			return nil, fault.New(fault.Denied, "The identity provider left the claim %q out of the token of %s, as Entra ID does for more than 200 groups. "+
				"Ask its operator to send only the groups that are assigned to the application. Existing keys and links are not affected.", claim, user.Name())
		}
	}

	id := user.KeyID()
	if p := s.describe(v, user); len(s.roles(v, id, &p)) == 0 {
		return nil, s.explainRefusal(v, user, &p)
	}
	if record := v.Key(id); record == nil || !record.Expired(s.IAM.Now()) { // a disabled person reserves nothing
		v, err = s.IAM.ReserveNames(ctx, v, id, user.Names())
		if err != nil {
			return nil, err
		}
	}
	return s.IAM.SetPerson(ctx, v, id, s.describe(v, user))
}

// claimsInUse returns the claims that can grant access.
func (s *Service) claimsInUse(v *control.View) (claims []string) {
	if len(s.Admins) > 0 || v.HasProviderGroups() {
		claims = append(claims, s.GroupsClaim)
	}
	if claim := s.Provider.Options.PolicyClaim; claim != "" {
		claims = append(claims, claim)
	}
	if s.Provider.GrantsKeys() {
		claims = append(claims, s.Provider.KeyClaim)
	}
	return claims
}

// explainRefusal returns the error for a user whose claims, which p describes, grant nothing.
func (s *Service) explainRefusal(v *control.View, user *openid.Identity, p *catalog.Person) error {
	var reasons []string
	if len(p.Contested) > 0 {
		reasons = append(reasons, fmt.Sprintf("The name %.200q belongs to another account.", p.Contested[0]))
	}
	if len(p.AdminGroups) > 0 {
		reasons = append(reasons, unusableToken(p.AdminGroups[0])+".")
	} else {
		reasons = append(reasons, user.ExplainClaim(s.GroupsClaim, "HANGAR_OIDC_GROUPS_CLAIM", "group of administrators or group with access"))
	}
	if withheld := s.withheld(v, user); len(withheld) > 0 {
		reasons = append(reasons, fmt.Sprintf("The claim %q names built-in policies that the operator has not granted in HANGAR_OIDC_BUILTIN_POLICIES: %s. They would apply to the whole store.",
			s.Provider.Options.PolicyClaim, strings.Join(withheld, ", ")))
	} else {
		reasons = append(reasons, user.ExplainNoAccess())
	}
	return fault.New(fault.Denied, "%s has no access to this store. Ask its operator for access, and pass on these details: %s", user.Name(), strings.Join(reasons, " "))
}

// SignIn is Enroll for the console, whose tokens are new. If their claims grant nothing, the person
// also loses the roles from earlier sign-ins and, unless a claim is absent, all credentials.
func (s *Service) SignIn(ctx context.Context, user *openid.Identity) (*catalog.Key, error) {
	record, refusal := s.Enroll(ctx, user)
	v := s.IAM.View()
	id := user.KeyID()
	if !fault.Is(refusal, fault.Denied) || v.Key(id) == nil {
		return record, refusal
	}

	p := s.describe(v, user)
	claims := s.claimsInUse(v)
	if len(s.roles(v, id, &p)) > 0 || slices.ContainsFunc(claims, user.Omits) {
		return nil, refusal
	}
	hadKeys := false
	if former := v.Key(id).Person(); former != nil { // a refused sign-in has reserved no new name
		p.Name = former.Name
		p.Folders = former.Folders
		p.Claims = former.Claims
		p.Withdrawn = former.Withdrawn
		hadKeys = len(former.Keys) > 0
	}
	record, err := s.IAM.SetPerson(ctx, v, id, p)
	if err != nil {
		return nil, err
	}

	// Providers omit an empty list, but also a claim that is misconfigured. Credentials that now have no
	// permissions therefore stay, and work again with the claim.
	absent := slices.ContainsFunc(claims, func(claim string) bool { return !user.Has(claim) })
	powerless := !hadKeys && record.Policy == nil && !record.AllowCreateBucket && len(v.Known(record)) == 0
	if absent && powerless {
		return nil, refusal
	}
	if err := s.IAM.EndCredentials(ctx, id); err != nil {
		return nil, err
	}
	return nil, refusal
}

// Roles returns the current roles of the person with the given record, the default role first. s may
// be nil.
func (s *Service) Roles(v *control.View, recordID string) []Role {
	record := v.Key(recordID)
	if s == nil || record.Person() == nil || record.Expired(s.IAM.Now()) {
		return nil
	}
	return s.roles(v, recordID, record.Person())
}

func (s *Service) roles(v *control.View, recordID string, p *catalog.Person) (roles []Role) {
	for _, g := range s.AdminGroups() {
		if !slices.Contains(p.AdminGroups, g.Group) {
			continue
		}
		if t := s.findToken(v, g.Token); t != nil && !slices.ContainsFunc(roles, func(r Role) bool { return r.ID == t.ID }) {
			roles = append(roles, Role{console.ByToken, t.ID, cmp.Or(t.Name, t.ID)})
		}
	}

	for _, id := range p.Keys {
		if k, _ := v.UsableKey(id, s.IAM.Now()); k != nil && s.Provider.CanSelect(k) {
			roles = append(roles, Role{console.ByKey, k.ID, cmp.Or(k.Name, k.ID)})
		}
	}
	if hasOwnAccess(v, p) {
		roles = append(roles, Role{console.ByKey, recordID, p.Name})
	}
	return roles
}

// hasOwnAccess reports whether the claims give policies to the person's own record.
func hasOwnAccess(v *control.View, p *catalog.Person) bool {
	return len(p.Policies) > 0 || len(iam.ProviderGroups(v, p.Groups)) > 0
}

// AdminReasons says why the person with the given record is an administrator, if so. s may be nil.
func (s *Service) AdminReasons(v *control.View, record *catalog.Key) (reasons []string) {
	if record.Administrates() {
		reasons = append(reasons, "the policy "+iam.ConsoleAdmin+" is attached")
	}
	if s == nil {
		return reasons
	}

	for _, g := range s.AdminGroups() {
		if !slices.Contains(record.Person().AdminGroups, g.Group) {
			continue
		}
		if t := s.findToken(v, g.Token); t != nil {
			reasons = append(reasons, fmt.Sprintf("the group %q has the scope of the admin token %q", g.Group, cmp.Or(t.Name, t.ID)))
		}
	}
	return reasons
}

// Warnings reports the known mistakes in the setup.
func (s *Service) Warnings() []string {
	warnings := s.Provider.Warnings()
	for _, g := range s.AdminGroups() {
		if s.findToken(s.IAM.View(), g.Token) == nil {
			warnings = append(warnings, unusableToken(g.Group))
		}
	}
	return warnings
}
