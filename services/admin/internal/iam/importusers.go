package iam

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// This file has the items of an import that are access keys: users and service accounts.

var errOtherKey = fault.New(fault.Conflict, "a different access key has this id")

// unfinishedUser is the name of an imported access key until the key has all its groups and
// policies. An unfinished key is disabled, and the next import completes it.
const unfinishedUser = "import not finished"

// checkSameKey refuses an existing key that neither its secret nor an earlier import ties to the item.
func (m *userImport) checkSameKey(v *control.View, item importItem, have *catalog.Key, secret string) error {
	if have != nil && (have.IsOwner() || have.Secret != secret && m.agreement(v, item).Digest == "") {
		return errOtherKey
	}
	return nil
}

func attachedPolicies(k *catalog.Key) []string {
	if k == nil || k.Account == nil {
		return nil
	}
	return sortedSet(k.Account.Policies)
}

func userDigest(v *control.View, k *catalog.Key) string {
	if k == nil {
		return ""
	}
	return digestOf(k.Disabled(), attachedPolicies(k), sortedSet(v.GroupsOf(k.ID)))
}

func (m *userImport) compareUser(ctx context.Context, v *control.View, in adminv2.ImportedUser) (c comparison, _ error) {
	have := v.Key(in.AccessKeyID)
	if have != nil && CheckUser(have) != nil || m.checkSameKey(v, importItem{adminv2.ItemUser, in.AccessKeyID}, have, in.SecretAccessKey) != nil {
		return c, errOtherKey
	}

	c.secret = in.SecretAccessKey
	c.want = digestOf(in.Disabled, sortedSet(in.Policies), sortedSet(in.Groups))
	var groups []string
	if have != nil && have.Name != unfinishedUser {
		c.have, groups = userDigest(v, have), v.GroupsOf(have.ID)
	}

	c.apply = func() error {
		err := cmp.Or(m.needs(adminv2.ItemPolicy, in.Policies, attachedPolicies(have)), m.needs(adminv2.ItemGroup, in.Groups, groups))
		if err != nil && c.have != "" && in.Disabled { // the revocation does not depend on the rest
			return cmp.Or(m.UpdateUser(ctx, in.AccessKeyID, "", true), err)
		}
		if err == nil && have == nil {
			k := catalog.Key{ID: in.AccessKeyID, Secret: in.SecretAccessKey, Name: unfinishedUser, Created: m.Now().UTC()}
			k.Disable(true, m.Now())
			_, _, err = m.CreateKey(ctx, v, k)
		}
		if err != nil {
			return err
		}
		return m.writer(c.have).replaceUser(ctx, in, groups)
	}
	return c, nil
}

// replaceUser gives an existing key the secret, status, policies and groups of an imported user. The
// key's policy changes in one write, after the groups.
func (m *Manager) replaceUser(ctx context.Context, in adminv2.ImportedUser, formerGroups []string) error {
	for _, name := range sortedSet(slices.Concat(in.Groups, formerGroups)) {
		member := slices.Contains(in.Groups, name)
		if member && slices.Contains(formerGroups, name) {
			continue
		}
		_, err := m.Store.UpdateGroup(ctx, name, false, func(g *catalog.Group) error {
			g.Members = slices.DeleteFunc(slices.Clone(g.Members), func(id string) bool { return id == in.AccessKeyID })
			if member {
				g.Members = sortedSet(append(g.Members, in.AccessKeyID))
			}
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
		if k.Name == unfinishedUser {
			k.Name = ""
		}
		ServiceAccount{Secret: &in.SecretAccessKey, Disabled: &in.Disabled}.apply(k, m.Now())
		k.ChangeAccount(func(a *catalog.Account) { a.Policies = sortedSet(in.Policies) })
		return r.applyTo(k)
	})
	if err == nil {
		err = m.recompute(ctx, []string{in.AccessKeyID}, rev)
	}
	return err
}

// accountState holds the settings of a service account that an import keeps in sync, besides its secret.
type accountState struct {
	parent   string
	disabled bool
	expires  *time.Time
	// limit is the account's own policy, and policies are attached to an account that became a user.
	limit            string
	policies, groups []string
}

func (s accountState) digest() string {
	var expires int64
	if s.expires != nil {
		expires = s.expires.Unix()
	}
	return digestOf(s.parent, s.disabled, expires, s.limit, s.policies, s.groups)
}

// ownPolicyName names the policy of a service account that became a user.
func ownPolicyName(id string) string { return "service-account-" + id }

func (m *userImport) accountDigest(v *control.View, k *catalog.Key) string {
	if k == nil {
		return ""
	}
	s := accountState{parent: k.Parent, disabled: k.Disabled(), expires: k.Expires(m.Now())}
	if k.Parent == "" {
		s.limit, s.policies, s.groups = policyDigest(v.Policy(ownPolicyName(k.ID))), attachedPolicies(k), sortedSet(v.GroupsOf(k.ID))
	} else if k.Policy != nil {
		s.limit = k.Policy.String()
	}
	return s.digest()
}

// parentHere returns the key as which a service account acts in this cluster. The result is empty for
// an account of MinIO's root user that becomes a user, because this cluster has no root user.
func (m *userImport) parentHere(v *control.View, in adminv2.ImportedServiceAccount) string {
	if in.Parent != m.in.RootUser {
		return in.Parent
	}
	have, owners := v.Key(in.AccessKeyID), v.Owners()
	switch {
	case have != nil && (have.Parent == "" || slices.Contains(owners, have.Parent)):
		return have.Parent
	case len(owners) == 0:
		return ""
	case slices.Contains(owners, in.Parent): // a disabled root user is one of two owners
		return in.Parent
	}
	return owners[0]
}

func (m *userImport) compareAccount(ctx context.Context, v *control.View, in adminv2.ImportedServiceAccount) (c comparison, err error) {
	have := v.Key(in.AccessKeyID)
	if err := m.checkSameKey(v, importItem{adminv2.ItemAccount, in.AccessKeyID}, have, in.SecretAccessKey); err != nil {
		return c, err
	}

	var limit *policy.Document
	if in.Policy != nil {
		if limit, err = parsePolicy(in.Policy); err != nil {
			return c, err
		}
	}

	want := accountState{parent: m.parentHere(v, in), disabled: in.Disabled, expires: in.Expiration}
	c.have, c.secret = m.accountDigest(v, have), in.SecretAccessKey
	c.apply = func() error { return m.replaceAccount(ctx, v, in, want.parent, limit) }
	switch {
	case want.parent == "":
		want.policies = []string{"readwrite"}
		if in.Policy != nil {
			want.limit, want.policies = policyDigest(&catalog.NamedPolicy{Text: in.Policy}), []string{ownPolicyName(in.AccessKeyID)}
		}
		c.apply = func() error { return m.accountAsUser(ctx, v, in, want.policies[0]) }
	case limit != nil:
		want.limit = limit.String()
	}
	c.want = want.digest()
	return c, nil
}

// replaceAccount creates or updates a service account.
func (m *userImport) replaceAccount(ctx context.Context, v *control.View, in adminv2.ImportedServiceAccount, parent string, limit *policy.Document) error {
	change := ServiceAccount{Secret: &in.SecretAccessKey, Disabled: &in.Disabled, Expiration: cmp.Or(in.Expiration, &time.Time{}), Limit: &limit}
	orphan := in.Parent != m.in.RootUser && !m.present[importItem{adminv2.ItemUser, in.Parent}]
	switch have := v.Key(in.AccessKeyID); {
	case have == nil:
	case have.Parent == parent:
		return m.UpdateServiceAccount(ctx, have.ID, change)
	case have.Parent == "":
		return errOtherKey
	case orphan && have.Secret == in.SecretAccessKey && !in.Disabled: // the same account, of a root user whose name this import lacks
	default: // MinIO has given the id to another user
		if _, err := m.Keys.DeleteKey(ctx, have.ID); err != nil {
			return err
		}
	}

	if orphan {
		return fault.New(fault.NotFound, "its user %s was not imported. If that is MinIO's root user, set MINIO_ROOT_USER", in.Parent)
	}
	if v.NewKeyName(in.AccessKeyID, in.Name) != nil { // MinIO allows the id of another key as a name
		in.Name = ""
	}
	change.Name, change.Description = &in.Name, &in.Description
	_, err := m.CreateServiceAccount(ctx, parent, in.AccessKeyID, change)
	return err
}

// accountAsUser imports a service account of MinIO's root user as an ordinary user with the named
// policy. MinIO's root user may access all buckets, so the account's own policy is its effective policy.
func (m *userImport) accountAsUser(ctx context.Context, v *control.View, in adminv2.ImportedServiceAccount, name string) error {
	have, text := v.Key(in.AccessKeyID), in.Policy
	if text == nil {
		text = builtin[name].Text
	}
	if c := m.comparePolicy(ctx, v, name, text); c.have != c.want {
		if in.Policy == nil || c.have != "" && have == nil {
			return fault.New(fault.Conflict, "a different policy has the name %s", name)
		}
		if err := c.apply(); err != nil {
			return err
		}
	}

	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	r := newResolver(v)
	change := func(k *catalog.Key) error {
		ServiceAccount{Secret: &in.SecretAccessKey, Disabled: &in.Disabled, Expiration: cmp.Or(in.Expiration, &time.Time{})}.apply(k, m.Now())
		k.ChangeAccount(func(a *catalog.Account) { a.Policies = []string{name} })
		return r.applyTo(k)
	}
	if have != nil {
		_, rev, err := m.Store.UpdateKey(ctx, have.ID, change)
		if err = m.done(ctx, rev, err); err != nil || in.Policy != nil {
			return err
		}
		return m.deleteOwnPolicy(ctx, have.ID)
	}

	k := catalog.Key{ID: in.AccessKeyID, Secret: in.SecretAccessKey, Created: m.Now().UTC()}
	if err := change(&k); err != nil {
		return err
	}
	_, rev, err := m.CreateKey(ctx, v, k)
	if err = m.creator.done(ctx, rev, err); err != nil {
		return err
	}
	m.out.Warnings = append(m.out.Warnings, fmt.Sprintf("%s %s: belonged to MinIO's root user, and is now a user with the policy %s", adminv2.ItemAccount, k.ID, name))
	return nil
}

// deleteOwnPolicy removes the policy that accountAsUser has made for a key, if there is one.
func (m *userImport) deleteOwnPolicy(ctx context.Context, id string) error {
	if m.Mirror.View().Policy(ownPolicyName(id)) == nil {
		return nil
	}
	return m.DeletePolicy(ctx, ownPolicyName(id))
}
