package requests

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// An index entry does not prove that a block can be read. Every path that discards a good copy in
// favour of the stored one calls Intact first, and every defect that a read finds is recorded in the
// index until the block is rewritten, verified or deleted. docs/format/blocks.md lists the paths.

// Intact reads the stored copy of a block from the disk, and reports whether it can stand in for
// another copy. A copy in a failing or draining directory cannot.
func (rd *Reader) Intact(ctx context.Context, h object.Hash) (bool, error) {
	known, found, err := rd.storage.Find(h)
	if err != nil || !found || known.Missing() || !rd.storage.Volumes.Reliable(known.Segment) {
		return false, err
	}
	b, err := rd.reading(ctx, h, rd.storage.Volumes.ReadDirect, nil)
	if err == nil {
		rd.storage.Options.Buffers.Put(b.Data)
	}
	if fault.Is(err, fault.Corrupt) || fault.Is(err, fault.NotFound) {
		return false, nil
	}
	return err == nil, err
}

// isDuplicate reports whether an upload may rely on the stored copy of a block. Where a read does not
// prove that the disk has that copy, the upload replaces it.
func (rd *Reader) isDuplicate(ctx context.Context, h object.Hash) (bool, error) {
	known, found, err := rd.storage.Find(h)
	if err != nil || !found || rd.storage.Volumes.HasOwnCache(known.Segment) {
		return false, err
	}
	return rd.Intact(ctx, h)
}

// splitIntact separates the blocks that are Intact from the others.
func (rd *Reader) splitIntact(ctx context.Context, all []object.Hash) (intact, others []object.Hash, err error) {
	for _, h := range all {
		ok, err := rd.Intact(ctx, h)
		if err != nil {
			return nil, nil, err
		}
		if ok {
			intact = append(intact, h)
		} else {
			others = append(others, h)
		}
	}
	return intact, others, nil
}
