package iam

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Policies give folders by user name or email address, which people can change and providers reuse.
// A name therefore belongs to the first person who signed in with it, and grants nothing to others.

// maxNames bounds the records that one person can create by changing names at the provider.
const maxNames = 100

// NameOwners returns the key ids of the owners of a name. A name without a record, as in a backup
// of release 1.2, belongs to the people who use it, or else to the person with that subject, because
// policies also name folders by ${jwt:sub}.
func NameOwners(v *control.View, name string) []string {
	if n := v.PersonName(name); n != nil {
		return n.Owners
	}
	if users := v.PeopleUsingName(name); len(users) > 0 {
		return users
	}
	ids := v.PeopleWithSubject(name)
	return ids[:min(len(ids), 1)]
}

// IsContested reports whether a name belongs to another person than the one with the given key id.
func IsContested(v *control.View, name, id string) bool {
	owners := NameOwners(v, name)
	return len(owners) > 0 && !slices.Contains(owners, id)
}

// DistinctName is the display name of a person whose name belongs to somebody else.
func DistinctName(name, id string) string { return fmt.Sprintf("%s (%s)", name, id[len(id)-6:]) }

// ReserveNames gives a person each name that has no owner, and returns a view with the
// outcome. Of concurrent sign-ins with one name, the first write wins. v must be fresh.
func (m *Manager) ReserveNames(ctx context.Context, v *control.View, id string, names []string) (*control.View, error) {
	// A restored backup may have people whose names have no record, and would be free after a rename.
	unrecorded := func(name string) bool { return v.PersonName(name) == nil && len(v.PeopleUsingName(name)) > 0 }
	if slices.ContainsFunc(slices.Concat(names, v.Key(id).Person().NamesInUse()), unrecorded) {
		if err := m.RecordExistingNames(ctx, v); err != nil {
			return nil, err
		}
	}

	free := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return len(NameOwners(v, name)) > 0 })
	if len(free) == 0 {
		return v, nil
	}
	if len(v.NamesOf(id))+len(free) > maxNames {
		return nil, fault.New(fault.Denied, "An account can have at most %d names. Use an earlier one, or ask the operator to release some.", maxNames)
	}

	for _, name := range free {
		_, err := m.Store.UpdatePersonName(ctx, name, func(n *catalog.PersonName) error {
			if len(n.Owners) > 0 {
				return catalog.ErrUnchanged
			}
			*n = catalog.PersonName{Name: name, Owners: []string{id}}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return m.Store.Sync(ctx, m.Mirror)
}

// RecordExistingNames creates the missing records of names in use. Nothing tells which of several users
// had a name first, so all of them keep it until the operator reassigns it.
func (m *Manager) RecordExistingNames(ctx context.Context, v *control.View) error {
	var names []string
	for _, k := range v.People() {
		for _, name := range k.Person().NamesInUse() {
			names = append(names, strings.ToLower(name))
		}
	}

	for _, name := range sortedSet(names) {
		if v.PersonName(name) != nil {
			continue
		}
		_, err := m.Store.UpdatePersonName(ctx, name, func(n *catalog.PersonName) error {
			if n.Name != "" {
				return catalog.ErrUnchanged
			}
			*n = catalog.PersonName{Name: name, Owners: v.PeopleUsingName(name)}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// ReassignName makes the person with the given key id the only owner of a name. An empty id releases
// the name. Former owners lose it at once, and the new owner can use it from the next sign-in.
func (m *Manager) ReassignName(ctx context.Context, name, id string) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	users := v.PeopleUsingName(name)
	if v.PersonName(name) == nil && len(NameOwners(v, name)) == 0 {
		return fault.New(fault.Invalid, "nobody has signed in with the name %.200q", name)
	}
	owners := []string{}
	if id != "" {
		if v.Key(id).Person() == nil {
			return catalog.NoSuchKey(id)
		}
		owners = append(owners, id)
	}

	rev, err := m.Store.UpdatePersonName(ctx, name, func(n *catalog.PersonName) error {
		*n = catalog.PersonName{Name: name, Owners: owners}
		return nil
	})
	if err != nil {
		return err
	}
	return m.recomputeWithPeople(ctx, users, rev)
}

// dropLostNames removes the names that were reassigned from the record of a person. Any role may come
// from a claim with such a name, so the person then has none until the next sign-in.
func (r *resolver) dropLostNames(k *catalog.Key) {
	isLost := func(name string) bool {
		n := r.view.PersonName(name)
		return n != nil && !slices.Contains(n.Owners, k.ID)
	}
	if k.Person() == nil || !slices.ContainsFunc(k.Person().NamesInUse(), isLost) {
		return
	}

	p := *k.Person()
	p.Folders = slices.DeleteFunc(slices.Clone(p.Folders), isLost)
	if slices.ContainsFunc(p.NamesInUse(), isLost) {
		p = catalog.Person{Issuer: p.Issuer, Subject: p.Subject, Name: p.Name, Issued: p.Issued, Folders: p.Folders, Withdrawn: p.Withdrawn}
	}
	if isLost(p.Name) {
		p.Name = DistinctName(p.Name, k.ID)
	}
	replacePerson(k, *k.Person(), p)
}
