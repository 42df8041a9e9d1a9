package objects

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// alterer changes the tags, locks and ACL of versions.
type alterer struct {
	*settings
	fence     *fence
	sealer    *sealer
	describer *describer
	committer *committer
}

// Alter implements Store.
func (s *alterer) Alter(ctx context.Context, at Location, to Alteration) (Info, error) {
	if err := checkKey(at.Key); err != nil {
		return Info{}, err
	}
	if to.Hold != nil {
		to.Hold = new(*to.Hold)
	}

	var tags record.Tags
	if to.Tags != nil {
		var err error
		if tags, err = s.sealer.packTags(at.Bucket, *to.Tags); err != nil {
			return Info{}, err
		}
	}

	leave, err := s.fence.admit(at.Bucket)
	if err != nil {
		return Info{}, err
	}
	defer leave()

	var head record.ObjectHead
	err = s.committer.change(ctx, at, func(c *versions.Change) error {
		found, err := findAlterable(c, at)
		if err != nil {
			return err
		}
		head = *found
		return c.Alter(head.Name(), func(a *record.Attributes) error {
			s.stampChanges(at, a, to)
			err := to.apply(a, tags, c.RetentionTime(a.Retention))
			head.Attributes = *a
			return err
		})
	})
	return s.describer.info(at, found{head: head}), err
}

// findAlterable returns the version at the given location. It fails for a delete marker.
func findAlterable(c *versions.Change, at Location) (*record.ObjectHead, error) {
	head := c.Latest()
	if at.VersionID != "" {
		name, ok := record.ParseVersionName(at.VersionID)
		if !ok {
			return nil, invalidVersion(at.VersionID)
		}
		found, err := c.Find(name)
		if err != nil {
			return nil, err
		}
		head = found
	}

	switch {
	case head == nil:
		return nil, noSuchKey(at.Key)
	case head.Marker:
		return nil, deleteMarker(at)
	}
	return head, nil
}

// apply makes the alteration to the given attributes. The parameter `tags` is the stored form of
// the alteration's tags.
func (to Alteration) apply(a *record.Attributes, tags record.Tags, now time.Time) error {
	if to.Tags != nil {
		a.Tags = tags
	}
	if to.Hold != nil {
		a.Hold = *to.Hold
	}
	if to.Readers != nil {
		a.Readers = *to.Readers
	}
	if to.Retention == nil {
		return nil
	}

	if !mayRetain(a.Retention, *to.Retention, now, to.Bypass) {
		return fault.Wrap(fault.Denied, ErrLocked, "it is retained until %s", a.Retention.Until.Format(time.RFC3339))
	}
	a.Retention = *to.Retention
	return nil
}

// mayRetain reports whether a requested retention may replace the current retention. An unexpired
// retention can always be extended. Any other change to an unexpired retention needs governance
// mode and the bypass flag.
func mayRetain(have, want Retention, now time.Time, bypass bool) bool {
	lasts := have.Mode != Unlocked && now.Before(have.Until)
	longer := want.Mode == have.Mode && !want.Until.Before(have.Until)
	return !lasts || longer || have.Mode == Governance && bypass
}

// stampChanges records when each altered attribute changed, so that replicating stores can tell
// which value is newer. It precedes the alteration. Tags that stay the same keep their timestamp,
// because a rewind reports every later one. Lifting a legal hold that the version does not have keeps the
// timestamp too, or it would lift a hold that another store has placed meanwhile.
func (s *alterer) stampChanges(at Location, a *record.Attributes, to Alteration) {
	if !s.versioning(at.Bucket).Visible() {
		return
	}
	now := uint64(s.wallClock().UnixMicro())
	if to.Tags != nil && !s.hasTags(at, a, *to.Tags) {
		a.Changed.Tags = max(now, a.Changed.Tags+1)
	}
	if to.Retention != nil {
		a.Changed.Retention = max(now, a.Changed.Retention+1)
	}
	if to.Hold != nil && (*to.Hold == Held || a.Hold == Held) {
		a.Changed.Hold = max(now, a.Changed.Hold+1)
	}
}

// hasTags reports whether a version has exactly the given tags, in any order. Tags that cannot be
// decrypted count as different, so that they can be replaced.
func (s *alterer) hasTags(at Location, a *record.Attributes, want []Tag) bool {
	have, err := s.sealer.openTags(at.Bucket, a.Tags)
	dropped := func(t Tag) bool { return !slices.Contains(want, t) }
	return err == nil && len(have) == len(want) && !slices.ContainsFunc(have, dropped)
}
