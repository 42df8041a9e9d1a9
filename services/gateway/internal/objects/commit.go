package objects

import (
	"context"
	"errors"
	"sync"
	"time"

	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/rows/versions"
)

// committer writes object rows, together with their outbox records for events and replication.
type committer struct {
	*storage
	fence     *fence
	checker   *checker
	collector *collector
	quotas    *quotas
	meter     *outbox.Meter
	occasion  *events.Occasion
	origin    replication.Identity
}

func (s *committer) newChangeRecorder(ctx context.Context, at Location) *changeRecorder {
	t := &changeRecorder{s: s.storage, meter: s.meter, occasion: s.occasion, at: at}
	t.replicas = replication.TellFrom(ctx, s.origin, s.meter, t.remotes(), at.object(), s.cfg.Now)
	if s.cfg.Notifications != nil {
		t.rules = s.cfg.Notifications(at.Bucket)
		t.Teller = events.TellOn(ctx, s.occasion, s.meter, t.rules, at.object(), s.cfg.Now)
	}
	return t
}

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
	var written metaapi.Written
	teller := s.newChangeRecorder(ctx, at)
	err := teller.Replaces(value)
	if err != nil {
		return err
	}
	if cond.IsZero() {
		written, err = s.putBlind(ctx, teller.scope(), at, value)
	}
	if !cond.IsZero() || errors.Is(err, errNeedsCheck) {
		written, err = teller.rows().Update(ctx, record.ObjectKey(at.Bucket, at.Key), func(current metaapi.Row) (*metaapi.Value, error) {
			if s.versioning(at.Bucket) != Unversioned {
				return nil, errGuarded
			}
			if err := s.checker.authorizeRow(ctx, at, current); err != nil {
				return nil, err
			}
			return value, s.checker.check(cond, at.Key, current)
		})
	}

	if err != nil {
		return err
	}
	s.collector.replaced(at, version, written)
	return teller.committed(ctx, written.Tag, func(late *events.Teller) error { return late.Replaces(value) })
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
		found, err := c.Original(head)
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

// errGuarded aborts a write that does not read the object's row, if the bucket has left the state
// Unversioned since the write began.
var errGuarded = fault.New(fault.Unavailable, "versioning was enabled on the bucket during the request")

// errNeedsCheck aborts a write that does not read the object's row, if a policy depends on the tags
// in that row.
var errNeedsCheck = fault.New(fault.Unavailable, "a policy began to depend on the object's tags during the request")

// checkBlind returns errGuarded or errNeedsCheck if a write must read the row that it replaces.
func (s *committer) checkBlind(at Location) error {
	if s.versioning(at.Bucket) != Unversioned {
		return errGuarded
	}
	if at.needsCheck() {
		return errNeedsCheck
	}
	return nil
}

// blindAdmission is the authorization of a blind write, which does not read the row that it
// replaces. The authorization is valid only while checkBlind passes, so a gateway that was
// partitioned while versioning was being enabled cannot complete the write.
type blindAdmission struct {
	metaapi.Admission
	s  *committer
	at Location
}

// Current implements metaapi.Admission.
func (u *blindAdmission) Current(ctx context.Context, atLeast uint64) (uint64, error) {
	revision, err := u.Admission.Current(ctx, atLeast)
	if err == nil {
		err = u.s.checkBlind(u.at)
	}
	return revision, err
}

// putBlind overwrites an object's row without reading it. Errors: those of checkBlind, with nothing
// written, and those of Rows.Put.
func (s *committer) putBlind(ctx context.Context, scope metaapi.Scope, at Location, value *metaapi.Value) (metaapi.Written, error) {
	if err := s.checkBlind(at); err != nil {
		return metaapi.Written{}, err
	}

	if scope.Admission != nil {
		scope.Admission = &blindAdmission{scope.Admission, s, at}
	}
	return scope.Bind(&s.rows).Put(ctx, record.ObjectKey(at.Bucket, at.Key), value)
}

// change applies the given function to the versions of an object, releases the content of removed
// versions, and records the change for notifications and replication.
func (s *committer) change(ctx context.Context, at Location, decide func(*versions.Change) error) (versions.Outcome, error) {
	teller := s.newChangeRecorder(ctx, at)
	store := s.versions
	store.Rows = teller.rows()

	var last *versions.Change
	began := s.cfg.Now()
	out, err := store.Update(ctx, at.object(), teller.Deciding(func(c *versions.Change) error {
		last = c
		if err := s.checker.authorizeChange(ctx, at, c); err != nil {
			return err
		}
		return decide(c)
	}))
	if err != nil {
		return out, translateVersionError(at, err)
	}
	clean, done := cleanupContext(ctx)
	defer done()
	s.logCleanup(ctx, "cannot remove the rows of a deleted version; the versions repair will remove them", s.internal.versions.Tidy(clean, out))
	s.logCleanup(ctx, "cannot record that an object has lost all versions; a rewind will not report it", s.recordErasure(clean, at, last, began))
	for i := range out.Removed {
		s.collector.released(at, &out.Removed[i], out.Settled != nil)
	}
	return out, teller.committed(ctx, out.Tag, func(late *events.Teller) error {
		return late.Deciding(func(*versions.Change) error { return nil })(last)
	})
}

// recordErasure saves the facts that a rewind needs about the versions that a committed change has
// removed.
func (s *committer) recordErasure(ctx context.Context, at Location, c *versions.Change, began time.Time) error {
	if len(c.Removed()) == 0 || s.versioning(at.Bucket) != Enabled || s.cfg.Erasures == nil || !s.cfg.Erasures() {
		return nil
	}

	records := pointintime.Records{Rows: &s.internal.rows, Bucket: at.Bucket}
	if s.cfg.ExactErasures != nil && s.cfg.ExactErasures() {
		return records.RecordRemovals(ctx, at.Key, c, began)
	}

	gap, erased, err := c.Erased()
	if !erased {
		return err
	}
	return records.AddMergedErasure(ctx, at.Key, gap)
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
	return s.addVersion(ctx, at, head, body, cond, func(c *versions.Change) error { return c.Put(*head, body) })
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

	_, err := s.change(ctx, at, func(c *versions.Change) error {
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
