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

// SignIn is Enroll for the console, whose tokens are new and have all claims. If they grant nothing,
// the person also loses the roles and credentials from earlier sign-ins.
func (s *Service) SignIn(ctx context.Context, user *openid.Identity) (*catalog.Key, error) {
	record, refusal := s.Enroll(ctx, user)
	v := s.IAM.View()
	id := user.KeyID()
	if !fault.Is(refusal, fault.Denied) || v.Key(id) == nil {
		return record, refusal
	}

	p := s.describe(v, user)
	if len(s.roles(v, id, &p)) > 0 {
		return nil, refusal
	}
	if former := v.Key(id).Person(); former != nil { // a refused sign-in has reserved no new name
		p.Name = former.Name
		p.Folders = former.Folders
		p.Claims = former.Claims
		p.Withdrawn = former.Withdrawn
	}
	if _, err := s.IAM.SetPerson(ctx, v, id, p); err != nil {
		return nil, err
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
		if k, _ := v.UsableKey(id, s.IAM.Now()); k != nil && k.Parent == "" {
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
