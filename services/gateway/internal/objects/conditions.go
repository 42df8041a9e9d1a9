package objects

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// checker evaluates the Guard and the write preconditions of a request against a stored version.
type checker struct {
	*settings
	sealer *sealer
}

// isSource reports whether the object is unchanged since it was read as the source of a copy onto
// itself.
func (c *WriteConditions) isSource(now *record.ObjectHead) bool {
	return now != nil && now.Version == c.source.Version && (c.newTags || now.Tags == c.source.Tags)
}

// authorize passes the version at a location to the location's Guard. head is nil if there is no
// such version.
func (s *checker) authorize(ctx context.Context, at Location, head *record.ObjectHead) error {
	if at.Guard == nil {
		return nil
	}
	if head == nil {
		return at.Guard.Check(ctx, nil, nil)
	}

	tags, err := s.sealer.openTags(at.Bucket, head.Tags)
	return at.Guard.Check(ctx, tags, err)
}

// authorizeRow is like authorize for the latest version in an object's row.
func (s *checker) authorizeRow(ctx context.Context, at Location, row metaapi.Row) error {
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
func (s *checker) authorizeChange(ctx context.Context, at Location, c *versions.Change) error {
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

// check decides whether a write may go ahead over the committed row. A delete marker is
// no object.
func (s *checker) check(c WriteConditions, key string, current metaapi.Row) error {
	if c.IsZero() {
		return nil
	}

	deleted := time.Time{}
	var head *record.ObjectHead
	if current.Value != nil {
		h, err := record.DecodeObjectHead(current.Value.Head)
		if err != nil {
			return err
		}
		head = &h
		if h.Marker {
			head, deleted = nil, h.Modified
		}
	} else if current.Blind {
		// Only a deletion without conditions is noticed. Others look like the work of
		// whoever collects the blocks of old versions, which rewrites such a row: both are
		// decided at a ballot. For those the condition holds, and that is enough.
		deleted = time.UnixMicro(current.Tag.Time).Truncate(time.Millisecond) // as Since is kept
	}
	return s.checkHead(c, key, head, deleted)
}

// checkHead is check for an object's head: nil if there is none, since it was deleted.
func (s *checker) checkHead(c WriteConditions, key string, head *record.ObjectHead, deleted time.Time) error {
	switch {
	case c.source != nil && !c.isSource(head):
		return errSourceChanged
	case head == nil && c.IfMatch != "":
		return noSuchKey(key)
	case head == nil:
		if !c.Since.IsZero() && deleted.After(c.Since) {
			return conflict(key, IfNoneMatch)
		}
		return nil
	case c.IfNoneMatchAny:
		return unfulfilled(IfNoneMatch)
	case c.Size != nil && *c.Size != head.Size:
		return unfulfilled(IfSize)
	case !c.Modified.IsZero() && !c.Modified.Equal(head.Modified) && !c.Modified.Equal(head.Modified.Truncate(time.Second)):
		return unfulfilled(IfModifiedAt)
	case c.IfMatch == "":
		return nil
	}

	if want := bareETag(c.IfMatch); want != "*" {
		if have, err := s.sealer.etag(head); err != nil {
			return err
		} else if want != have {
			return unfulfilled(IfMatch)
		}
	}

	if !c.Since.IsZero() && head.Modified.After(c.Since) {
		return conflict(key, IfMatch)
	}
	return nil
}

// sameETag returns a function that reports whether a local version may have the replica's content. An
// ETag whose key is missing may be any.
func (r *Replica) sameETag(s *sealer) func(*record.ObjectHead) bool {
	return func(found *record.ObjectHead) bool {
		have, err := s.etag(found)
		return err != nil || r.hasETag(have)
	}
}

func (r *Replica) hasETag(etag string) bool { return etag == r.ETag || etag == r.contentETag }
