package control

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

func noSuchBucket(id object.BucketID) error { return catalog.NoSuchBucket(id.String()) }

// NewBucket is a bucket to create.
type NewBucket struct {
	// Name is its global alias; empty makes a bucket without one.
	Name string
	// Keys and what each may do.
	Keys     map[string]catalog.Permission
	Settings setting.Settings
	// Cloning and Sources are set for the target of a clone.
	Cloning *catalog.Cloning
	Sources []catalog.CloneSource
}

// CreateBucket makes a bucket, visible under its name from its first moment.
//
// Order: the name is reserved by an alias record, then the bucket's record
// makes both visible. A crash between leaves an alias of nothing, which nobody
// sees and which the next creator of that name completes under the same id, so
// that of several creators exactly one succeeds. An id that any bucket ever had
// is never given again: rows may be left under it. AlreadyExists: the name is
// taken.
func (s *Store) CreateBucket(ctx context.Context, in NewBucket) (*catalog.Bucket, catalog.Revision, error) {
	b := &catalog.Bucket{ID: object.NewBucketID(), Created: time.Now().UTC(), Keys: in.Keys, Settings: in.Settings, Cloning: in.Cloning, Sources: in.Sources}
	b.Guarded = b.Versioning != setting.Unversioned // from its first moment
	if in.Name != "" {
		if err := catalog.ValidBucketName(in.Name); err != nil {
			return nil, 0, err
		}
		id, err := s.reserve(ctx, in.Name, b.ID)
		if err != nil {
			return nil, 0, err
		}
		b.ID = id
	}
	rev, err := s.put(ctx, keyOfBucket(b.ID), b, 0)
	if fault.Is(err, fault.Conflict) {
		return nil, 0, nameTaken(in.Name)
	}
	if err != nil || in.Name == "" {
		return b, rev, err
	}
	// AddAlias may have taken a reservation for an alias of nothing.
	if a, _, err := load[catalog.Alias](ctx, s, keyOfAlias(in.Name)); err != nil {
		return nil, 0, fault.Wrap(fault.Indeterminate, err, "create bucket %q", in.Name)
	} else if a == nil || a.Bucket != b.ID {
		if _, err := s.remove(ctx, keyOfBucket(b.ID), rev); err != nil {
			return nil, 0, fault.Wrap(fault.Indeterminate, err, "create bucket %q", in.Name)
		}
		return nil, 0, nameTaken(in.Name)
	}
	return b, rev, nil
}

func nameTaken(name string) error {
	return fault.Wrap(fault.AlreadyExists, catalog.ErrNameTaken, "%q", name)
}

// reserve makes name an alias of id, or returns the id that it is already
// reserved for.
func (s *Store) reserve(ctx context.Context, name string, id object.BucketID) (object.BucketID, error) {
	for try := 0; ; try++ {
		a, rev, err := load[catalog.Alias](ctx, s, keyOfAlias(name))
		if err != nil {
			return id, err
		}
		if a != nil {
			b, was, err := load[catalog.Bucket](ctx, s, keyOfBucket(a.Bucket))
			switch {
			case err != nil:
				return id, err
			case b == nil && was == 0:
				return a.Bucket, nil
			case b != nil && b.State != catalog.BucketDeleted:
				return id, nameTaken(name)
			}
		}
		_, err = s.put(ctx, keyOfAlias(name), catalog.Alias{Bucket: id}, rev)
		if !fault.Is(err, fault.Conflict) || try == casAttempts {
			return id, err
		}
	}
}

// WasBucket reports whether a bucket had this name and it has been taken away, or
// the bucket been deleted.
func (s *Store) WasBucket(ctx context.Context, name string) (bool, error) {
	a, rev, err := load[catalog.Alias](ctx, s, keyOfAlias(name))
	if err != nil || a == nil && rev > 0 {
		return rev > 0, err
	}
	if a == nil {
		d, err := s.Defaults(ctx)
		return slices.Contains(d.Buckets, name), err
	}
	b, rev, err := load[catalog.Bucket](ctx, s, keyOfBucket(a.Bucket))
	return rev > 0 && (b == nil || b.State == catalog.BucketDeleted), err
}

// Bucket reads a bucket's record for a decision. NotFound also when it is
// deleted.
func (s *Store) Bucket(ctx context.Context, id object.BucketID) (*catalog.Bucket, catalog.Revision, error) {
	b, rev, err := load[catalog.Bucket](ctx, s, keyOfBucket(id))
	if err == nil && (b == nil || b.State == catalog.BucketDeleted) {
		return nil, 0, noSuchBucket(id)
	}
	return b, rev, err
}

// UpdateBucket applies change to a bucket that is not deleted.
func (s *Store) UpdateBucket(ctx context.Context, id object.BucketID, change func(*catalog.Bucket) error) (*catalog.Bucket, catalog.Revision, error) {
	return modify(ctx, s, keyOfBucket(id), noSuchBucket(id), func(b *catalog.Bucket) error {
		if b.State == catalog.BucketDeleted {
			return noSuchBucket(id)
		}
		return change(b)
	})
}

// Allow gives a key rights on a bucket, in addition to those it has.
func (s *Store) Allow(ctx context.Context, id object.BucketID, keyID string, p catalog.Permission) (catalog.Revision, error) {
	return s.AllowKeys(ctx, id, []string{keyID}, p)
}

// Deny takes rights on a bucket from a key.
func (s *Store) Deny(ctx context.Context, id object.BucketID, keyID string, p catalog.Permission) (catalog.Revision, error) {
	return s.DenyKeys(ctx, id, []string{keyID}, p)
}

// AddAlias gives a bucket one more global name. AlreadyExists: another bucket
// has it.
func (s *Store) AddAlias(ctx context.Context, id object.BucketID, name string) (catalog.Revision, error) {
	if err := catalog.ValidBucketName(name); err != nil {
		return 0, err
	}
	for try := 0; ; try++ {
		if _, _, err := s.Bucket(ctx, id); err != nil {
			return 0, err
		}
		a, rev, err := load[catalog.Alias](ctx, s, keyOfAlias(name))
		if err != nil {
			return 0, err
		}
		if a != nil && a.Bucket == id {
			return rev, nil
		}
		if a != nil {
			if _, _, err := s.Bucket(ctx, a.Bucket); err == nil {
				return 0, nameTaken(name)
			} else if !fault.Is(err, fault.NotFound) {
				return 0, err
			}
		}
		rev, err = s.put(ctx, keyOfAlias(name), catalog.Alias{Bucket: id}, rev)
		if err == nil {
			return rev, s.keepAlias(ctx, id, name, rev)
		}
		if !fault.Is(err, fault.Conflict) || try == casAttempts {
			return 0, err
		}
	}
}

// keepAlias takes a new alias back if the bucket was deleted meanwhile: the
// deletion may have missed it.
func (s *Store) keepAlias(ctx context.Context, id object.BucketID, name string, rev catalog.Revision) error {
	_, _, gone := s.Bucket(ctx, id)
	if !fault.Is(gone, fault.NotFound) {
		return gone
	}
	if _, err := s.remove(ctx, keyOfAlias(name), rev); err != nil && !fault.Is(err, fault.Conflict) {
		return err
	}
	return gone
}

// RemoveAlias takes a global name from a bucket. NotFound: it has no such name.
func (s *Store) RemoveAlias(ctx context.Context, id object.BucketID, name string) (catalog.Revision, error) {
	if err := catalog.ValidBucketName(name); err != nil {
		return 0, err
	}
	for try := 0; ; try++ {
		a, rev, err := load[catalog.Alias](ctx, s, keyOfAlias(name))
		if err != nil {
			return 0, err
		}
		if a == nil || a.Bucket != id {
			return 0, fault.New(fault.NotFound, "bucket %s has no global alias %q", id, name)
		}
		rev, err = s.remove(ctx, keyOfAlias(name), rev)
		if !fault.Is(err, fault.Conflict) || try == casAttempts {
			return rev, err
		}
	}
}

// AddLocalAlias gives a bucket a name that only one key knows.
func (s *Store) AddLocalAlias(ctx context.Context, id object.BucketID, keyID, name string) (catalog.Revision, error) {
	if err := catalog.ValidBucketName(name); err != nil {
		return 0, err
	}
	if _, _, err := s.Bucket(ctx, id); err != nil {
		return 0, err
	}
	_, rev, err := s.UpdateKey(ctx, keyID, func(k *catalog.Key) error {
		have, ok := k.Aliases[name]
		if ok && have == id {
			return catalog.ErrUnchanged
		}
		if ok {
			if _, _, err := s.Bucket(ctx, have); err == nil {
				return nameTaken(name)
			} else if !fault.Is(err, fault.NotFound) {
				return err
			}
		}
		if k.Aliases == nil {
			k.Aliases = map[string]object.BucketID{}
		}
		k.Aliases[name] = id
		return nil
	})
	return rev, err
}

// RemoveLocalAlias takes a key's own name for a bucket away.
func (s *Store) RemoveLocalAlias(ctx context.Context, id object.BucketID, keyID, name string) (catalog.Revision, error) {
	_, rev, err := s.UpdateKey(ctx, keyID, func(k *catalog.Key) error {
		if have, ok := k.Aliases[name]; !ok || have != id {
			return fault.New(fault.NotFound, "key %s has no alias %q of bucket %s", keyID, name, id)
		}
		delete(k.Aliases, name)
		return nil
	})
	return rev, err
}
