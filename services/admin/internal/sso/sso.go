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
	"hangar.example/hangar.git/shared/domain/policy"
)

// Service signs people in. It is safe for concurrent use.
type Service struct {
	openid.Flow
	IAM *iam.Manager

	holders atomic.Pointer[holderCache]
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

	p := s.describe(v, user)
	if len(s.roles(v, user.KeyID(), &p)) > 0 {
		return s.IAM.SetPerson(ctx, v, user.KeyID(), p)
	}

	reason := user.ExplainNoAccess()
	if withheld := s.withheld(v, user); len(withheld) > 0 {
		reason = fmt.Sprintf("The claim %q names built-in policies that the operator has not granted in HANGAR_OIDC_BUILTIN_POLICIES: %s. They would apply to the whole store.",
			s.Provider.Options.PolicyClaim, strings.Join(withheld, ", "))
	}
	if len(p.AdminGroups) > 0 {
		reason = unusableToken(p.AdminGroups[0]) + "."
	} else if len(s.Admins) > 0 {
		reason += " " + user.ExplainClaim(s.GroupsClaim, "HANGAR_OIDC_GROUPS_CLAIM", "group of administrators")
	}
	return nil, fault.New(fault.Denied, "%s has no access to this store. Ask its operator for access, and pass on these details: %s", p.Name, reason)
}

// SignIn is Enroll for the console, whose tokens are new and have all claims. If they grant nothing,
// the person also loses the roles from earlier sign-ins.
func (s *Service) SignIn(ctx context.Context, user *openid.Identity) (*catalog.Key, error) {
	record, err := s.Enroll(ctx, user)
	v := s.IAM.View()
	if fault.Is(err, fault.Denied) && v.Key(user.KeyID()) != nil {
		if _, err := s.IAM.SetPerson(ctx, v, user.KeyID(), s.describe(v, user)); err != nil {
			return nil, err
		}
	}
	return record, err
}

// describe keeps the parts of a token that matter for access.
func (s *Service) describe(v *control.View, user *openid.Identity) catalog.Person {
	p := catalog.Person{Issuer: user.Issuer, Subject: user.Subject, Name: user.Name(), Issued: user.Issued.UTC(), Claims: map[string][]string{}}
	for _, k := range user.Keys(v.Keys(), s.IAM.Now()) {
		p.Keys = append(p.Keys, k.ID)
	}
	for _, g := range s.AdminGroups() {
		if slices.Contains(user.Values(s.GroupsClaim), g.Group) {
			p.AdminGroups = append(p.AdminGroups, g.Group)
		}
	}

	claims := []string{"sub", "preferred_username", "email"}
	policies := s.IAM.NamedPolicies()
	withheld := s.withheld(v, user)
	for _, name := range user.PolicyNames() {
		if named := policies[name]; named != nil && !slices.Contains(withheld, name) {
			p.Policies = append(p.Policies, name)
			claims = append(claims, policy.ClaimNames(named.Text)...)
		}
	}
	for _, claim := range claims {
		if values := user.Values(claim); len(values) > 0 {
			p.Claims[claim] = slices.Sorted(slices.Values(values))
		}
	}
	return p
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
		if k, _ := v.UsableKey(id, s.IAM.Now()); k != nil && k.Parent == "" {
			roles = append(roles, Role{console.ByKey, k.ID, cmp.Or(k.Name, k.ID)})
		}
	}
	if len(p.Policies) > 0 {
		roles = append(roles, Role{console.ByKey, recordID, p.Name})
	}
	return roles
}

// findToken returns the only unexpired admin token with the given id or name, or nil.
func (s *Service) findToken(v *control.View, name string) (found *catalog.Token) {
	for _, t := range v.Tokens() {
		if t.ID != name && t.Name != name || t.Expired(s.IAM.Now()) {
			continue
		}
		if found != nil {
			return nil
		}
		found = t
	}
	return found
}

// unusableToken omits the configured name of the token, which may be its secret by mistake.
func unusableToken(group string) string {
	return fmt.Sprintf("HANGAR_OIDC_ADMINS gives the group %q an admin token that is missing, expired or ambiguous: use a name or id from hangar admin-token list", group)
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
