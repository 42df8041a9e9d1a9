package sso

import (
	"context"
	"fmt"
	"maps"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
)

// Names of admin tokens are not unique. A name in HANGAR_OIDC_ADMINS is therefore bound to the first
// token that has it, and stays bound after that token is gone: a later token of that name neither
// locks the administrators out nor becomes their role.

// findToken returns the unexpired admin token that an id or name in HANGAR_OIDC_ADMINS stands for, or nil.
func (s *Service) findToken(v *control.View, name string) (found *catalog.Token) {
	bound := v.PeopleSettings().AdminTokens[name]
	for _, t := range v.Tokens() {
		switch {
		case t.Expired(s.IAM.Now()):
		case t.ID == name:
			return t
		case t.Name != name, bound != "" && t.ID != bound:
		case found == nil || t.Created.Before(found.Created):
			found = t
		}
	}
	return found
}

// unboundTokens maps each name that is not yet bound to the id of its token.
func (s *Service) unboundTokens(v *control.View) map[string]string {
	ids := map[string]string{}
	for _, g := range s.AdminGroups() {
		if v.PeopleSettings().AdminTokens[g.Token] != "" {
			continue
		}
		if t := s.findToken(v, g.Token); t != nil && t.ID != g.Token {
			ids[g.Token] = t.ID
		}
	}
	return ids
}

// HasUnboundTokens reports whether BindTokens has a name to bind. s may be nil.
func (s *Service) HasUnboundTokens(v *control.View) bool {
	return s != nil && len(s.unboundTokens(v)) > 0
}

// BindTokens records the admin tokens that the names in HANGAR_OIDC_ADMINS stand for.
func (s *Service) BindTokens(ctx context.Context) error {
	v, err := s.IAM.Store.Sync(ctx, s.IAM.Mirror)
	if err != nil {
		return err
	}
	ids := s.unboundTokens(v)
	if len(ids) == 0 {
		return nil
	}

	rev, err := s.IAM.Store.UpdatePeopleSettings(ctx, func(settings *catalog.PeopleSettings) {
		maps.Copy(ids, settings.AdminTokens) // a concurrent binding wins
		settings.AdminTokens = ids
	})
	if err != nil {
		return err
	}
	return s.IAM.Mirror.WaitRevision(ctx, rev)
}

// unusableToken omits the configured name of the token, which may be its secret by mistake.
func unusableToken(group string) string {
	return fmt.Sprintf("HANGAR_OIDC_ADMINS gives the group %q an admin token that is missing or expired, and a later token with its name does not replace it: "+
		"use an id from hangar admin-token list", group)
}
