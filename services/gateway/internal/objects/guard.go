package objects

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// Guard authorizes an operation on the very version that it reads or changes. Policies can depend on
// an object's tags, and the object may be replaced or tagged after the request was first authorized.
type Guard interface {
	// Check returns an error if the operation is not allowed on a version with the given tags. A
	// missing version has no tags. unreadable is the error of decrypting the tags, if any.
	//
	// A read calls Check before it reveals anything about the version. A write calls Check in every
	// attempt of its compare-and-set.
	Check(ctx context.Context, tags []Tag, unreadable error) error
	// UsesTags reports whether the authorization has depended on the tags so far. If not, a write may
	// skip Check, and replace the object without reading it.
	UsesTags() bool
}

// needsCheck reports whether a write must read the version that it replaces.
func (l Location) needsCheck() bool { return l.Guard != nil && l.Guard.UsesTags() }

// SameVersion reports whether two locations name the same object and version id.
func (l Location) SameVersion(other Location) bool {
	return l.object() == other.object() && l.VersionID == other.VersionID
}

// authorize passes the version at a location to the location's Guard. head is nil if there is no
// such version.
func (s *Service) authorize(ctx context.Context, at Location, head *record.ObjectHead) error {
	if at.Guard == nil {
		return nil
	}
	if head == nil {
		return at.Guard.Check(ctx, nil, nil)
	}

	tags, err := s.openTags(at.Bucket, head.Tags)
	return at.Guard.Check(ctx, tags, err)
}

// authorizeRow is like authorize for the latest version in an object's row.
func (s *Service) authorizeRow(ctx context.Context, at Location, row metaapi.Row) error {
	if row.Value == nil {
		return s.authorize(ctx, at, nil)
	}

	head, err := record.DecodeObjectHead(row.Value.Head)
	if err != nil {
		return err
	}
	return s.authorize(ctx, at, &head)
}

// authorizeChange is like authorize, and finds the version in a pending change.
func (s *Service) authorizeChange(ctx context.Context, at Location, c *versions.Change) error {
	if at.Guard == nil || at.VersionID == "" {
		return s.authorize(ctx, at, c.Current())
	}

	name, ok := record.ParseVersionName(at.VersionID)
	if !ok {
		return invalidVersion(at.VersionID)
	}
	head, err := c.Find(name)
	if err != nil && !errors.Is(err, versions.ErrNoSuchVersion) {
		return err
	}
	return s.authorize(ctx, at, head)
}
