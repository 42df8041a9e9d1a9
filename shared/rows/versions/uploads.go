package versions

import (
	"context"
	"errors"
	"iter"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Whoever ends an upload (makes the object, or throws the parts away) holds it
// first: nobody else may end it for HoldTime, and the verifier counts all its
// manifests as alive. The holder gives up after EndTime; the difference allows
// for clocks that disagree.
const (
	EndTime  = 30 * time.Second
	HoldTime = 75 * time.Second

	// partRows is how many part rows a scan asks for.
	partRows = 1000
)

// Uploads ends unfinished uploads. Safe for concurrent use.
type Uploads struct {
	Rows metaapi.Rows
	Now  func() time.Time
}

// HeldUpload is an upload that its holder, and nobody else, is ending.
type HeldUpload struct {
	Bucket   object.BucketID
	Key      string
	ID       object.VersionID
	Head     record.UploadHead
	Metadata record.Metadata
	// Attributes are those that the object gets.
	Attributes record.Attributes
	// InDoubt is set if the write of an earlier completion may still take effect: see Store.Fence.
	// GiveUp passes it on to the next holder.
	InDoubt bool
}

// expiredHold marks an upload as in doubt, like the hold of a process that has crashed.
var expiredHold = time.UnixMilli(1)

// ErrHeld says that somebody else is ending the upload.
var ErrHeld = errors.New("the upload is being completed or aborted; try again")

// Hold takes an upload for the caller. Errors: NotFound (there is no such
// upload), ErrHeld, of kind Unavailable.
func (u Uploads) Hold(ctx context.Context, bucket object.BucketID, key string, id object.VersionID) (held HeldUpload, err error) {
	now := u.Now().Truncate(time.Millisecond) // as it is stored: GiveUp compares
	held.Bucket, held.Key, held.ID = bucket, key, id
	_, err = u.Rows.Update(ctx, record.UploadKey(bucket, key, id), func(current metaapi.Row) (*metaapi.Value, error) {
		if current.Value == nil {
			return nil, fault.New(fault.NotFound, "no upload %s", id)
		}
		var err error
		if held.Head, err = record.DecodeUploadHead(current.Value.Head); err != nil {
			return nil, err
		}
		if held.Head.CompletingUntil.After(now) {
			return nil, fault.Wrap(fault.Unavailable, ErrHeld, "upload %s", id)
		}
		if held.Metadata, held.Attributes, err = record.DecodeUploadBody(current.Value.Body); err != nil {
			return nil, err
		}
		held.InDoubt = held.Head.Completing()
		held.Head.CompletingUntil = now.Add(HoldTime)
		value := *current.Value
		value.Head = held.Head.Append(nil)
		return &value, nil
	})
	return held, err
}

// Fence decides every earlier write of an object whose outcome is unknown: each has taken effect when
// Fence returns, or never will. A read is not enough, because it can miss a write at a minority.
func (s Store) Fence(ctx context.Context, at Location) error {
	_, err := s.Rows.Update(ctx, record.ObjectKey(at.Bucket, at.Key), func(current metaapi.Row) (*metaapi.Value, error) {
		return current.Value, nil
	})
	return err
}

// errNotHeld ends an attempt to give up what another holds by now.
var errNotHeld = errors.New("not held any more")

// GiveUp lets others end the upload.
func (u Uploads) GiveUp(ctx context.Context, held HeldUpload) error {
	_, err := u.Rows.Update(ctx, record.UploadKey(held.Bucket, held.Key, held.ID), func(current metaapi.Row) (*metaapi.Value, error) {
		if current.Value == nil {
			return nil, errNotHeld
		}
		head, err := record.DecodeUploadHead(current.Value.Head)
		if err != nil {
			return nil, err
		}
		if !head.CompletingUntil.Equal(held.Head.CompletingUntil) {
			return nil, errNotHeld
		}
		head.CompletingUntil = time.Time{}
		if held.InDoubt {
			head.CompletingUntil = expiredHold
		}
		value := *current.Value
		value.Head = head.Append(nil)
		return &value, nil
	})
	if errors.Is(err, errNotHeld) {
		return nil
	}
	return err
}

// Remove removes the rows of a held upload. Its own goes after its parts': as
// long as it is there the rest can be found. A part whose row came between is
// removed here, one that comes later by its own request, which then finds the
// upload gone.
func (u Uploads) Remove(ctx context.Context, held HeldUpload) error {
	if err := u.removeParts(ctx, held); err != nil {
		return err
	}
	if _, err := u.Rows.Put(ctx, record.UploadKey(held.Bucket, held.Key, held.ID), nil); err != nil {
		return err
	}
	return u.removeParts(ctx, held)
}

func (u Uploads) removeParts(ctx context.Context, held HeldUpload) error {
	var failed error
	var gone []metaapi.Change
	for number := range u.Parts(ctx, held.Bucket, held.Key, held.ID, 0, partRows, &failed) {
		gone = append(gone, metaapi.Change{
			Key:    record.PartKey(held.Bucket, held.Key, held.ID, number),
			Decide: func(metaapi.Row) (*metaapi.Value, error) { return nil, nil },
		})
	}
	if failed != nil {
		return failed
	}
	for _, c := range u.Rows.UpdateMany(ctx, gone) {
		if c.Err != nil {
			return c.Err
		}
	}
	return nil
}

// Parts yields the parts of an upload with numbers above after, in order, read
// in pages of up to hint rows. An error ends it and is left in *failed.
func (u Uploads) Parts(ctx context.Context, bucket object.BucketID, key string, id object.VersionID, after, hint int, failed *error) iter.Seq2[int, record.PartHead] {
	return func(yield func(int, record.PartHead) bool) {
		r := metaapi.Range{
			Table: metaapi.Parts, Bucket: bucket, Key: key,
			FromKey: key, FromSub: record.PartSub(id, after), FromExcluded: true,
			Limit: min(hint, partRows),
		}
		for {
			page, err := u.Rows.Scan(ctx, r)
			if err != nil {
				*failed = err
				return
			}
			for _, e := range page.Entries {
				number, ok := record.ParsePartSub(id, e.Sub)
				if !ok {
					return // the rows of this upload are neighbours
				}
				part, err := record.DecodePartHead(e.Head)
				if err != nil {
					*failed = err
					return
				}
				if !yield(number, part) {
					return
				}
				r.FromSub = e.Sub
			}
			if !page.More || len(page.Entries) == 0 {
				return
			}
		}
	}
}
