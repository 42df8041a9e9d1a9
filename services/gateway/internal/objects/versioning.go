package objects

import (
	"context"
	"errors"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Versioning is a bucket's versioning state. The state determines whether replaced and deleted
// objects are kept.
type Versioning uint8

// The versioning states. See docs/adr/0029.
const (
	// Unversioned discards replaced objects. In an unversioned bucket, unconditional writes do not
	// read the row that they replace.
	Unversioned Versioning = iota
	// Guarded discards replaced objects as Unversioned does, but every write reads the object's row
	// first. A bucket passes through Guarded while versioning is being enabled.
	Guarded
	// Enabled keeps all versions.
	Enabled
	// Suspended keeps the versions that have an id, and replaces the null version.
	Suspended
)

// Visible reports whether clients see version ids in this state.
func (v Versioning) Visible() bool { return v == Enabled || v == Suspended }

func (s *Service) versioning(b object.BucketID) Versioning {
	if s.cfg.Versioning == nil {
		return Unversioned
	}
	return s.cfg.Versioning(b)
}

// object returns the location of the object, without the version id.
func (l Location) object() versions.Location { return versions.Location{Bucket: l.Bucket, Key: l.Key} }

// errGuarded aborts a write that does not read the object's row, if the bucket has left the state
// Unversioned since the write began.
var errGuarded = fault.New(fault.Unavailable, "versioning was enabled on the bucket during the request")

// errNeedsCheck aborts a write that does not read the object's row, if a policy depends on the tags
// in that row.
var errNeedsCheck = fault.New(fault.Unavailable, "a policy began to depend on the object's tags during the request")

// checkBlind returns errGuarded or errNeedsCheck if a write must read the row that it replaces.
func (s *Service) checkBlind(at Location) error {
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
	s  *Service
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
func (s *Service) putBlind(ctx context.Context, at Location, value *metaapi.Value) (metaapi.Written, error) {
	if err := s.checkBlind(at); err != nil {
		return metaapi.Written{}, err
	}

	if a := metaapi.AdmissionOf(ctx); a != nil {
		ctx = metaapi.WithAdmission(ctx, &blindAdmission{a, s, at})
	}
	return s.rows.Put(ctx, record.ObjectKey(at.Bucket, at.Key), value)
}

// change applies the given function to the versions of an object, releases the content of removed
// versions, and records the change for notifications and replication.
func (s *Service) change(ctx context.Context, at Location, decide func(*versions.Change) error) (versions.Outcome, error) {
	teller := s.newChangeRecorder(ctx, at)
	var last *versions.Change
	out, err := s.versions.Update(teller.Context(ctx), at.object(), teller.Deciding(func(c *versions.Change) error {
		last = c
		if err := s.authorizeChange(ctx, at, c); err != nil {
			return err
		}
		return decide(c)
	}))
	if err != nil {
		return out, translateVersionError(at, err)
	}
	clean, done := cleanupContext(ctx)
	defer done()
	s.logCleanup(ctx, "cannot remove the rows of a deleted version; the versions repair will remove them", s.versions.Tidy(clean, out))
	for i := range out.Removed {
		s.released(at, &out.Removed[i], out.Settled != nil)
	}
	return out, teller.committed(ctx, out.Tag, func(late *events.Teller) error {
		return late.Deciding(func(*versions.Change) error { return nil })(last)
	})
}

// translateVersionError converts errors of package versions into this package's errors.
func translateVersionError(at Location, err error) error {
	if errors.Is(err, versions.ErrNoSuchVersion) {
		return noSuchVersion(at)
	}
	return err
}

// putVersion makes the given head and body the latest version of an object, if the preconditions
// hold. For a version with an id, the separate row that describes its content is written while the
// object's row is being read. The separate row therefore costs no round trip, either now or when
// the version is replaced.
func (s *Service) putVersion(ctx context.Context, at Location, head *record.ObjectHead, body []byte, cond WriteConditions, mode Versioning) error {
	head.Named = mode == Enabled
	if head.Apart = head.Named; head.Named {
		if err := s.applyDefaultRetention(at, head); err != nil {
			return err
		}
	}
	return s.addVersion(ctx, at, head, body, cond, func(c *versions.Change) error { return c.Put(*head, body) })
}

// applyDefaultRetention gives a new version its bucket's default retention, unless the version
// already has a retention.
func (s *Service) applyDefaultRetention(at Location, head *record.ObjectHead) (err error) {
	if s.cfg.Retention != nil && head.Retention.Mode == record.Unlocked {
		head.Retention, err = s.cfg.Retention(at.Bucket, s.now())
	}
	return err
}

// addVersion adds a version to the object with the given callback, if the preconditions hold.
// addVersion updates *head to the stored value.
func (s *Service) addVersion(ctx context.Context, at Location, head *record.ObjectHead, body []byte, cond WriteConditions, add func(*versions.Change) error) error {
	var made *record.ObjectHead
	var writing sync.WaitGroup
	var failed error
	if head.Apart {
		writing.Go(func() { failed = s.versions.ContentRow(ctx, at.object(), head, body) })
	}
	_, err := s.change(ctx, at, func(c *versions.Change) error {
		if err := s.check(cond, at.Key, c.Row); err != nil {
			return err
		}
		if writing.Wait(); failed != nil {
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
			s.versions.DropContentRow(clean, at.object(), head))
	}
	return err
}

// deleteLatest handles a delete without a version id.
func (s *Service) deleteLatest(ctx context.Context, at Location, cond WriteConditions, mode Versioning) (Deleted, error) {
	out, err := s.change(ctx, at, func(c *versions.Change) error {
		if err := s.check(cond, at.Key, c.Row); err != nil {
			return err
		}
		if mode.Visible() {
			return c.Mark(mode == Enabled)
		}
		if c.Current() == nil {
			return errNoChange
		}
		_, err := c.Remove(c.Current().Name(), false)
		return err
	})
	if errors.Is(err, errNoChange) {
		return Deleted{}, nil
	}
	if err != nil || !mode.Visible() {
		return Deleted{}, err
	}
	return Deleted{VersionID: out.Latest.Name().String(), Marker: true}, nil
}

// errNoChange aborts an update that would leave the row unchanged.
var errNoChange = errors.New("there is nothing to change")

// deleteVersion removes the version at the given location, if the preconditions hold for that
// version.
func (s *Service) deleteVersion(ctx context.Context, at Location, cond WriteConditions) (d Deleted, err error) {
	_, err = s.change(ctx, at, func(c *versions.Change) error {
		if name, ok := record.ParseVersionName(at.VersionID); ok && !cond.IsZero() {
			head, err := c.Find(name)
			if err != nil {
				return err
			}
			if err := s.checkHead(cond, at.Key, head, time.Time{}); err != nil {
				return err
			}
		}
		if d = removeVersion(c, at.VersionID, cond.Bypass); d.Err == nil && d.VersionID == "" {
			return errNoChange
		}
		return d.Err
	})
	if errors.Is(err, errNoChange) {
		err = nil
	}
	return Deleted{VersionID: at.VersionID, Marker: d.Marker}, err
}

// DeleteVersions implements Store.
func (s *Service) DeleteVersions(ctx context.Context, targets []Location, bypass bool) []Deleted {
	if len(targets) == 0 {
		return nil
	}

	at := Location{Bucket: targets[0].Bucket, Key: targets[0].Key}
	all := make([]Deleted, len(targets))
	err := checkKey(at.Key)
	if err == nil {
		_, err = s.change(ctx, at, func(c *versions.Change) error {
			changed := false
			for i, target := range targets {
				if err := s.authorizeChange(ctx, target, c); err != nil {
					all[i] = Deleted{Err: err}
					continue
				}
				all[i] = removeVersion(c, target.VersionID, bypass)
				changed = changed || all[i].Err == nil && all[i].VersionID != ""
			}
			if !changed {
				return errNoChange
			}
			return nil
		})
	}
	for i, target := range targets {
		if err != nil && !errors.Is(err, errNoChange) {
			all[i] = Deleted{Err: err}
		}
		all[i].VersionID = target.VersionID
	}
	return all
}

// removeVersion removes a version permanently. A missing version is not an error, and leaves
// VersionID empty.
func removeVersion(c *versions.Change, id string, bypass bool) Deleted {
	name, ok := record.ParseVersionName(id)
	if !ok {
		return Deleted{Err: invalidVersion(id)}
	}
	gone, err := c.Remove(name, bypass)
	switch {
	case errors.Is(err, versions.ErrNoSuchVersion):
		return Deleted{}
	case err != nil:
		return Deleted{Err: err}
	}
	return Deleted{VersionID: id, Marker: gone.Marker}
}

// CheckVersion returns an error if id is not a well-formed version id.
func CheckVersion(id string) error {
	if _, ok := record.ParseVersionName(id); !ok {
		return invalidVersion(id)
	}
	return nil
}

func invalidVersion(id string) error {
	return fault.Wrap(fault.Invalid, &Refusal{Err: ErrInvalidVersion, Version: id}, "Invalid version id specified")
}

func noSuchVersion(at Location) error {
	return fault.Wrap(fault.NotFound, &Refusal{Err: ErrNoSuchVersion, Key: at.Key, Version: at.VersionID}, "version %s of %q", at.VersionID, at.Key)
}
