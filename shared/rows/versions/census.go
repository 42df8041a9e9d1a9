package versions

import (
	"context"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// Census implements blockapi.Census by scanning the metadata rows. It is safe for concurrent use.
type Census struct {
	rows    metaapi.Rows
	buckets func() []object.BucketID
}

var _ blockapi.Census = (*Census)(nil)

// NewCensus returns a Census that covers all buckets that the given function returns.
func NewCensus(rows metaapi.Rows, buckets func() []object.BucketID) *Census {
	return &Census{rows: rows, buckets: buckets}
}

// Owners implements blockapi.Census.
func (c *Census) Owners(ctx context.Context, visit func(blockapi.Owner, []object.Hash) error) error {
	for _, b := range c.buckets() {
		if err := c.bucketOwners(ctx, b, visit); err != nil {
			return err
		}
	}
	return nil
}

// bucketOwners visits all block owners in a bucket, that is, all block lists that reference blocks.
// Long block lists are stored in manifest rows, and short block lists are stored in the object's
// row or in a version's content row.
func (c *Census) bucketOwners(ctx context.Context, bucket object.BucketID, visit func(blockapi.Owner, []object.Hash) error) error {
	err := c.each(ctx, bucket, metaapi.Manifests, func(e *metaapi.Entry) error {
		id, _, err := record.ParseManifestKey(e.Key)
		if err != nil {
			return err
		}

		head, err := record.DecodeManifestHead(e.Head)
		if err != nil {
			return err
		}

		body, err := c.body(ctx, metaapi.RowKey{Table: metaapi.Manifests, Bucket: bucket, Key: e.Key}, e)
		if err != nil || body == nil {
			return err
		}

		page, err := record.DecodePage(body)
		if err != nil || page.Hashes.Len() == 0 {
			return err
		}

		return visit(blockapi.Owner{
			Bucket: bucket, Key: head.Key, Version: head.Version, Manifest: id, Part: int32(head.Part),
		}, page.Hashes.List())
	})
	if err != nil {
		return err
	}

	if err := c.inlineOwners(ctx, bucket, metaapi.Objects, visit); err != nil {
		return err
	}
	return c.inlineOwners(ctx, bucket, metaapi.Versions, visit)
}

// inlineOwners visits the block lists that are stored inline in table t, in an object's row or in a
// version's content row.
func (c *Census) inlineOwners(ctx context.Context, bucket object.BucketID, t metaapi.Table, visit func(blockapi.Owner, []object.Hash) error) error {
	return c.each(ctx, bucket, t, func(e *metaapi.Entry) error {
		decode, encoded := decodeLatest, e.Head
		if t == metaapi.Versions {
			if !record.IsContentSub(e.Sub) {
				return nil
			}
			var err error
			if _, encoded, err = record.ParseVersionsHead(e.Head); err != nil {
				return err
			}
			decode = record.DecodeContent
		}

		head, err := record.DecodeObjectHead(encoded)
		if err != nil || !head.Blocks || head.Manifests {
			return err
		}

		row, err := c.rows.Get(ctx, metaapi.RowKey{Table: t, Bucket: bucket, Key: e.Key, Sub: e.Sub})
		if fault.Is(err, fault.Corrupt) || err == nil && row.Value == nil {
			return nil // the row was deleted or is corrupt: see Census.body
		}
		if err != nil {
			return err
		}

		head, body, err := decode(row.Value)
		if err != nil || body.Kind != record.Listed {
			return err
		}
		return visit(blockapi.Owner{Bucket: bucket, Key: e.Key, Version: head.Version, Manifest: body.Manifest.ID}, body.Hashes.List())
	})
}

// decodeLatest decodes the head and body of the latest version in an object's row.
func decodeLatest(v *metaapi.Value) (record.ObjectHead, record.ObjectBody, error) {
	o, err := record.DecodeLatest(v)
	if err != nil || o.Marker || o.LacksContent() {
		return o.ObjectHead, record.ObjectBody{}, err
	}
	body, err := o.Body()
	return o.ObjectHead, body, err
}

// each calls visit for every row of a bucket in table t.
func (c *Census) each(ctx context.Context, bucket object.BucketID, t metaapi.Table, visit func(*metaapi.Entry) error) error {
	at := (metaapi.Range{Table: t, Bucket: bucket, Limit: metaapi.MaxScanLimit})
	for {
		page, err := c.rows.Scan(ctx, at)
		if err != nil {
			return err
		}

		for i := range page.Entries {
			e := &page.Entries[i]
			if err := visit(e); err != nil {
				return err
			}
			at.FromKey, at.FromSub, at.FromExcluded = e.Key, e.Sub, true
		}

		if !page.More {
			return nil
		}
	}
}

// body returns the body of a listed row. It returns nil if the row was deleted after the listing,
// or if the row is corrupt on all replicas and so can never be read again.
func (c *Census) body(ctx context.Context, key metaapi.RowKey, e *metaapi.Entry) ([]byte, error) {
	if e.Body != nil {
		return e.Body, nil
	}
	row, err := c.rows.Get(ctx, key)
	if fault.Is(err, fault.Corrupt) || err == nil && row.Value == nil {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return row.Value.Body, nil
}
