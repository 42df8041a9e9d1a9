package iam

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// BuiltinNames returns the sorted names of the built-in policies.
func BuiltinNames() []string { return slices.Sorted(maps.Keys(builtin)) }

// IsUngranted reports whether name is a built-in policy that a claim does not give. A stored policy
// with that name is the operator's own, and needs no grant.
func (m *Manager) IsUngranted(v *control.View, name string) bool {
	return slices.Contains(m.Ungranted, name) && v.Policy(name) == nil
}

// ungrantedOf returns the ungranted policies that an earlier sign-in has attached to k.
func (m *Manager) ungrantedOf(v *control.View, k *catalog.Key) (names []string) {
	for _, name := range m.Ungranted {
		if attachedBySignIn(k, name) && m.IsUngranted(v, name) {
			names = append(names, name)
		}
	}
	return names
}

// attachedBySignIn reports whether a sign-in has attached a policy to k, and no administrator has
// detached it since.
func attachedBySignIn(k *catalog.Key, name string) bool {
	return k.Person() != nil && slices.Contains(k.Person().Policies, name) && slices.Contains(k.Account.Policies, name)
}

// ungrantedHolders returns the key ids of the people who hold an ungranted policy.
func (m *Manager) ungrantedHolders(v *control.View) (ids []string) {
	if len(m.Ungranted) == 0 {
		return nil
	}
	for _, k := range v.People() {
		if len(m.ungrantedOf(v, k)) > 0 {
			ids = append(ids, k.ID)
		}
	}
	return ids
}

// HasUngranted reports whether WithdrawUngranted has a policy to withdraw.
func (m *Manager) HasUngranted(v *control.View) bool { return len(m.ungrantedHolders(v)) > 0 }

// WithdrawUngranted detaches the ungranted policies from all people, which also affects their sessions
// and temporary credentials, and records that in catalog.Person.Withdrawn. It continues after a failure.
func (m *Manager) WithdrawUngranted(ctx context.Context) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	ids := m.ungrantedHolders(v)
	r := newResolver(v)
	var failures []error
	var last catalog.Revision
	for _, id := range ids {
		var names []string
		k, rev, err := m.Store.UpdateKey(ctx, id, func(k *catalog.Key) error {
			names = m.ungrantedOf(v, k)
			if len(names) == 0 {
				return catalog.ErrUnchanged
			}

			p := *k.Person()
			p.Policies = without(p.Policies, names)
			p.Withdrawn = sortedSet(slices.Concat(p.Withdrawn, names))
			k.ChangeAccount(func(a *catalog.Account) {
				a.Person = &p
				a.Policies = without(a.Policies, names)
			})
			if r.applyTo(k) != nil && k.Account.Joined { // computable logs the cause
				return denyEverything(k)
			}
			return nil
		})

		switch {
		case errors.Is(err, catalog.ErrNoSuchKey): // deleted concurrently
		case err != nil:
			failures = append(failures, fmt.Errorf("%s: %w", id, err))
		case len(names) > 0:
			last = rev
			m.Log.WarnContext(ctx, "withdrew built-in policies that HANGAR_OIDC_BUILTIN_POLICIES does not grant from a person", "key", id, "name", k.Name, "policies", names)
		}
	}
	return errors.Join(errors.Join(failures...), m.recompute(ctx, m.computable(ctx, ids), last))
}

// denyEverything replaces an outdated policy that cannot be computed again.
func denyEverything(k *catalog.Key) (err error) {
	k.ChangeAccount(func(a *catalog.Account) { a.Administrator = false })
	k.Policy, err = policy.OfMinIO(builtinPolicy(`{"Effect":"Deny","Action":["s3:*"],"Resource":["arn:aws:s3:::*"]}`).Text)
	return err
}

// WithdrawKeys removes access keys from a person's roles. That ends the person's console sessions,
// and the personal keys and share links that depend on the removed roles.
func (m *Manager) WithdrawKeys(ctx context.Context, personID string, ids []string) error {
	k, rev, err := m.Store.UpdateKey(ctx, personID, func(k *catalog.Key) error {
		if k.Person() == nil {
			return catalog.ErrUnchanged
		}
		p := *k.Person()
		p.Keys = without(p.Keys, ids)
		if len(p.Keys) == len(k.Person().Keys) {
			return catalog.ErrUnchanged
		}

		attached := k.Account.Policies // replacePerson would attach a detached policy again
		replacePerson(k, *k.Person(), p)
		k.Account.Policies = attached
		return nil
	})
	if errors.Is(err, catalog.ErrNoSuchKey) { // deleted concurrently
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s: %w", personID, err)
	}

	m.Log.WarnContext(ctx, "withdrew access keys that HANGAR_OIDC_CLAIM does not grant from a person", "key", personID, "name", k.Name, "keys", ids)
	return m.Mirror.WaitRevision(ctx, rev)
}

// checkFallback refuses to delete a stored policy if people would get the ungranted built-in policy
// of the same name in its place.
func (m *Manager) checkFallback(v *control.View, name string) error {
	if !slices.Contains(m.Ungranted, name) {
		return nil
	}

	var ids []string
	for _, k := range v.Keys() {
		if attachedBySignIn(k, name) {
			ids = append(ids, k.ID)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return fault.Wrap(fault.Conflict, ErrPolicyInUse, "%s would get the built-in policy %s, which applies to all buckets: detach the policy from them first, or set it to {}", ids, name)
}
