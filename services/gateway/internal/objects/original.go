package objects

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// Remotes are the replication targets of buckets.
type Remotes interface {
	// Of returns the ids of the targets whose rules may match an object. It must not block.
	Of(b object.BucketID, key string) []string
	// Wake signals that a bucket has changes to replicate. It must not block.
	Wake(object.BucketID)
}

// Original describes a version for replication to another store. VersionID is always set.
type Original struct {
	Info
	// Serial orders the object's versions, and Changed has the times of attribute changes: see
	// record.Attributes.
	Serial  uint64
	Changed record.Stamps
}

// Original reads a version or a delete marker for replication, or returns nil if it does not exist.
// Metadata that Hangar encrypted is decrypted.
func (s *Service) Original(ctx context.Context, at Location) (*Original, error) {
	f, err := s.find(ctx, at)
	switch {
	case f.head.Marker:
	case errors.Is(err, ErrNoSuchKey), errors.Is(err, ErrNoSuchVersion):
		return nil, nil
	case err != nil:
		return nil, err
	case f.body.Metadata.Lock == "":
		if err := s.unlock(at, &f, nil); err != nil {
			return nil, err
		}
	}
	o := &Original{Info: s.info(at, f), Serial: f.head.Serial, Changed: f.head.Changed}
	o.VersionID = f.head.Name().String()
	if o.PartCount > 0 {
		for _, p := range f.body.Parts {
			o.Parts = append(o.Parts, describePart(&o.Info, p))
		}
	}
	return o, nil
}
