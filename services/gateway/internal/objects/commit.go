package objects

import (
	"context"
	"errors"
	"sync"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// writeObject makes an object visible, if cond holds and the bucket's quota has
// room for one more object and that many more bytes, less what it replaces. It adds to
// head what that says of a version.
func (s *committer) writeObject(ctx context.Context, at Location, head *record.ObjectHead, body []byte, adds int64, cond WriteConditions) error {
	done, err := s.quotas.reserve(ctx, record.ObjectKey(at.Bucket, at.Key), adds)
	if err != nil {
		return err
	}
	defer done()

	leave, err := s.fence.admit(at.Bucket)
	if err != nil {
		return err
	}
	defer leave()

	if cond.replica != nil {
		return s.insert(ctx, at, head, body, cond)
	}
	if s.versioning(at.Bucket) == Unversioned {
		err = s.replace(ctx, at, objectValue(*head, body), head.Version, cond)
		if !errors.Is(err, errGuarded) {
			return err
		}
	}
	return s.putVersion(ctx, at, head, body, cond, s.versioning(at.Bucket))
}

func objectValue(head record.ObjectHead, body []byte) *metaapi.Value {
	o := record.Object{ObjectHead: head, Content: body}
	return o.Value()
}

// replace writes the row of an object of an unversioned bucket, nil to delete it. What
// was there dies, unless it is the version that is written. Errors: errGuarded, with
// nothing written.
func (s *committer) replace(ctx context.Context, at Location, value *metaapi.Value, version object.VersionID, cond WriteConditions) error {
	r, err := s.planReplacement(ctx, at, value, version, cond)
	if err != nil {
		return err
	}
	written, err := r.write.Apply(ctx, &s.rows)
	return r.finish(ctx, metaapi.Changed{Written: written, Err: err})
}

// insert adds a replica to the versions of its object, and updates *head to the stored value.
// Errors: errDuplicateReplica.
func (s *committer) insert(ctx context.Context, at Location, head *record.ObjectHead, body []byte, cond WriteConditions) error {
	head.Apart = true
	if err := s.applyDefaultRetention(at, head); err != nil {
		return err
	}

	var arrived record.ObjectHead
	err := s.addVersion(ctx, at, head, body, cond, func(c *versions.Change) error {
		found, err := c.Original(head, cond.replica.sameETag(s.sealer))
		switch {
		case err != nil:
			return err
		case found == nil:
			return c.Insert(*head, body)
		case found.Version != head.Version:
			return errDuplicateReplica
		}
		arrived = *found
		return errAlreadyCommitted
	})
	if errors.Is(err, errAlreadyCommitted) {
		*head, err = arrived, nil
	}
	return err
}

// change applies the given function to the versions of an object, releases the content of removed
// versions, and records the change for notifications and replication.
func (s *committer) change(ctx context.Context, at Location, decide func(*versions.Change) error) error {
	v := s.planChange(ctx, at, decide)
	out, err := v.update.Commit()
	if err != nil {
		return translateVersionError(at, err)
	}
	v.cleanUp(ctx, &s.internal.rows, out)
	return v.announce(ctx, out)
}

// putVersion makes the given head and body the latest version of an object, if the preconditions
// hold. For a version with an id, the separate row that describes its content is written while the
// object's row is being read. The separate row therefore costs no round trip, either now or when
// the version is replaced.
func (s *committer) putVersion(ctx context.Context, at Location, head *record.ObjectHead, body []byte, cond WriteConditions, mode Versioning) error {
	head.Named = mode == Enabled
	head.Apart = head.Named
	if head.Named {
		if err := s.applyDefaultRetention(at, head); err != nil {
			return err
		}
	}

	reserved, err := cond.early.beginCommit(head.Named)
	if err != nil {
		return err
	}
	return s.addVersion(ctx, at, head, body, cond, func(c *versions.Change) error {
		if reserved.IsNull() {
			return c.Put(*head, body)
		}
		return c.PutReserved(*head, body, reserved)
	})
}

// addVersion adds a version to the object with the given callback, if the preconditions hold.
// addVersion updates *head to the stored value.
func (s *committer) addVersion(ctx context.Context, at Location, head *record.ObjectHead, body []byte, cond WriteConditions, add func(*versions.Change) error) error {
	var made *record.ObjectHead
	var writing sync.WaitGroup
	var failed error
	if head.Apart {
		writing.Go(func() { failed = s.versions.ContentRow(ctx, at.object(), head, body) })
	}

	err := s.change(ctx, at, func(c *versions.Change) error {
		if err := s.checker.check(cond, at.Key, c.Row); err != nil {
			return err
		}
		writing.Wait()
		if failed != nil {
			return failed
		}
		err := add(c)
		made, _ = c.New()
		return err
	})
	writing.Wait()
	if err == nil {
		*head = *made
		return nil
	}

	if head.Apart && !errors.Is(err, errAlreadyCommitted) && !fault.Is(err, fault.Indeterminate) {
		clean, done := cleanupContext(ctx)
		defer done()
		s.logCleanup(ctx, "cannot remove the content row of a failed write; the versions repair will remove it",
			s.internal.versions.DropContentRow(clean, at.object(), head))
	}
	return err
}
