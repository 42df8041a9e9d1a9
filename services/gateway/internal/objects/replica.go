package objects

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// replicaReceiver applies the changes that another store replicates to this one.
type replicaReceiver struct {
	*settings
	fence     *fence
	sealer    *sealer
	describer *describer
	committer *committer
}

// ErrOtherVersion means that the object already has a different version with the replica's id.
var ErrOtherVersion = versions.ErrOtherVersion

// replicaTimesEnd is the upper bound for the timestamps of replicas. Version ids can represent a
// few more years.
var replicaTimesEnd = time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)

// StorableTime reports whether a version from another store may have the time t.
func StorableTime(t time.Time) bool { return !t.Before(time.Unix(0, 0)) && t.Before(replicaTimesEnd) }

// StorableSerial reports whether a version from another store may have the given serial.
func StorableSerial(serial uint64) bool { return serial < uint64(replicaTimesEnd.UnixMicro()) }

// withIdentity returns the given attributes with the replica's version id, its order among the
// versions, and the timestamps of its attribute changes.
func (r *Replica) withIdentity(a record.Attributes) record.Attributes {
	a.Replica = true
	a.Named = !r.ID.IsNull()
	a.Given = r.ID
	a.Serial = r.ID.Serial
	a.Changed = r.Changed
	return a
}

// setOrigin gives h the modification time, order and ETag of the source version. setOrigin must be
// called after withIdentity. The ETag is copied because the ETag of an encrypted source is not the
// MD5 of the content. The source's ETag cannot be kept if its part count differs from the
// replica's.
func (r *Replica) setOrigin(h *record.ObjectHead) {
	r.contentETag = etag(h.MD5, h.Parts)
	h.Modified = r.Modified.Truncate(time.Millisecond).UTC()
	h.Replica = !r.Imported
	h.ByArrival = r.ByArrival
	h.Serial = cmp.Or(h.Serial, r.Order, uint64(max(r.Modified.UnixMicro(), 1)))
	if md5, parts, ok := parseETag(r.ETag); ok && parts == h.Parts {
		h.MD5 = md5
	}
}

// parseETag is the inverse of etag.
func parseETag(text string) (md5 [16]byte, parts int, ok bool) {
	digits, count, _ := strings.Cut(text, "-")
	sum, err := hex.DecodeString(digits)
	if err != nil || len(sum) != len(md5) {
		return md5, 0, false
	}
	parts, _ = strconv.Atoi(count) // the comparison below rejects an invalid number
	return [16]byte(sum), parts, etag([16]byte(sum), parts) == text
}

// completeReplica marks the new version as a replica if its multipart upload was created by a
// replication request.
func (s *replicaReceiver) completeReplica(in *CompleteInput, head *record.ObjectHead) error {
	switch r := in.Replica; {
	case r != nil && r.Imported && (!head.Replica || head.Given != r.ID): // an import resumes uploads that it finds, which may be for another version
		return invalid("The upload is not that of version %s.", r.ID)
	case !head.Replica:
		return nil
	case r == nil:
		return fault.New(fault.Denied, "Only replication can complete the upload of a replica.")
	}
	in.If.replica = in.Replica
	in.Replica.setOrigin(head)
	return s.checkReplicasAllowed(in.Location)
}

// mergeDuplicate handles a replicated version that the object already has. The stored content is
// kept, and newer tags and locks are merged. The parameter `sent` holds the replica's version id
// and the MD5 of its content.
func (s *replicaReceiver) mergeDuplicate(ctx context.Context, at Location, sent record.ObjectHead, r *Replica) (Info, error) {
	r.setOrigin(&sent)
	return s.merge(ctx, at, sent.Attributes, r.Warrant, func(c *versions.Change) (*record.ObjectHead, error) {
		found, err := c.Original(&sent, r.sameETag(s.sealer))
		if err != nil {
			return nil, err
		}
		if found == nil {
			return nil, fault.New(fault.Unavailable, "version %s of %q was deleted meanwhile", sent.Name(), at.Key)
		}
		have, err := s.sealer.etag(found)
		if err == nil && (found.Marker || found.Size != sent.Size || !r.hasETag(have)) {
			err = otherVersion(at, sent.Name())
		}
		return found, err
	})
}

func otherVersion(at Location, id record.VersionName) error {
	return fault.Wrap(fault.Conflict, ErrOtherVersion, "version %s of %q", id, at.Key)
}

// merge applies the source store's tags and locks to a local version, if they are newer than the
// local values. The given callback selects the version.
func (s *replicaReceiver) merge(ctx context.Context, at Location, theirs record.Attributes, w versions.Warrant, find func(*versions.Change) (*record.ObjectHead, error)) (Info, error) {
	var head record.ObjectHead
	err := s.committer.change(ctx, at, func(c *versions.Change) error {
		found, err := find(c)
		if err != nil {
			return err
		}
		// The location may name another version: the completion of an upload has no version id.
		if err := s.committer.checker.authorize(ctx, at, found); err != nil {
			return err
		}

		head = *found
		changed, err := c.Merge(head.Name(), theirs, w)
		if err == nil && !changed {
			err = errNoChange
		}
		return err
	})
	if err != nil && !errors.Is(err, errNoChange) {
		return Info{}, err
	}
	return s.describer.headInfo(s.describer.made(at, &head), head), nil
}

// AlterReplica implements Store.
func (s *replicaReceiver) AlterReplica(ctx context.Context, at Location, r Replica, with Attributes) (Info, error) {
	if err := s.checkReplicasAllowed(at); err != nil {
		return Info{}, err
	}

	theirs, err := s.sealer.encodeAttributes(at.Bucket, with)
	if err != nil {
		return Info{}, err
	}

	leave, err := s.fence.admit(at.Bucket)
	if err != nil {
		return Info{}, err
	}
	defer leave()

	at.VersionID = r.ID.String()
	if r.Changed.Tags == 0 && !r.Modified.IsZero() { // MinIO sends no timestamp when a version's initial tags are removed
		r.Changed.Tags = uint64(r.Modified.UnixMicro())
	}

	return s.merge(ctx, at, r.withIdentity(theirs), r.Warrant, func(c *versions.Change) (*record.ObjectHead, error) {
		found, err := findAlterable(c, at)
		if err == nil && r.ID.IsNull() && !r.sameTime(found) {
			err = noSuchVersion(at) // the local null version is not a copy of the source's null version
		}
		return found, err
	})
}

func (r *Replica) sameTime(h *record.ObjectHead) bool {
	return h.Modified.Equal(r.Modified.Truncate(time.Millisecond))
}

// DeleteReplica implements Store.
func (s *replicaReceiver) DeleteReplica(ctx context.Context, at Location, r Replica, marker bool) (Deleted, error) {
	if err := s.checkReplicasAllowed(at); err != nil {
		return Deleted{}, err
	}

	leave, err := s.fence.admit(at.Bucket)
	if err != nil {
		return Deleted{}, err
	}
	defer leave()

	done := Deleted{VersionID: r.ID.String()}
	absent := false
	err = s.committer.change(ctx, at, func(c *versions.Change) error {
		found, err := c.Find(r.ID)
		if err != nil && !errors.Is(err, versions.ErrNoSuchVersion) {
			return err
		}

		absent = found == nil && !marker
		done.Marker = marker || found != nil && found.Marker
		switch {
		case marker && !r.purges(found):
			return r.insertMarker(c, at)
		case found == nil, r.ID.IsNull() && !found.Replica && !r.sameTime(found): // not a copy of the source's version
			return errNoChange
		case marker && !r.MayPurge:
			return fault.New(fault.Denied, "Access Denied")
		}
		_, err = c.Withdraw(r.ID, r.Warrant)
		return err
	})
	if errors.Is(err, errNoChange) {
		err = nil
	}
	if err == nil && absent {
		err = s.committer.versions.DeleteAbsent(ctx, at.object(), r.ID)
	}
	return done, err
}

// purges reports whether a replication request for a delete marker asks to remove an existing
// marker. MinIO sends the same request to create and to remove a marker, except for the timestamp,
// which is later for a removal.
func (r *Replica) purges(found *record.ObjectHead) bool {
	return found != nil && found.Marker && r.ID.Serial == 0 && r.Order == 0 && r.Modified.Truncate(time.Millisecond).After(found.Modified)
}

// insertMarker adds a replicated delete marker. Errors: errNoChange, if the object already has it.
func (r *Replica) insertMarker(c *versions.Change, at Location) error {
	head := record.ObjectHead{Version: object.NewVersionID(), Attributes: r.withIdentity(record.Attributes{Marker: true})}
	r.setOrigin(&head)
	switch found, err := c.Original(&head, nil); {
	case err != nil:
		return err
	case found == nil:
		return c.Insert(head, nil)
	case !found.Marker:
		return otherVersion(at, r.ID)
	}
	return errNoChange
}
