package iam

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// maxLinksBytes bounds the share links in the record of a person, to about 500 with usual file names.
const maxLinksBytes = 128 << 10

// ErrNoSuchLink is the error for a share link that a person does not have.
var ErrNoSuchLink = fault.New(fault.Invalid, "This share link has expired or was revoked.")

// AddLink stores a new share link of the person with the given record, and drops the expired ones.
func (m *Manager) AddLink(ctx context.Context, record *catalog.Key, link catalog.ShareLink) error {
	return m.creating().updatePerson(ctx, record.ID, func(k *catalog.Key, p *catalog.Person) error {
		if k.Generation() != record.Generation() || p.Epoch != record.Person().Epoch {
			return fault.New(fault.Denied, "Your access has changed. Sign in again.")
		}
		p.Links = slices.DeleteFunc(p.Links, func(l catalog.ShareLink) bool { return !m.Now().Before(l.Expires) })
		p.Links = append(p.Links, link)

		encoded, err := json.Marshal(p.Links)
		if len(encoded) > maxLinksBytes {
			return fault.New(fault.Invalid, "You have too many share links. Revoke some under My keys and links.")
		}
		return err
	})
}

// SetLinkExpiry changes when a share link expires. Errors: ErrNoSuchLink.
func (m *Manager) SetLinkExpiry(ctx context.Context, personID, id string, expires time.Time) error {
	return m.updatePerson(ctx, personID, func(_ *catalog.Key, p *catalog.Person) error {
		link := p.Link(id, m.Now())
		if link == nil {
			return ErrNoSuchLink
		}
		link.Expires = expires
		return nil
	})
}

// RevokeLinks removes the share links of a person that the callback selects.
func (m *Manager) RevokeLinks(ctx context.Context, personID string, selects func(catalog.ShareLink) bool) error {
	return m.updatePerson(ctx, personID, func(_ *catalog.Key, p *catalog.Person) error {
		if !slices.ContainsFunc(p.Links, selects) {
			return catalog.ErrUnchanged
		}
		p.Links = slices.DeleteFunc(p.Links, selects)
		return nil
	})
}
