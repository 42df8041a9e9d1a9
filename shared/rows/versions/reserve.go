package versions

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// ErrOvertaken says that another version was added after an id was reserved.
var ErrOvertaken = fault.New(fault.Unavailable, "the object was written by another request meanwhile; repeat the request")

// Reserve returns a version id that sorts above all present versions of an object. It stores nothing.
func (s Store) Reserve(ctx context.Context, at Location) (name record.VersionName, _ error) {
	latest, err := s.Latest(ctx, at)
	if err != nil {
		return name, err
	}

	name.Serial = uint64(max(s.Now().UnixMicro(), 1))
	if latest != nil {
		name.Serial = max(name.Serial, latest.Serial+1)
	}
	unique := object.NewVersionID()
	copy(name.Unique[:], unique[:])
	return name, nil
}

// PutReserved is Put for a version with an id from Reserve. The id orders the version, and the commit
// dates it. Errors: ErrOvertaken.
func (c *Change) PutReserved(head record.ObjectHead, content []byte, name record.VersionName) error {
	if newest := c.Latest(); newest != nil && newest.Serial >= name.Serial {
		return ErrOvertaken
	}

	head.Given, head.Serial = name, name.Serial
	head.Arrived, head.ByArrival = uint64(max(c.s.Now().UnixMicro(), 1)), true
	c.putLatest(head, content)
	return nil
}
