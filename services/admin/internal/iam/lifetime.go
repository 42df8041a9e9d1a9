package iam

import (
	"cmp"
	"context"
	"time"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// The range of catalog.PeopleSettings.LifetimeSeconds, apart from 0.
const (
	minLifetimeSeconds = 3600
	maxLifetimeSeconds = 10 * 366 * 24 * 3600
)

// SetLifetime sets the longest life of people's own keys and share links, and shortens the existing
// ones that would last longer from now on. A longer limit extends none of them.
func (m *Manager) SetLifetime(ctx context.Context, seconds int64) error {
	if seconds != 0 && (seconds < minLifetimeSeconds || seconds > maxLifetimeSeconds) {
		return fault.New(fault.Invalid, "the lifetime must be between an hour and ten years")
	}
	rev, err := m.Store.UpdatePeopleSettings(ctx, func(settings *catalog.PeopleSettings) { settings.LifetimeSeconds = seconds })
	if err != nil {
		return err
	}

	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return fault.Wrap(fault.Indeterminate, err, partlyApplied)
	}
	latest := m.Now().UTC().Add(cmp.Or(time.Duration(seconds)*time.Second, console.SessionLifetime))
	var ids []string
	for _, k := range v.Keys() {
		if k.Holder() != nil || k.Person() != nil && len(k.Person().Links) > 0 {
			ids = append(ids, k.ID)
		}
	}
	written, err := m.Store.UpdateKeys(ctx, v, ids, func(k *catalog.Key) error { return m.shorten(k, latest) })
	if err != nil {
		return fault.Wrap(fault.Indeterminate, err, partlyApplied)
	}
	return m.done(ctx, max(rev, written), nil)
}

// shorten makes an own key, or the links in the record of a person, expire by the given time.
func (m *Manager) shorten(k *catalog.Key, latest time.Time) error {
	if p := k.Person(); p != nil {
		for i := range p.Links {
			p.Links[i].Expires = catalog.Earlier(p.Links[i].Expires, latest)
		}
		return nil
	}

	if expires := k.Expires(m.Now()); expires != nil && !expires.After(latest) {
		return catalog.ErrUnchanged
	}
	k.SetExpiration(&latest, m.Now())
	return nil
}
