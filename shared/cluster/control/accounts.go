package control

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Policy returns the named policy, or nil if it does not exist.
func (v *View) Policy(name string) *catalog.NamedPolicy {
	return recordByKey[catalog.NamedPolicy](v, prefixPol+escapeName(name))
}

// Group returns the named group, or nil if it does not exist.
func (v *View) Group(name string) *catalog.Group {
	return recordByKey[catalog.Group](v, prefixGroup+escapeName(name))
}

// Policies lists all policies by name.
func (v *View) Policies() map[string]*catalog.NamedPolicy {
	return byName[catalog.NamedPolicy](v, prefixPol)
}

// Groups lists all groups by name.
func (v *View) Groups() map[string]*catalog.Group { return byName[catalog.Group](v, prefixGroup) }

func recordByKey[T any](v *View, key string) *T {
	if s, ok := get(v.records, key); ok && s.exists() {
		if x, err := decodeRecord[T](s.value()); err == nil {
			return x
		}
	}
	return nil
}

func byName[T any](v *View, prefix string) map[string]*T {
	all := map[string]*T{}
	for s := range under(v.records, prefix) {
		if x, err := decodeRecord[T](s.value()); s.exists() && err == nil {
			all[unescapeName(s.key()[len(prefix):])] = x
		}
	}
	return all
}

// GroupsOf returns the sorted names of the groups that contain an access key.
func (v *View) GroupsOf(keyID string) []string {
	return slices.Collect(scanIndex(v.index, memberPrefix(keyID)))
}

// Children returns the sorted ids of the service accounts of an access key.
func (v *View) Children(keyID string) []string {
	return slices.Collect(scanIndex(v.index, childPrefix(keyID)))
}

// SetPolicy creates or replaces a named policy.
func (s *Store) SetPolicy(ctx context.Context, name string, text json.RawMessage, now time.Time) (catalog.Revision, error) {
	if err := catalog.ValidName("policy", name); err != nil {
		return 0, err
	}
	return upsert(ctx, s, prefixPol+escapeName(name), func(p *catalog.NamedPolicy) error {
		p.Text = text
		if p.Created.IsZero() {
			p.Created = now.UTC()
		}
		p.Updated = now.UTC()
		return nil
	})
}

// DeletePolicy removes a policy. Errors: NotFound.
func (s *Store) DeletePolicy(ctx context.Context, name string) (catalog.Revision, error) {
	return s.deleteNamed(ctx, prefixPol, name, fault.Wrap(fault.NotFound, catalog.ErrNoSuchPolicy, "%q", name))
}

// UpdateGroup applies the given function to a group. If `create` is true, a missing group is
// created.
func (s *Store) UpdateGroup(ctx context.Context, name string, create bool, change func(*catalog.Group) error) (catalog.Revision, error) {
	if err := catalog.ValidName("group", name); err != nil {
		return 0, err
	}
	missing := func() (*catalog.Group, error) { return nil, catalog.NoSuchGroup(name) }
	if create {
		missing = func() (*catalog.Group, error) { return new(catalog.Group), nil }
	}
	_, rev, err := modifyOr(ctx, s, prefixGroup+escapeName(name), missing, change)
	return rev, err
}

// DeleteGroup removes a group. Errors: NotFound.
func (s *Store) DeleteGroup(ctx context.Context, name string) (catalog.Revision, error) {
	return s.deleteNamed(ctx, prefixGroup, name, catalog.NoSuchGroup(name))
}

func (s *Store) deleteNamed(ctx context.Context, prefix, name string, missing error) (catalog.Revision, error) {
	if catalog.ValidName("record", name) != nil {
		return 0, missing
	}
	for {
		now, err := s.read(ctx, prefix+escapeName(name))
		if err != nil {
			return 0, err
		}
		if now.marker {
			return 0, missing
		}
		if rev, err := s.remove(ctx, prefix+escapeName(name), now.rev); !fault.Is(err, fault.Conflict) {
			return rev, err
		}
	}
}

// Owners returns the ids of the root user's access keys: see catalog.Account.Owner.
func (v *View) Owners() []string { return slices.Collect(scanIndex(v.index, indexOwner)) }

// leaveGroups removes an access key from all groups.
func (s *Store) leaveGroups(ctx context.Context, v *View, id string) error {
	for _, name := range v.GroupsOf(id) {
		_, err := s.UpdateGroup(ctx, name, false, func(g *catalog.Group) error {
			g.Members = slices.DeleteFunc(g.Members, func(m string) bool { return m == id })
			return nil
		})
		if err != nil && !fault.Is(err, fault.NotFound) {
			return err
		}
	}
	return nil
}

// governed returns the buckets on which the policies attached to an access key allow ListBucket or
// GetBucketLocation. Attached policies name buckets by patterns, so every bucket has to be checked.
func (v *View) governed(k *catalog.Key) map[object.BucketID]bool {
	ids := map[object.BucketID]bool{}
	for _, id := range v.BucketIDs() {
		if v.Gives(k, id, "s3:ListBucket") || v.Gives(k, id, "s3:GetBucketLocation") {
			ids[id] = true
		}
	}
	return ids
}

// Gives reports whether the policies attached to an access key allow an action on a bucket,
// regardless of the request's conditions.
func (v *View) Gives(k *catalog.Key, id object.BucketID, action string) bool {
	return k.GivesFor(id, v.GlobalAliases(id), action)
}
