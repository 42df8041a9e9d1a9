package control

import (
	"context"
	"errors"
	"maps"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// AllowKeys is Allow for several keys, with one write of the bucket's record.
func (s *Store) AllowKeys(ctx context.Context, id object.BucketID, keyIDs []string, p catalog.Permission) (catalog.Revision, error) {
	for _, keyID := range keyIDs {
		if _, err := s.Key(ctx, keyID); err != nil {
			return 0, err
		}
	}

	rev, err := s.permit(ctx, id, keyIDs, func(have catalog.Permission) catalog.Permission { return have.With(p) })
	if err != nil {
		return 0, err
	}

	// A concurrent deletion of a key may have missed this bucket.
	var deleted error
	for _, keyID := range keyIDs {
		switch _, err := s.Key(ctx, keyID); {
		case errors.Is(err, catalog.ErrNoSuchKey):
			rev, deleted = 0, err
			if _, err := s.permit(ctx, id, []string{keyID}, func(catalog.Permission) catalog.Permission { return catalog.Permission{} }); err != nil {
				return 0, err
			}
		case err != nil:
			return 0, fault.Wrap(fault.Indeterminate, err, "allow %s on %s", keyID, id)
		}
	}
	return rev, deleted
}

// DenyKeys is Deny for several keys, with one write of the bucket's record.
func (s *Store) DenyKeys(ctx context.Context, id object.BucketID, keyIDs []string, p catalog.Permission) (catalog.Revision, error) {
	return s.permit(ctx, id, keyIDs, func(have catalog.Permission) catalog.Permission { return have.Without(p) })
}

func (s *Store) permit(ctx context.Context, id object.BucketID, keyIDs []string, change func(catalog.Permission) catalog.Permission) (catalog.Revision, error) {
	_, rev, err := s.UpdateBucket(ctx, id, func(b *catalog.Bucket) error {
		next := map[string]catalog.Permission{}
		maps.Copy(next, b.Keys)
		for _, keyID := range keyIDs {
			next[keyID] = change(next[keyID])
			if next[keyID] == (catalog.Permission{}) {
				delete(next, keyID)
			}
		}
		if maps.Equal(next, b.Keys) {
			return catalog.ErrUnchanged
		}
		b.Keys = next
		return nil
	})
	return rev, err
}
