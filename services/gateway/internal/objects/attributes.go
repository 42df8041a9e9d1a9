package objects

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Tag is an object tag.
type Tag = record.Tag

// Retention protects a version from deletion until a given time.
type Retention = record.Retention

// The retention modes.
const (
	Unlocked   = record.Unlocked
	Governance = record.Governance
	Compliance = record.Compliance
)

// Hold is the legal hold status of a version.
type Hold = record.Hold

// The legal hold statuses: never set, on, and off.
const (
	Unheld = record.Unheld
	Held   = record.Held
	Lifted = record.Lifted
)

// Readers is the group that an object's ACL allows to read the object, in addition to callers that
// have other permissions.
type Readers = record.Readers

// The values of Readers: private, authenticated users, and public.
const (
	Entitled   = record.Entitled
	KeyHolders = record.KeyHolders
	Everybody  = record.Everybody
)

// Attributes are the properties of a version that can change after it was written.
type Attributes struct {
	Tags      []Tag
	Retention Retention
	Hold      Hold
	Readers   Readers
}

// encodeAttributes returns the stored form of a new object's attributes. It fails if
// Config.Attributes reports that the cluster cannot store attributes yet.
func (s *Service) encodeAttributes(b object.BucketID, a Attributes) (record.Attributes, error) {
	tags, err := s.packTags(b, a.Tags)
	r := record.Attributes{Tags: tags, Retention: a.Retention, Hold: s.legalHold(a.Hold), Readers: a.Readers}
	if err == nil && r != (record.Attributes{}) && s.cfg.Attributes != nil {
		err = s.cfg.Attributes()
	}
	return r, err
}

// legalHold returns the legal hold status to store. The status Lifted (off) is stored as Unheld
// (never set) until every process can decode Lifted.
func (s *Service) legalHold(h Hold) Hold {
	if h == Lifted && s.cfg.Lifts != nil && !s.cfg.Lifts() {
		return Unheld
	}
	return h
}

// Alteration is a change to the attributes of a version. Nil fields are left unchanged.
type Alteration struct {
	Tags      *[]Tag
	Retention *Retention
	Hold      *Hold
	Readers   *Readers
	// Bypass allows shortening or removing a retention in governance mode.
	Bypass bool
}

// ErrLocked means that a retention or a legal hold forbids the operation.
var ErrLocked = versions.ErrLocked

// Alter implements Store.
func (s *Service) Alter(ctx context.Context, at Location, to Alteration) (Info, error) {
	if err := checkKey(at.Key); err != nil {
		return Info{}, err
	}
	if s.cfg.Attributes != nil {
		if err := s.cfg.Attributes(); err != nil {
			return Info{}, err
		}
	}
	if to.Hold != nil {
		to.Hold = new(s.legalHold(*to.Hold))
	}
	var tags record.Tags
	if to.Tags != nil {
		var err error
		if tags, err = s.packTags(at.Bucket, *to.Tags); err != nil {
			return Info{}, err
		}
	}
	leave, err := s.admit(at.Bucket)
	if err != nil {
		return Info{}, err
	}
	defer leave()
	var head record.ObjectHead
	_, err = s.change(ctx, at, func(c *versions.Change) error {
		found, err := findAlterable(c, at)
		if err != nil {
			return err
		}
		head = *found
		return c.Alter(head.Name(), func(a *record.Attributes) error {
			err := to.apply(a, tags, c.RetentionTime(a.Retention))
			s.stampChanges(at, a, to)
			head.Attributes = *a
			return err
		})
	})
	return s.info(at, found{head: head}), err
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
