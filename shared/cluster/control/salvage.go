package control

import (
	"cmp"
	"context"
	"maps"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
)

// FormerBucket holds the properties of a bucket that its objects depend on. It grants no access.
type FormerBucket struct {
	ID         object.BucketID     `json:"id"`
	Name       string              `json:"name"`
	Versioning setting.Versioning  `json:"versioning,omitempty"`
	ObjectLock *setting.ObjectLock `json:"objectLock,omitempty"`
}

// Bucket describes a bucket of the copy. It returns nil if there is no such bucket.
func (c *Copy) Bucket(id object.BucketID) (*FormerBucket, error) {
	r, found := get(c.state.records, keyOfBucket(id))
	if !found || !r.exists() {
		return nil, nil
	}
	b, err := decodeRecord[catalog.Bucket](r.value())
	if err != nil {
		return nil, err
	}

	former := &FormerBucket{ID: id, Versioning: b.Versioning, ObjectLock: b.ObjectLock}
	for name := range scanIndex(c.state.index, aliasPrefix(id)) {
		former.Name = cmp.Or(former.Name, name)
	}
	return former, nil
}

// ReviveBucket creates a bucket with its former id, unless it exists, and gives it the name.
func (s *Store) ReviveBucket(ctx context.Context, former FormerBucket, now time.Time) (catalog.Revision, error) {
	b := catalog.Bucket{ID: former.ID, Created: now.UTC(), HistoryFrom: now.UTC(), Guarded: former.Versioning != setting.Unversioned}
	b.Versioning = former.Versioning
	b.ObjectLock = former.ObjectLock
	value, err := encodeRecord(b)
	if err != nil {
		return 0, err
	}

	if _, err := s.Adopt(ctx, []Record{{Key: keyOfBucket(b.ID), Value: value}}, true); err != nil {
		return 0, err
	}
	return s.AddAlias(ctx, b.ID, former.Name)
}

// UpdateBehind lets a function edit catalog.Ages.Behind. It may be called more than once.
func (s *Store) UpdateBehind(ctx context.Context, edit func(map[string]time.Time)) (catalog.Revision, error) {
	return upsert(ctx, s, keyAges, func(a *catalog.Ages) error {
		next := map[string]time.Time{}
		maps.Copy(next, a.Behind)
		edit(next)
		if maps.Equal(next, a.Behind) {
			return catalog.ErrUnchanged
		}
		a.Behind = next
		return nil
	})
}
