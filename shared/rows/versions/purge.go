package versions

import (
	"context"
	"errors"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Purger implements blockapi.Purger over the metadata: conditional writes of the
// same rows that a Verifier judges by. Safe for concurrent use.
type Purger struct{ versions Store }

var _ blockapi.Purger = (*Purger)(nil)

// Purger returns a Purger that changes versions through s.
func (s Store) Purger() *Purger { return &Purger{versions: s} }

// Purge implements blockapi.Purger. Either row may be the one that needs the
// blocks: a completion may come between the two looks, so the object, into which
// a part goes, is looked at last.
func (p *Purger) Purge(ctx context.Context, o blockapi.Owner) (blockapi.PurgeResult, error) {
	deleted := blockapi.PurgedNothing
	if o.Part != 0 {
		row, err := p.versions.Rows.Get(ctx, record.UploadKey(o.Bucket, o.Key, o.Version))
		if err != nil {
			return deleted, err
		}
		if row.Value != nil {
			upload, err := record.DecodeUploadHead(row.Value.Head)
			if err != nil {
				return deleted, err
			}
			if upload.Completing() {
				return deleted, fault.New(fault.Conflict, "the upload of %q is being completed", o.Key)
			}
			gone, err := p.remove(ctx, record.PartKey(o.Bucket, o.Key, o.Version, int(o.Part)), func(v *metaapi.Value) (bool, error) {
				part, err := record.DecodePartHead(v.Head)
				return part.Manifest.ID == o.Manifest, err
			})
			if err != nil {
				return deleted, err
			}
			if gone {
				deleted = blockapi.PurgedPart
			}
		}
	}
	gone, err := p.removeVersion(ctx, o)
	if gone {
		deleted = blockapi.PurgedObject
	}
	return deleted, err
}

// removeVersion removes the owner's version of an object if it needs the blocks, and is
// not locked.
func (p *Purger) removeVersion(ctx context.Context, o blockapi.Owner) (bool, error) {
	out, err := p.versions.Update(ctx, Location{o.Bucket, o.Key}, func(c *Change) error {
		name, err := c.nameOf(o.Version)
		if err != nil {
			return err
		}
		needs, err := c.refers(name, o)
		if err == nil && !needs {
			err = errStays
		}
		if err == nil {
			_, err = c.Remove(name, false)
		}
		return err
	})
	if errors.Is(err, ErrNoSuchVersion) {
		return false, p.clearLeftover(ctx, o)
	}
	if errors.Is(err, errStays) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, p.versions.Tidy(ctx, out)
}

// clearLeftover deletes the owner's content row, which no version uses, and which would keep the lost
// block referenced. Errors: Conflict if the row may belong to a write in progress.
func (p *Purger) clearLeftover(ctx context.Context, o blockapi.Owner) error {
	key := record.ContentOf(o.Bucket, o.Key, o.Version)
	row, err := p.versions.Rows.Get(ctx, key)
	if err != nil || row.Value == nil {
		return err
	}
	if needs, err := contentRefers(row.Value, o); !needs {
		return err
	}

	// The age can be far below minLeftoverAge, because the row's content is lost anyway.
	leftovers := Leftovers{Store: p.versions}
	cleared, err := leftovers.clear(ctx, key, row.Value.Head, maxCommitDelay)
	if err == nil && !cleared {
		return fault.New(fault.Conflict, "a write of %q may be in progress: try again in %.0f minutes", o.Key, maxCommitDelay.Minutes())
	}
	return err
}

// remove deletes a row if what it holds needs to go.
func (p *Purger) remove(ctx context.Context, key metaapi.RowKey, needs func(*metaapi.Value) (bool, error)) (gone bool, err error) {
	_, err = p.versions.Rows.Update(ctx, key, func(current metaapi.Row) (*metaapi.Value, error) {
		gone = false
		if current.Value == nil {
			return nil, errStays
		}
		need, err := needs(current.Value)
		if err != nil {
			return nil, err
		}
		if !need {
			return nil, errStays
		}
		gone = true
		return nil, nil
	})
	if errors.Is(err, errStays) {
		err = nil
	}
	return gone && err == nil, err
}

// errStays ends an update of a row that stays as it is.
var errStays = fault.New(fault.Precondition, "the row stays as it is")
