package control

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Deleting a bucket takes three steps, each of which leaves something that
// anybody can carry on from after a crash:
//
//  1. MarkDeleting: the bucket refuses writes. Once every gateway knows, look
//     whether it is empty. Unmark takes the mark back.
//  2. Condemn, while that mark stands: final. No View shows the bucket. It fails
//     with Conflict when the mark was taken back meanwhile, by whoever took its
//     maker for dead. What else is changed of the bucket makes no difference.
//  3. Clear: names first, the record last, so that a name never points to a
//     bucket that is gone.

// Mark tells the deletions of a bucket apart: no two have begun at the same time.
type Mark struct {
	// Since is the StateSince of the bucket's record.
	Since time.Time
	// Revision is what every process must know before the bucket is looked into.
	Revision catalog.Revision
}

// MarkDeleting begins a deletion. Conflict: one is under way.
func (s *Store) MarkDeleting(ctx context.Context, id object.BucketID, now time.Time) (Mark, error) {
	b, rev, err := s.UpdateBucket(ctx, id, func(b *catalog.Bucket) error {
		if b.State == catalog.BucketDeleting {
			return fault.New(fault.Conflict, "bucket %s is being deleted", id)
		}
		if !now.After(b.StateSince) { // by another clock
			now = b.StateSince.Add(1)
		}
		b.State, b.StateSince = catalog.BucketDeleting, now.UTC()
		return nil
	})
	if err != nil {
		return Mark{}, err
	}
	return Mark{b.StateSince, rev}, nil
}

// Unmark ends a deletion with nothing deleted. Conflict: it has ended.
func (s *Store) Unmark(ctx context.Context, id object.BucketID, mark Mark, now time.Time) (catalog.Revision, error) {
	return s.leaveDeleting(ctx, id, mark, catalog.BucketActive, now)
}

// Condemn makes a deletion final. Conflict: it has ended.
func (s *Store) Condemn(ctx context.Context, id object.BucketID, mark Mark, now time.Time) (catalog.Revision, error) {
	return s.leaveDeleting(ctx, id, mark, catalog.BucketDeleted, now)
}

func (s *Store) leaveDeleting(ctx context.Context, id object.BucketID, mark Mark, to catalog.BucketState, now time.Time) (catalog.Revision, error) {
	_, rev, err := s.UpdateBucket(ctx, id, func(b *catalog.Bucket) error {
		if b.State != catalog.BucketDeleting || !b.StateSince.Equal(mark.Since) {
			return fault.New(fault.Conflict, "the deletion of bucket %s was finished or cancelled by another request", id)
		}
		if !now.After(b.StateSince) {
			now = b.StateSince.Add(1)
		}
		b.State, b.StateSince = to, now.UTC()
		return nil
	})
	return rev, err
}

// Clear removes what is left of a condemned bucket; v must show it as deleted.
func (s *Store) Clear(ctx context.Context, v *View, id object.BucketID) (catalog.Revision, error) {
	if !v.WasDeleted(id) {
		return 0, fault.New(fault.Invalid, "bucket %s is not marked for deletion", id)
	}
	for name := range scanIndex(v.index, aliasPrefix(id)) {
		if _, err := s.RemoveAlias(ctx, id, name); err != nil && !fault.Is(err, fault.NotFound) {
			return 0, err
		}
	}
	for _, l := range v.localAliases(id) {
		if _, err := s.RemoveLocalAlias(ctx, id, l.KeyID, l.Name); err != nil && !fault.Is(err, fault.NotFound) {
			return 0, err
		}
	}
	b, rev, err := load[catalog.Bucket](ctx, s, keyOfBucket(id))
	if err != nil || b == nil {
		return rev, err
	}
	next, err := s.remove(ctx, keyOfBucket(id), rev)
	if fault.Is(err, fault.Conflict) {
		return rev, nil // somebody else clears it: a condemned record changes no more
	}
	return next, err
}
