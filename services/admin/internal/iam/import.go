package iam

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/threeway"
)

// importItem identifies an item of an import.
type importItem struct{ kind, name string }

// id is the item's name in the API.
func (i importItem) id() string { return i.kind + ":" + i.name }

// userImport is the state of one call of ImportUsers.
type userImport struct {
	// Manager waits until a revocation has taken effect. The faster `creator` only adds records.
	*Manager
	creator *Manager
	in      *adminv2.UserImport
	out     adminv2.UsersImported
	// present marks the items that exist in this cluster with the same content as in MinIO. An
	// imported item may refer only to marked items.
	present map[importItem]bool
	// first is the time of the first recorded import from the source, or zero.
	first time.Time
	// abort is the first error that affects the whole import rather than one item.
	abort error
}

// comparison is an item in MinIO and in this cluster.
type comparison struct {
	// want and have are digests, and are empty for an item that is absent.
	want, have string
	// secret is MinIO's secret of an access key. The digests omit it.
	secret string
	// apply gives this cluster MinIO's item.
	apply func() error
}

// digestOf identifies the values that make up an item. They must be strings, numbers, flags, or lists.
func digestOf(values ...any) string {
	text, _ := json.Marshal(values) // cannot fail for such values
	return fmt.Sprintf("%.16x", sha256.Sum256(text))
}

// ImportUsers gives this cluster the policies, groups, users and service accounts of a MinIO server.
// It changes an existing item only if that is as the last import has left it, or with Overwrite.
//
// An item is not imported if it refers to an item that failed to import or has different content in
// this cluster. The reason is that a user who lacks a denying policy could get more permissions than
// in MinIO.
func (m *Manager) ImportUsers(ctx context.Context, in adminv2.UserImport) (adminv2.UsersImported, error) {
	run := &userImport{Manager: m, creator: m.creating(), in: &in, present: map[importItem]bool{}}
	if in.Source != "" {
		if err := catalog.ValidName("source", in.Source); err != nil {
			return run.out, err
		}
		run.first, run.abort = m.Store.NoteImportSource(ctx, in.Source, m.Now())
	}
	for name := range builtin {
		if _, redefined := in.Policies[name]; !redefined {
			run.present[importItem{adminv2.ItemPolicy, name}] = m.Mirror.View().Policy(name) == nil
		}
	}

	for _, name := range slices.Sorted(maps.Keys(in.Policies)) {
		run.sync(ctx, importItem{adminv2.ItemPolicy, name}, func(v *control.View) (comparison, error) {
			return run.comparePolicy(ctx, v, name, in.Policies[name]), nil
		})
	}
	for _, g := range in.Groups {
		run.sync(ctx, importItem{adminv2.ItemGroup, g.Name}, func(v *control.View) (comparison, error) { return run.compareGroup(ctx, v, g), nil })
		if run.needs(adminv2.ItemPolicy, g.Policies, nil) != nil { // new members would get this cluster's policy of that name
			run.present[importItem{adminv2.ItemGroup, g.Name}] = false
		}
	}

	for _, u := range in.Users {
		run.sync(ctx, importItem{adminv2.ItemUser, u.AccessKeyID}, func(v *control.View) (comparison, error) { return run.compareUser(ctx, v, u) })
	}
	for _, a := range in.ServiceAccounts {
		run.sync(ctx, importItem{adminv2.ItemAccount, a.AccessKeyID}, func(v *control.View) (comparison, error) { return run.compareAccount(ctx, v, a) })
	}

	if in.All != nil && run.abort == nil {
		run.finish(ctx, *in.All)
	}
	return run.out, run.abort
}

var errBothChanged = fault.New(fault.Conflict, "it differs in Hangar, and is kept unless you pass --overwrite")

// sync compares one item with its last agreed state, applies a change in MinIO, and records the result.
func (m *userImport) sync(ctx context.Context, item importItem, compare func(*control.View) (comparison, error)) {
	if m.abort != nil {
		return
	}

	var c comparison
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err == nil {
		c, err = compare(v)
	}

	verdict := threeway.Equal
	if err == nil {
		verdict = m.judge(v, item, c)
	}

	m.present[item] = false
	switch {
	case verdict == threeway.Equal:
	case verdict.FollowsSource() || m.in.Overwrite:
		v, err = m.applyItem(ctx, v, item, c)
	case verdict == threeway.DestinationDeleted:
		m.keep(item, "deleted in Hangar")
		return
	case verdict == threeway.DestinationWrote:
		m.keep(item, "changed in Hangar")
		return
	case c.want == "":
		err = fault.New(fault.Conflict, "it was deleted in MinIO but changed in Hangar, and is kept unless you pass --overwrite")
	default:
		err = errBothChanged
	}

	switch {
	case err == nil:
		m.present[item] = true
		m.count(c, verdict)
		m.abort = m.recordAgreement(ctx, v, item, c.want)
	case slices.Contains([]fault.Kind{fault.Invalid, fault.Conflict, fault.NotFound, fault.AlreadyExists, fault.NotEmpty}, fault.KindOf(err)):
		m.out.Failures = append(m.out.Failures, fmt.Sprintf("%s %s: %s", item.kind, item.name, control.Reason(err)))
	default:
		m.abort = err
	}
}

func (m *userImport) count(c comparison, verdict threeway.Verdict) {
	switch {
	case c.want == "" && c.have == "":
	case verdict == threeway.Equal:
		m.out.Existing++
	case c.have == "":
		m.out.Created++
	case c.want == "":
		m.out.Deleted++
	default:
		m.out.Updated++
	}
}

// keep reports a change that was made in this cluster alone.
func (m *userImport) keep(item importItem, how string) {
	m.out.Newer = append(m.out.Newer, fmt.Sprintf("%s %s: %s", item.kind, item.name, how))
}

// writer returns the Manager for applying an item, given its digest in this cluster.
func (m *userImport) writer(have string) *Manager {
	if have == "" {
		return m.creator
	}
	return m.Manager
}

// needs returns an error unless all wanted items are present, or are referred to already. A revocation
// must not wait for an item that it does not add.
func (m *userImport) needs(kind string, wanted, already []string) error {
	for _, name := range wanted {
		if !m.present[importItem{kind, name}] && !slices.Contains(already, name) {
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

func policyDigest(p *catalog.NamedPolicy) string {
	if p == nil {
		return ""
	}
	return digestOf(policy.Canonical(p.Text))
}

func (m *userImport) comparePolicy(ctx context.Context, v *control.View, name string, text json.RawMessage) comparison {
	c := comparison{want: policyDigest(&catalog.NamedPolicy{Text: text}), have: policyDigest(namedPolicy(v, name))}
	agreed := m.agreement(v, importItem{adminv2.ItemPolicy, name}).Digest != ""
	if c.have != c.want && c.have != "" && v.Policy(name) == nil && !agreed { // MinIO lets operators redefine a built-in policy
		if users, groups := Entities(v, name); len(users)+len(groups) == 0 {
			c.have = ""
		}
	}

	c.apply = func() error {
		if _, err := parsePolicy(text); err != nil {
			return err
		}
		return m.writer(c.have).SetPolicy(ctx, name, text)
	}
	return c
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func groupDigest(g *catalog.Group) string {
	if g == nil {
		return ""
	}
	return digestOf(sortedSet(g.Policies), g.Disabled)
}

func (m *userImport) compareGroup(ctx context.Context, v *control.View, in adminv2.ImportedGroup) comparison {
	c := comparison{want: groupDigest(&catalog.Group{Policies: in.Policies, Disabled: in.Disabled}), have: groupDigest(v.Group(in.Name))}
	c.apply = func() error {
		return m.writer(c.have).UpdateGroup(ctx, in.Name, true, func(g *catalog.Group) error {
			err := m.needs(adminv2.ItemPolicy, in.Policies, g.Policies)
			g.Policies, g.Disabled = sortedSet(in.Policies), in.Disabled
			return err
		})
	}
	return c
}
