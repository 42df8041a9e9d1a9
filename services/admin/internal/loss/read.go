package loss

import (
	"bytes"
	"cmp"
	"context"

	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// ReadBlock reads a block from the store or a source, and restores nothing. Errors: Corrupt if neither
// has it.
func (f *Finder) ReadBlock(ctx context.Context, h object.Hash) ([]byte, error) {
	plain, err := f.Blocks.Get(ctx, h)
	if err == nil {
		defer f.Blocks.Recycle(plain)
		return bytes.Clone(plain), nil
	}
	if !fault.Is(err, fault.NotFound) && !fault.Is(err, fault.Corrupt) {
		return nil, err
	}

	found, err := f.fromSources(ctx, false, func(source salvage.Source) (_ bool, err error) {
		plain, err = source.Block(ctx, h, func() {})
		return err == nil && blockcodec.Hash(plain) == h, err
	})
	if !found {
		return nil, cmp.Or(err, fault.Wrap(fault.Corrupt, lostBlockError{hash: h}, "the content is lost"))
	}
	return plain, nil
}

// ReadManifestPage is ReadBlock for a page of a manifest.
func (f *Finder) ReadManifestPage(ctx context.Context, key metaapi.RowKey) (record.Page, error) {
	value, err := f.findPage(ctx, key)
	if value == nil {
		return record.Page{}, cmp.Or(err, fault.New(fault.Corrupt, "a page of a manifest is missing"))
	}
	return record.DecodePage(value.Body)
}
