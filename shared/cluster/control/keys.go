package control

import (
	"cmp"
	"context"
	"time"
	"unicode/utf8"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/feature"
)

// maxLabel bounds names that are for people, in bytes.
const maxLabel = 256

func validLabel(what, name string) error {
	if len(name) > maxLabel || !utf8.ValidString(name) {
		return fault.New(fault.Invalid, "%s has at most %d bytes of UTF-8", what, maxLabel)
	}
	return nil
}

// CreateCluster writes the cluster's record at its birth, at the newest feature level.
// When there is one already it is returned unchanged: what is fixed stays fixed.
func (s *Store) CreateCluster(ctx context.Context, c catalog.Cluster) (catalog.Cluster, catalog.Revision, error) {
	if c.ID == "" || c.Region == "" || c.ReplicationFactor < 1 || c.PartitionBits < 1 {
		return catalog.Cluster{}, 0, fault.New(fault.Invalid, "a cluster needs an id, a region, a replication factor and partition bits")
	}
	if err := catalog.ValidRegion(c.Region); err != nil {
		return catalog.Cluster{}, 0, err
	}
	if err := c.Consistency.Validate(); err != nil {
		return catalog.Cluster{}, 0, err
	}
	c.Level = feature.Newest
	for {
		rev, err := create(ctx, s, keyCluster, &c)
		if err == nil || !fault.Is(err, fault.AlreadyExists) {
			return c, rev, err
		}
		have, rev, err := load[catalog.Cluster](ctx, s, keyCluster)
		if err != nil || have != nil {
			return valueOf(have), rev, err
		}
	}
}

// SetConsistency changes the cluster's consistency mode. Each process follows
// it from its next operation after its mirror has the revision returned.
func (s *Store) SetConsistency(ctx context.Context, mode catalog.Consistency) (catalog.Revision, error) {
	if err := mode.Validate(); err != nil {
		return 0, err
	}
	return s.modifyCluster(ctx, func(c *catalog.Cluster) error {
		c.Consistency = mode
		return nil
	})
}

func valueOf[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

// CreateKey stores a key that does not exist yet. An empty ID or Secret is
// generated. Use ImportKey for an id that may have existed before.
func (s *Store) CreateKey(ctx context.Context, k catalog.Key) (*catalog.Key, catalog.Revision, error) {
	generated := k.ID == ""
	if generated {
		k.ID = catalog.NewKeyID()
	}
	k.Secret = cmp.Or(k.Secret, catalog.NewSecret())
	if err := catalog.ValidKeyID(k.ID); err != nil {
		return nil, 0, err
	}
	return s.createKey(ctx, k, generated)
}

func (s *Store) createKey(ctx context.Context, k catalog.Key, generatedID bool) (*catalog.Key, catalog.Revision, error) {
	if k.Created.IsZero() {
		k.Created = time.Now().UTC()
	}
	if err := validKey(&k); err != nil {
		return nil, 0, err
	}
	if generatedID { // a random id has no earlier revision to read, which saves a round trip to the leader
		rev, err := s.put(ctx, keyOfKey(k.ID), &k, 0)
		return &k, rev, err
	}

	rev, err := create(ctx, s, keyOfKey(k.ID), &k)
	if fault.Is(err, fault.AlreadyExists) {
		return nil, 0, fault.Wrap(fault.AlreadyExists, catalog.ErrKeyExists, "%s", k.ID)
	}
	return &k, rev, err
}

func validKey(k *catalog.Key) error {
	if err := catalog.ValidOwnerID(k.ID); err != nil {
		return err
	}
	if err := catalog.ValidSecret(k.Secret); err != nil && !Unopened(k.Secret) {
		return err
	}
	return validLabel("a key's name", k.Name)
}

// ImportKey is CreateKey for an id from elsewhere. If a deleted key had the
// same id, rights it left behind are taken away first; v must be fresh (Sync).
func (s *Store) ImportKey(ctx context.Context, v *View, k catalog.Key) (*catalog.Key, catalog.Revision, error) {
	if err := catalog.ValidKeyID(k.ID); err != nil {
		return nil, 0, err
	}
	return s.CreateOwner(ctx, v, k)
}

// CreateOwner is ImportKey for the key of whoever owns the store, whose id may be shorter.
func (s *Store) CreateOwner(ctx context.Context, v *View, k catalog.Key) (*catalog.Key, catalog.Revision, error) {
	if err := validKey(&k); err != nil {
		return nil, 0, err
	}
	if v.Key(k.ID) != nil {
		return nil, 0, fault.Wrap(fault.AlreadyExists, catalog.ErrKeyExists, "%s", k.ID)
	}
	if err := s.stripKey(ctx, v, k.ID); err != nil {
		return nil, 0, err
	}
	return s.createKey(ctx, k, false)
}

// UpdateKey applies change to a key. The id, secret, creation time and aliases
// are not change's to touch.
func (s *Store) UpdateKey(ctx context.Context, id string, change func(*catalog.Key) error) (*catalog.Key, catalog.Revision, error) {
	if err := catalog.ValidOwnerID(id); err != nil {
		return nil, 0, catalog.NoSuchKey(id)
	}
	return modify(ctx, s, keyOfKey(id), catalog.NoSuchKey(id), func(k *catalog.Key) error { return changeKey(k, change) })
}

// changeKey applies a change and its consequences to a key, and validates the result.
func changeKey(k *catalog.Key, change func(*catalog.Key) error) error {
	secret := k.Secret
	if err := change(k); err != nil {
		return err
	}
	if k.Secret != secret {
		k.Rotations++
		if p := k.Person(); p != nil {
			p.Links = nil // their signatures have become invalid
		}
	}
	return validKey(k)
}

// Key reads a key's record for a decision.
func (s *Store) Key(ctx context.Context, id string) (*catalog.Key, error) {
	if catalog.ValidOwnerID(id) != nil {
		return nil, catalog.NoSuchKey(id)
	}
	k, _, err := load[catalog.Key](ctx, s, keyOfKey(id))
	if err == nil && k == nil {
		err = catalog.NoSuchKey(id)
	}
	return k, err
}

// WasKey reports whether there was a key with this id and it has been deleted.
func (s *Store) WasKey(ctx context.Context, id string) (bool, error) {
	k, rev, err := load[catalog.Key](ctx, s, keyOfKey(id))
	if err != nil || k != nil || rev > 0 {
		return k == nil && rev > 0, err
	}
	d, err := s.Defaults(ctx)
	return d.listsKey(keyOfKey(id)), err
}

// DeleteKey removes a key, then its rights on buckets; v must be fresh (Sync).
// From the first write on nobody gets in with it. Should the rest be cut
// short, rights without a key remain, which ImportKey takes away.
// The key of a disabled person is the only record of that, and cannot be deleted.
func (s *Store) DeleteKey(ctx context.Context, v *View, id string) (catalog.Revision, error) {
	if err := catalog.ValidOwnerID(id); err != nil {
		return 0, catalog.NoSuchKey(id)
	}
	k, rev, err := load[catalog.Key](ctx, s, keyOfKey(id))
	if err != nil {
		return 0, err
	}
	if k == nil {
		return 0, catalog.NoSuchKey(id)
	}
	for k != nil {
		if k.Person() != nil && k.Expired(time.Now()) {
			return 0, fault.Wrap(fault.Conflict, catalog.ErrPersonDisabled,
				"deleting %s would let that person sign in again: keep the key, or remove the account at the identity provider, run hangar people enable, and then delete it", k.Name)
		}
		rev, err = s.remove(ctx, keyOfKey(id), rev)
		if err == nil {
			return rev, s.stripKey(ctx, v, id)
		}
		if !fault.Is(err, fault.Conflict) {
			return 0, err
		}
		if k, rev, err = load[catalog.Key](ctx, s, keyOfKey(id)); err != nil {
			return 0, err
		}
	}
	return rev, nil
}

// stripKey takes a key's rights on every bucket away and the key out of its groups, and
// removes the keys that act as it.
func (s *Store) stripKey(ctx context.Context, v *View, id string) error {
	if err := s.leaveGroups(ctx, v, id); err != nil {
		return err
	}
	for _, child := range v.Children(id) {
		if _, err := s.DeleteKey(ctx, v, child); err != nil && !fault.Is(err, fault.NotFound) {
			return err
		}
	}
	for bucket := range v.permittedBuckets(id) {
		_, _, err := modify(ctx, s, keyOfBucket(bucket), noSuchBucket(bucket), func(b *catalog.Bucket) error {
			if _, ok := b.Keys[id]; !ok {
				return catalog.ErrUnchanged
			}
			delete(b.Keys, id)
			return nil
		})
		if err != nil && !fault.Is(err, fault.NotFound) {
			return err
		}
	}
	return nil
}

// UsableKey returns an access key that is valid at now, and the key whose rights it has: itself,
// or the parent of a service account. Both are nil if either is missing, disabled or expired.
func (v *View) UsableKey(id string, now time.Time) (k, principal *catalog.Key) {
	if k = v.Key(id); k == nil || k.Expired(now) || k.HolderLostAccess(v.Key, now) {
		return nil, nil
	}
	if k.Parent == "" {
		return k, k
	}
	if principal = v.Key(k.Parent); principal == nil || principal.Expired(now) {
		return nil, nil
	}
	return k, principal
}

// RenewKey rotates the secret of an access key. The old secret stays valid for the given grace
// period. An access key has at most two valid secrets. While an old secret is still valid, only a
// rotation with a grace period of 0 is allowed, and that rotation revokes both existing secrets.
// Errors: NotFound; Conflict.
func (s *Store) RenewKey(ctx context.Context, id string, now time.Time, keep time.Duration) (*catalog.Key, catalog.Revision, error) {
	secret := catalog.NewSecret()
	return s.UpdateKey(ctx, id, func(k *catalog.Key) error {
		former := k.FormerAt(now)
		if keep > 0 && former != nil {
			return fault.New(fault.Conflict, "the key has an old secret already, which is valid until %s: revoke that secret first (hangar key rotate %s --finish), or both of them (--keep 0)",
				former.Until.Format(time.RFC3339), shell.Quote(id))
		}
		if k.Former = nil; keep > 0 {
			k.Former = &catalog.FormerSecret{Secret: k.Secret, Until: now.Add(keep).UTC().Truncate(time.Second)}
		}
		k.Secret, k.Renewed = secret, now.UTC()
		return nil
	})
}

// EndFormerSecret revokes the old secret of an access key, if it has one. Errors: NotFound.
func (s *Store) EndFormerSecret(ctx context.Context, id string) (*catalog.Key, catalog.Revision, error) {
	return s.UpdateKey(ctx, id, func(k *catalog.Key) error {
		if k.Former == nil {
			return catalog.ErrUnchanged
		}
		k.Former = nil
		return nil
	})
}
