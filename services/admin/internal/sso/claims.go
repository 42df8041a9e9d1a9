package sso

import (
	"slices"
	"strings"

	"hangar.example/hangar.git/services/admin/internal/iam"
	"hangar.example/hangar.git/services/internal/openid"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/policy"
)

// maxFolders bounds the folders that a person gets by changing names, and so the size of their policy.
const maxFolders = 8

// describe keeps the parts of a token that matter for access. A claim with the name of another person
// counts as absent.
func (s *Service) describe(v *control.View, user *openid.Identity) catalog.Person {
	id := user.KeyID()
	name := user.Name()
	p := catalog.Person{Issuer: user.Issuer, Subject: user.Subject, Name: name, Issued: user.Issued.UTC()}

	contested := func(name string) bool { return iam.IsContested(v, name, id) }
	for _, claimed := range user.Names() {
		if contested(claimed) {
			p.Contested = append(p.Contested, claimed)
		}
	}
	if contested(name) {
		p.Name = iam.DistinctName(name, id)
	}
	user = user.WithoutNames(contested)

	groups := user.Values(s.GroupsClaim)
	p.Groups = slices.Compact(slices.Sorted(slices.Values(groups)))
	p.Folders = folders(v, id, name)
	for _, g := range s.AdminGroups() {
		if slices.Contains(groups, g.Group) {
			p.AdminGroups = append(p.AdminGroups, g.Group)
		}
	}
	for _, k := range user.Keys(v, s.IAM.Now()) {
		p.Keys = append(p.Keys, k.ID)
	}

	s.addPolicies(v, user, &p)
	return p
}

// addPolicies sets the policies that the token names, and the claims that the person's policies use.
func (s *Service) addPolicies(v *control.View, user *openid.Identity, p *catalog.Person) {
	policies := s.IAM.NamedPolicies()
	withheld := s.withheld(v, user)
	for _, name := range user.PolicyNames() {
		if policies[name] != nil && !slices.Contains(withheld, name) {
			p.Policies = append(p.Policies, name)
		}
	}

	attached := slices.Clone(p.Policies)
	for _, g := range iam.ProviderGroups(v, p.Groups) {
		attached = append(attached, g.Policies...)
	}
	claims := append([]string{"sub"}, catalog.NameClaims...)
	for _, name := range attached {
		if named := policies[name]; named != nil {
			claims = append(claims, policy.ClaimNames(named.Text)...)
		}
	}

	p.Claims = map[string][]string{}
	for _, claim := range claims {
		if values := user.Values(claim); len(values) > 0 {
			p.Claims[claim] = slices.Sorted(slices.Values(values))
		}
	}
}

// folders returns the folders of a person who signs in with the given name. Earlier folders stay, so
// that a rename at the provider hides no files.
func folders(v *control.View, id, name string) (all []string) {
	if former := v.Key(id).Person(); former != nil {
		all = append(all, former.Folders...)
	}

	// A folder name must act neither as a pattern nor as a path into the folder of another person.
	plain := strings.Trim(name, ".") != "" && !strings.ContainsAny(name, "*?${}/")
	if plain && len(all) < maxFolders && !slices.Contains(all, name) && !iam.IsContested(v, name, id) {
		all = append(all, name)
	}
	return all
}
