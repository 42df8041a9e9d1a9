package objects

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/rows/record"
)

// Original describes a version for replication to another store. VersionID is always set.
type Original struct {
	Info
	// Changed has the times of attribute changes: see record.Attributes.
	Changed record.Stamps
}

// Original reads a version or a delete marker for replication, or returns nil if it does not exist.
// Metadata that Hangar encrypted is decrypted.
func (s *reader) Original(ctx context.Context, at Location) (*Original, error) {
	f, err := s.find(ctx, at)
	switch {
	case f.head.Marker:
	case errors.Is(err, ErrNoSuchKey), errors.Is(err, ErrNoSuchVersion):
		return nil, nil
	case err != nil:
		return nil, err
	case f.body.Metadata.Lock == "":
		if err := s.sealer.unlock(at, &f, nil); err != nil {
			return nil, err
		}
	}

	o := &Original{Info: s.describer.info(at, f), Changed: f.head.Changed}
	o.VersionID = f.head.Name().String()
	if o.PartCount > 0 {
		for _, p := range f.body.Parts {
			o.Parts = append(o.Parts, describePart(&o.Info, p))
		}
	}
	return o, nil
}
