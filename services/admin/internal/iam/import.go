package iam

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// The kinds of item in an import of MinIO users.
const (
	itemPolicy  = "policy"
	itemGroup   = "group"
	itemUser    = "user"
	itemAccount = "service account"
)

// importItem identifies an item of an import.
type importItem struct{ kind, name string }

// userImport is the state of one call of ImportUsers.
type userImport struct {
	*Manager
	root string
	out  adminv2.UsersImported
	// present marks the items that exist in this cluster with the same content as in MinIO. An
	// imported item may refer only to marked items.
	present map[importItem]bool
	// abort is the first error that affects the whole import rather than one item.
	abort error
}

// ImportUsers creates the policies, groups, users and service accounts of a MinIO server.
// ImportUsers changes no existing item, so it is idempotent. An item is not imported if it refers
// to an item that failed to import or has different content in this cluster. The reason is that a
// user who lacks a denying policy could get more permissions than in MinIO.
func (m *Manager) ImportUsers(ctx context.Context, in adminv2.UserImport) (adminv2.UsersImported, error) {
	run := &userImport{Manager: m.creating(), root: in.RootUser, present: map[importItem]bool{}}
	for name := range builtin {
		if _, redefined := in.Policies[name]; !redefined {
			run.present[importItem{itemPolicy, name}] = m.Mirror.View().Policy(name) == nil
		}
	}

	for _, name := range slices.Sorted(maps.Keys(in.Policies)) {
		run.add(ctx, itemPolicy, name, func(v *control.View) (bool, error) { return run.importPolicy(ctx, v, name, in.Policies[name]) })
	}
	for _, g := range in.Groups {
		run.add(ctx, itemGroup, g.Name, func(v *control.View) (bool, error) { return run.importGroup(ctx, v, g) })
	}

	for _, u := range in.Users {
		run.add(ctx, itemUser, u.AccessKeyID, func(v *control.View) (bool, error) { return run.importUser(ctx, v, u) })
	}
	for _, a := range in.ServiceAccounts {
		run.add(ctx, itemAccount, a.AccessKeyID, func(v *control.View) (bool, error) { return run.importAccount(ctx, v, a) })
	}
	return run.out, run.abort
}

// add imports one item and records the result.
func (m *userImport) add(ctx context.Context, kind, name string, create func(*control.View) (created bool, err error)) {
	if m.abort != nil {
		return
	}

	created := false
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err == nil {
		created, err = create(v)
	}

	m.present[importItem{kind, name}] = err == nil
	switch {
	case created && err == nil:
		m.out.Created++
	case err == nil:
		m.out.Existing++
	case slices.Contains([]fault.Kind{fault.Invalid, fault.Conflict, fault.NotFound, fault.AlreadyExists}, fault.KindOf(err)):
		m.out.Failures = append(m.out.Failures, fmt.Sprintf("%s %s: %s", kind, name, control.Reason(err)))
	default:
		m.abort = err
	}
}

func (m *userImport) warn(kind, name, text string) {
	m.out.Warnings = append(m.out.Warnings, fmt.Sprintf("%s %s: %s", kind, name, text))
}

// needs returns an error unless all named items are present.
func (m *userImport) needs(kind string, names ...string) error {
	for _, name := range names {
		if !m.present[importItem{kind, name}] {
			return fault.New(fault.NotFound, "its %s %s was not imported", kind, name)
		}
	}
	return nil
}

func parsePolicy(text json.RawMessage) (*policy.Document, error) {
	d, err := policy.OfMinIO(text)
	if _, malformed := errors.AsType[*policy.Error](err); malformed {
		return nil, fault.New(fault.Invalid, "%s", err)
	}
	return d, err
}

func (m *userImport) importPolicy(ctx context.Context, v *control.View, name string, text json.RawMessage) (bool, error) {
	if have := namedPolicy(v, name); have != nil {
		if policy.Canonical(have.Text) == policy.Canonical(text) {
			return false, nil
		}
		// MinIO lets operators redefine a built-in policy.
		if users, groups := Entities(v, name); v.Policy(name) != nil || len(users)+len(groups) > 0 {
			return false, fault.New(fault.Conflict, "a different policy has this name")
		}
	}
	if _, err := parsePolicy(text); err != nil {
		return false, err
	}
	return true, m.SetPolicy(ctx, name, text)
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func (m *userImport) importGroup(ctx context.Context, v *control.View, in adminv2.ImportedGroup) (bool, error) {
	if err := m.needs(itemPolicy, in.Policies...); err != nil {
		return false, err
	}
	if have := v.Group(in.Name); have != nil {
		if have.Disabled != in.Disabled || !slices.Equal(sortedSet(have.Policies), sortedSet(in.Policies)) {
			return false, fault.New(fault.Conflict, "a group of this name has other policies or another status")
		}
		return false, nil
	}

	err := m.UpdateGroup(ctx, in.Name, true, func(g *catalog.Group) error {
		g.Policies = sortedSet(in.Policies)
		g.Disabled = in.Disabled
		return nil
	})
	return true, err
}

var errOtherKey = fault.New(fault.Conflict, "a different access key has this id")

// unfinishedUser is the name of an imported access key until the key has all its groups and
// policies. An unfinished key is disabled, and the next import completes it.
const unfinishedUser = "import not finished"

func (m *userImport) importUser(ctx context.Context, v *control.View, in adminv2.ImportedUser) (bool, error) {
	have := v.Key(in.AccessKeyID)
	switch {
	case have == nil:
	case have.Secret != in.SecretAccessKey || CheckUser(have) != nil:
		return false, errOtherKey
	case have.Name != unfinishedUser:
		if have.Account == nil || have.Disabled() != in.Disabled || !slices.Equal(have.Account.Policies, sortedSet(in.Policies)) ||
			!slices.Equal(sortedSet(v.GroupsOf(have.ID)), sortedSet(in.Groups)) {
			m.warn(itemUser, have.ID, "exists with other policies, groups or status, and keeps them")
		}
		return false, nil
	}

	if err := cmp.Or(m.needs(itemPolicy, in.Policies...), m.needs(itemGroup, in.Groups...)); err != nil {
		return false, err
	}

	if have == nil {
		k := catalog.Key{ID: in.AccessKeyID, Secret: in.SecretAccessKey, Name: unfinishedUser, Created: m.Now().UTC()}
		k.Disable(true, m.Now())
		if _, _, err := m.CreateKey(ctx, v, k); err != nil {
			return false, err
		}
	}
	return true, m.finishUser(ctx, in)
}

func (m *userImport) finishUser(ctx context.Context, in adminv2.ImportedUser) error {
	for _, name := range in.Groups {
		_, err := m.Store.UpdateGroup(ctx, name, false, func(g *catalog.Group) error {
			g.Members = sortedSet(append(g.Members, in.AccessKeyID))
			return nil
		})
		if err != nil {
			return err
		}
	}

	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	r := newResolver(v)
	_, rev, err := m.Store.UpdateKey(ctx, in.AccessKeyID, func(k *catalog.Key) error {
		k.Name = ""
		k.Disable(in.Disabled, m.Now())
		k.ChangeAccount(func(a *catalog.Account) { a.Policies = sortedSet(in.Policies) })
		return r.applyTo(k)
	})
	if err == nil {
		err = m.recompute(ctx, []string{in.AccessKeyID}, rev)
	}
	return err
}

func (m *userImport) importAccount(ctx context.Context, v *control.View, in adminv2.ImportedServiceAccount) (bool, error) {
	if have := v.Key(in.AccessKeyID); have != nil {
		if have.Secret != in.SecretAccessKey {
			return false, errOtherKey
		}
		if have.Disabled() != in.Disabled {
			m.warn(itemAccount, in.AccessKeyID, "exists with another status, and keeps it")
		}
		return false, nil
	}

	var limit *policy.Document
	var err error
	if in.Policy != nil {
		if limit, err = parsePolicy(in.Policy); err != nil {
			return false, err
		}
	}

	if in.Parent == m.root {
		owners := v.Owners()
		if len(owners) == 0 {
			return true, m.accountAsUser(ctx, in)
		}
		if same := v.Key(m.root); same == nil || !same.IsOwner() { // a disabled root user is one of two owners
			in.Parent = owners[0]
		}
	} else if !m.present[importItem{itemUser, in.Parent}] {
		return false, fault.New(fault.NotFound, "its user %s was not imported. If that is MinIO's root user, set MINIO_ROOT_USER", in.Parent)
	}

	if v.NewKeyName(in.AccessKeyID, in.Name) != nil { // MinIO allows the id of another key as a name
		in.Name = ""
	}
	_, err = m.CreateServiceAccount(ctx, in.Parent, in.AccessKeyID, ServiceAccount{
		Secret: &in.SecretAccessKey, Name: &in.Name, Description: &in.Description, Disabled: &in.Disabled, Expiration: in.Expiration, Limit: &limit,
	})
	return true, err
}

// accountAsUser imports a service account of MinIO's root user as an ordinary user, for a cluster
// that has no root user. MinIO's root user may access all buckets, so the account's own policy is
// its effective policy.
func (m *userImport) accountAsUser(ctx context.Context, in adminv2.ImportedServiceAccount) error {
	name, text := "readwrite", builtin["readwrite"].Text
	if in.Policy != nil {
		name, text = "service-account-"+in.AccessKeyID, in.Policy
	}
	if _, err := m.importPolicy(ctx, m.Mirror.View(), name, text); err != nil {
		return err
	}

	k := catalog.Key{ID: in.AccessKeyID, Secret: in.SecretAccessKey, Created: m.Now().UTC(), Account: &catalog.Account{Policies: []string{name}}}
	k.SetExpiration(in.Expiration, m.Now())
	k.Disable(in.Disabled, m.Now())
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	r := newResolver(v)
	if err := r.applyTo(&k); err != nil {
		return err
	}

	_, rev, err := m.CreateKey(ctx, v, k)
	if err = m.done(ctx, rev, err); err != nil {
		return err
	}
	m.warn(itemAccount, k.ID, "belonged to MinIO's root user, and is now a user with the policy "+name)
	return nil
}
