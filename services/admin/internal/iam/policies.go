package iam

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
)

// ConsoleAdmin is the name of the built-in policy that grants administrative access.
const ConsoleAdmin = "consoleAdmin"

// Errors that have their own code in MinIO's admin API. They are wrapped in a *fault.Error.
var (
	ErrPolicyInUse   = errors.New("the policy is in use")
	ErrGroupNotEmpty = errors.New("the group has members")
	ErrOwner         = errors.New("not possible for the root user")
)

// builtin holds MinIO's predefined policies.
var builtin = map[string]*catalog.NamedPolicy{
	"readonly":  builtinPolicy(allowStatement(`"s3:GetBucketLocation","s3:GetObject"`)),
	"readwrite": builtinPolicy(allowStatement(`"s3:*"`)),
	"writeonly": builtinPolicy(allowStatement(`"s3:PutObject"`)),
	"diagnostics": builtinPolicy(allowStatement(`"admin:BandwidthMonitor","admin:ConsoleLog","admin:OBDInfo","admin:Profiling",` +
		`"admin:Prometheus","admin:ServerInfo","admin:ServerTrace","admin:TopLocksInfo"`)),
	ConsoleAdmin: builtinPolicy(`{"Effect":"Allow","Action":["admin:*"]},{"Effect":"Allow","Action":["kms:*"]},` + allowStatement(`"s3:*"`)),
}

func allowStatement(actions string) string {
	return `{"Effect":"Allow","Action":[` + actions + `],"Resource":["arn:aws:s3:::*"]}`
}

func builtinPolicy(statements string) *catalog.NamedPolicy {
	return &catalog.NamedPolicy{Text: json.RawMessage(`{"Version":"2012-10-17","Statement":[` + statements + `]}`)}
}

// resolver computes the effective policy of an access key from the named policies and groups. A
// change of a policy or group is first applied to a resolver, so that the change is validated
// before it is stored.
type resolver struct {
	view    *control.View
	changed map[string]*catalog.NamedPolicy // policies that are not stored yet
	// changedGroup is not stored yet either, and replaces the group named changedGroupName.
	changedGroup     *catalog.Group
	changedGroupName string
	// groups caches the decoded groups, and hasAllGroups says that none is missing.
	groups       map[string]*catalog.Group
	hasAllGroups bool
}

func newResolver(v *control.View) resolver {
	return resolver{view: v, groups: map[string]*catalog.Group{}}
}

// group returns a group, or nil if it does not exist.
func (r *resolver) group(name string) *catalog.Group {
	if r.changedGroup != nil && name == r.changedGroupName {
		return r.changedGroup
	}
	if _, cached := r.groups[name]; !cached {
		r.groups[name] = r.view.Group(name)
	}
	return r.groups[name]
}

// namedPolicy returns a stored policy, or else the built-in policy of that name, or else nil.
func namedPolicy(v *control.View, name string) *catalog.NamedPolicy {
	return cmp.Or(v.Policy(name), builtin[name])
}

// NamedPolicies returns all policies that can be attached, including the built-in ones, by name.
func (m *Manager) NamedPolicies() map[string]*catalog.NamedPolicy {
	all := maps.Clone(builtin)
	maps.Copy(all, m.Mirror.View().Policies())
	return all
}

// policyNames returns the names of the policies that are attached to an access key or to the key's
// enabled groups.
func (r *resolver) policyNames(k *catalog.Key) []string {
	var names []string
	if k.Account != nil {
		names = slices.Clone(k.Account.Policies)
	}
	for _, group := range r.groupsOf(k) {
		names = append(names, r.group(group).Policies...)
	}
	return sortedSet(names)
}

// applyTo computes the effective policy of a key, and stores it in the key.
func (r *resolver) applyTo(k *catalog.Key) error {
	if k.Parent != "" || k.Account != nil && k.Account.Owner { // service accounts and the root user have no attached policies
		return nil
	}
	if err := r.checkGroups(k); err != nil {
		return err
	}

	r.dropLostNames(k)

	names := r.policyNames(k)
	groups := r.groupsOf(k)
	governed := len(names)+len(groups) > 0
	joined := k.Account != nil && k.Account.Joined
	switch {
	case !governed && !joined:
		return nil
	case k.Policy != nil && !joined:
		return fault.New(fault.Conflict, "the access key %s has a policy that was set with hangar key policy: remove that policy first (hangar key policy %s --remove)", k.ID, shell.Quote(k.ID))
	}

	var all [][]byte
	for _, name := range names {
		p := cmp.Or(r.changed[name], namedPolicy(r.view, name))
		if p == nil {
			return fault.Wrap(fault.NotFound, catalog.ErrNoSuchPolicy, "%q", name)
		}
		text, err := p.TextFor(k)
		if err != nil {
			return fault.New(fault.Invalid, "the policy %s cannot be applied to %s: %s", name, k.ID, err)
		}
		all = append(all, text)
	}
	for _, name := range groups {
		all = append(all, r.group(name).GrantPolicies(k)...)
	}

	k.Policy = nil
	if governed {
		d, err := policy.OfMinIO(all...)
		if err != nil {
			return fault.New(fault.Invalid, "the policies %s of %s cannot be combined: %s", names, k.ID, err)
		}
		k.Policy = d
	}

	k.ChangeAccount(func(a *catalog.Account) {
		a.Joined = governed
		a.Administrator = slices.Contains(names, ConsoleAdmin)
		a.Groups = groups
	})
	return nil
}

// groupsOf returns the names of the key's enabled groups that have policies or grants.
func (r *resolver) groupsOf(k *catalog.Key) (names []string) {
	names = r.view.GroupsOf(k.ID)
	if k.Person() != nil { // any group may stand for one of the provider's
		if !r.hasAllGroups {
			r.groups, r.hasAllGroups = r.view.Groups(), true
		}
		for name, g := range r.groups {
			if g != nil && g.ProviderGroup != "" && g.Includes(k) {
				names = append(names, name)
			}
		}
	}

	if r.changedGroup != nil {
		names = slices.DeleteFunc(names, func(name string) bool { return name == r.changedGroupName })
		if r.changedGroup.Includes(k) {
			names = append(names, r.changedGroupName)
		}
	}
	return sortedSet(slices.DeleteFunc(names, func(name string) bool { return !r.group(name).InEffect() }))
}

// checkGroups refuses to compute the policy of an access key whose group has vanished. The API
// deletes only empty groups, but a machine without the root key can remove a group's record, which
// would lift the Deny statements of the group's policies.
func (r *resolver) checkGroups(k *catalog.Key) error {
	if k.Account == nil {
		return nil
	}
	for _, name := range k.Account.Groups {
		if r.group(name) == nil {
			return fault.New(fault.Conflict, "the user %s keeps its permissions, because its group %s has vanished: create the group again, with its policies", k.ID, name)
		}
	}
	return nil
}

// isCurrent reports whether applyTo would leave a key unchanged.
func (r *resolver) isCurrent(k *catalog.Key) (bool, error) {
	want := *k
	err := r.applyTo(&want)
	same := (k.Policy == nil) == (want.Policy == nil) && (k.Policy == nil || k.Policy.String() == want.Policy.String()) && k.Policy.MinIO() == want.Policy.MinIO()
	if a, b := k.Account, want.Account; a != b {
		same = same && a != nil && a.Administrator == b.Administrator && a.Joined == b.Joined && slices.Equal(a.Groups, b.Groups) && a.Person == b.Person
	}
	return same, err
}

// usersOf returns the ids of the keys to which the named policy applies, directly or through a
// group.
func (r *resolver) usersOf(v *control.View, name string) (ids []string) {
	for _, k := range v.Keys() {
		if slices.Contains(r.policyNames(k), name) {
			ids = append(ids, k.ID)
		}
	}
	return ids
}

// outdated returns the ids of the keys that applyTo would change.
func (r *resolver) outdated(ids []string) (outdated []string, err error) {
	for _, id := range ids {
		k := r.view.Key(id)
		if k == nil {
			continue
		}
		current, err := r.isCurrent(k)
		if err != nil {
			return nil, err
		}
		if !current {
			outdated = append(outdated, id)
		}
	}
	return outdated, nil
}

// check returns an error if the effective policy of one of the keys cannot be computed.
func (r *resolver) check(ids []string) error {
	_, err := r.outdated(ids)
	return err
}

// partlyApplied is the error message for a stored change that has not reached all affected keys.
const partlyApplied = "the change is saved, but not yet applied to all users: repeat it"

// recompute updates the effective policies of the given access keys after a change of policies or
// groups. rev is the revision of the policy or group change, or 0. recompute repeats until a pass
// finds nothing to update, so that the last pass has seen all concurrent changes.
func (m *Manager) recompute(ctx context.Context, ids []string, rev catalog.Revision) error {
	for {
		v, err := m.Store.Sync(ctx, m.Mirror)
		if err != nil {
			return fault.Wrap(fault.Indeterminate, err, partlyApplied)
		}

		r := newResolver(v)
		outdated, err := r.outdated(ids)
		if err == nil && len(outdated) > 0 {
			rev, err = m.Store.UpdateKeys(ctx, v, outdated, r.applyTo)
		}

		switch {
		case err != nil:
			return fault.Wrap(fault.Indeterminate, err, partlyApplied)
		case len(outdated) > 0:
		case rev == 0:
			return nil
		default:
			return m.done(ctx, rev, nil)
		}
	}
}

// recomputeWithPeople is recompute for the given keys and for the people whose policy is outdated. It
// selects them after the change, because a concurrent sign-in may have added a member or a user.
func (m *Manager) recomputeWithPeople(ctx context.Context, ids []string, rev catalog.Revision) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return fault.Wrap(fault.Indeterminate, err, partlyApplied)
	}

	r := newResolver(v)
	for _, k := range v.People() {
		// An error in the policies of an unrelated person must not block the change.
		if current, err := r.isCurrent(k); err == nil && !current {
			ids = append(ids, k.ID)
		}
	}
	return m.recompute(ctx, sortedSet(ids), rev)
}

// RecomputeAll recomputes every user's policy. Recomputing completes changes that a crashed admin
// process left unfinished, and replaces policies that were translated below feature level 17.
// It first records the names of people from before level 20.
func (m *Manager) RecomputeAll(ctx context.Context) error {
	v := m.Mirror.View()
	if err := m.RecordExistingNames(ctx, v); err != nil {
		return err
	}

	if len(v.People()) == 0 && len(v.Groups()) == 0 && len(v.Policies()) == 0 && len(v.Owners()) == 0 {
		return nil
	}
	var ids []string
	for _, k := range v.Keys() {
		if k.Account != nil || len(v.GroupsOf(k.ID)) > 0 {
			ids = append(ids, k.ID)
		}
	}
	return m.recompute(ctx, m.computable(ctx, ids), 0)
}

// computable leaves out, and logs, the keys whose policy cannot be computed. They must not stop a
// migration, because the operator can repair them only through a running server.
func (m *Manager) computable(ctx context.Context, ids []string) []string {
	v := m.Mirror.View()
	r := newResolver(v)
	return slices.DeleteFunc(slices.Clone(ids), func(id string) bool {
		err := r.check([]string{id})
		if err != nil {
			m.Log.WarnContext(ctx, "cannot update the policy of a user", "key", id, "error", err)
		}
		return err != nil
	})
}

// SetPolicy creates or replaces a named policy, and updates all users that have the policy. The
// policy text is in MinIO's dialect.
func (m *Manager) SetPolicy(ctx context.Context, name string, text json.RawMessage) error {
	if name == ConsoleAdmin {
		return fault.New(fault.Invalid, "the policy %s cannot be changed", name)
	}
	if strings.Contains(name, ",") { // commas separate the names in a list of attached policies
		return fault.New(fault.Invalid, "a policy name cannot contain a comma")
	}

	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	r := newResolver(v)
	r.changed = map[string]*catalog.NamedPolicy{name: {Text: text}}
	ids := r.usersOf(v, name)
	if err := r.check(ids); err != nil {
		return err
	}

	rev, err := m.Store.SetPolicy(ctx, name, text, m.Now())
	if err != nil {
		return err
	}
	return m.recomputeWithPeople(ctx, ids, rev)
}

// DeletePolicy removes a named policy. Errors: NotFound; Conflict if the policy is attached or
// built in.
func (m *Manager) DeletePolicy(ctx context.Context, name string) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	if builtin[name] == nil {
		keys, groups := Entities(v, name)
		if len(keys)+len(groups) > 0 {
			return fault.Wrap(fault.Conflict, ErrPolicyInUse, "%s is attached to %s: detach it first", name, append(keys, groups...))
		}
	} else if v.Policy(name) == nil {
		return fault.New(fault.Conflict, "the policy %s is built in", name)
	}
	if err := m.checkFallback(v, name); err != nil {
		return err
	}

	r := newResolver(v)
	ids := r.usersOf(v, name) // these users fall back to the built-in policy of the same name
	rev, err := m.Store.DeletePolicy(ctx, name)
	if err != nil {
		return err
	}
	return m.recompute(ctx, ids, rev)
}

// Entities lists the keys and the groups that a policy is attached to.
func Entities(v *control.View, name string) (keys, groups []string) {
	for _, k := range v.Keys() {
		if k.Account != nil && slices.Contains(k.Account.Policies, name) {
			keys = append(keys, k.ID)
		}
	}
	for group, g := range v.Groups() {
		if slices.Contains(g.Policies, name) {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return keys, groups
}

// AttachTo changes which policies are attached to an access key. Errors: NotFound.
func (m *Manager) AttachTo(ctx context.Context, keyID string, change func(names []string) []string) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	r := newResolver(v)
	_, rev, err := m.Store.UpdateKey(ctx, keyID, func(k *catalog.Key) error {
		if err := CheckUser(k); err != nil {
			return err
		}
		k.ChangeAccount(func(a *catalog.Account) { a.Policies = change(a.Policies) })
		return r.applyTo(k)
	})
	if err != nil {
		return err
	}
	return m.recompute(ctx, []string{keyID}, rev)
}
