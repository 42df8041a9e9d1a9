package ops

import (
	"bytes"
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

const (
	// rowsAtOnce is how many rows of a request are read or written together.
	rowsAtOnce = 16
	// enoughBytes of rows end an answer.
	enoughBytes = 4 << 20
)

// Heads lists rows of a table and bucket behind one, without their bodies.
func (o *Ops) Heads(ctx context.Context, after metaapi.RowKey) (metaapi.Page, error) {
	if err := o.needRows(); err != nil {
		return metaapi.Page{}, err
	}
	return o.left.Scan(ctx, metaapi.Range{
		Table: after.Table, Bucket: after.Bucket, FromKey: after.Key, FromSub: after.Sub, FromExcluded: after.Key != "",
		Limit: metaapi.MaxScanLimit,
	})
}

// Rows reads rows, the first of names and as many as make a sensible answer. A
// row that is not there is nil. Of an object it has the current version alone.
func (o *Ops) Rows(ctx context.Context, names []metaapi.RowKey) ([]*metaapi.Value, error) {
	if err := o.needRows(); err != nil {
		return nil, err
	}
	var out []*metaapi.Value
	for size := 0; len(out) < len(names) && size < enoughBytes; {
		some := names[len(out):min(len(out)+rowsAtOnce, len(names))]
		got := make([]*metaapi.Value, len(some))
		g, ctx := errgroup.WithContext(ctx)
		for i, name := range some {
			g.Go(func() error {
				row, err := o.left.Get(ctx, name)
				if err == nil && row.Value != nil && name.Table == metaapi.Objects {
					row.Value, err = versions.Alone(row.Value)
				}
				got[i] = row.Value
				return err
			})
		}
		if err := g.Wait(); err != nil {
			return nil, err
		}
		for _, v := range got {
			if v != nil {
				size += len(v.Head) + len(v.Body)
			}
		}
		out = append(out, got...)
	}
	return out, nil
}

// NamedRow is a row with its name.
type NamedRow struct {
	Name  metaapi.RowKey
	Value metaapi.Value
}

// errKept ends a write of a row that stays as it is.
var errKept = errors.New("the row stays as it is")

// RestoreRows writes rows of a backup, each on its own. It is the cluster's own
// work: quotas and rights do not matter. Errors: NotFound (a bucket), Invalid (a
// row that this version could not read).
func (o *Ops) RestoreRows(ctx context.Context, rows []NamedRow, overwrite bool) ([]adminapi.Outcome, error) {
	if err := o.needRows(); err != nil {
		return nil, err
	}
	v := o.View()
	for _, r := range rows {
		if v.Bucket(r.Name.Bucket) == nil {
			return nil, catalog.NoSuchBucket(r.Name.Bucket.String())
		}
		if err := readable(r); err != nil {
			return nil, fault.Wrap(fault.Invalid, err, "row of %q", r.Name.Key)
		}
	}
	out := make([]adminapi.Outcome, len(rows))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(rowsAtOnce)
	for i, r := range rows {
		g.Go(func() (err error) {
			out[i], err = o.restoreRow(ctx, r, overwrite)
			return err
		})
	}
	return out, g.Wait()
}

func (o *Ops) restoreRow(ctx context.Context, r NamedRow, overwrite bool) (out adminapi.Outcome, err error) {
	if b := o.View().Bucket(r.Name.Bucket); r.Name.Table == metaapi.Objects && b != nil && (b.Guarded || b.Versioning != setting.Unversioned) {
		return o.restoreVersion(ctx, r, b.Versioning == setting.Enabled, overwrite)
	}
	var before *metaapi.Value
	_, err = o.rows.Update(ctx, r.Name, func(current metaapi.Row) (*metaapi.Value, error) {
		before, out = current.Value, adminapi.RowWritten
		switch {
		case before == nil:
		case bytes.Equal(before.Head, r.Value.Head):
			out = adminapi.RowThere
			return nil, errKept
		case !overwrite || r.Name.Table == metaapi.Manifests: // a list of blocks never changes
			out = adminapi.RowKept
			return nil, errKept
		}
		return &r.Value, nil
	})
	if errors.Is(err, errKept) {
		return out, nil
	}
	if err == nil && before != nil && r.Name.Table == metaapi.Objects {
		o.released(ctx, r.Name, before)
	}
	return out, err
}

// restoreVersion writes an object into a bucket that has versions, or may have some soon:
// what is there stays as an older one.
func (o *Ops) restoreVersion(ctx context.Context, r NamedRow, named, overwrite bool) (out adminapi.Outcome, err error) {
	row, err := record.DecodeObject(&r.Value)
	if err != nil {
		return out, err
	}
	row.Named = named
	done, err := o.versions().Update(ctx, versions.Location{Bucket: r.Name.Bucket, Key: r.Name.Key}, func(c *versions.Change) error {
		out = adminapi.RowWritten
		switch now := c.Current(); {
		case now == nil:
		case now.Version == row.Version && now.Own() == row.Own():
			out = adminapi.RowThere
			return errKept
		case !overwrite:
			out = adminapi.RowKept
			return errKept
		case now.Version == row.Version:
			return c.Alter(now.Name(), func(a *record.Attributes) error { *a = restored(*a, row.Attributes); return nil })
		}
		return c.Put(row.ObjectHead, row.Content)
	})
	if errors.Is(err, errKept) {
		return out, nil
	}
	if err == nil {
		err = o.versions().Tidy(ctx, done)
	}
	return out, err
}

// restored are the attributes of a version as a backup has them; what has been locked since
// stays locked.
func restored(now, saved record.Attributes) record.Attributes {
	if now.Hold == record.Held {
		saved.Hold = record.Held
	}
	if now.Retention.Until.After(saved.Retention.Until) || now.Retention.Mode > saved.Retention.Mode {
		saved.Retention = now.Retention
	}
	return saved
}

// released hints that a version of an object was replaced.
func (o *Ops) released(ctx context.Context, name metaapi.RowKey, before *metaapi.Value) {
	head, err := record.DecodeObjectHead(before.Head)
	if err == nil && head.Blocks && o.blocks != nil { // else a sweep finds it
		o.blocks.Release(ctx, blockapi.Released{Bucket: name.Bucket, Key: name.Key, Version: head.Version})
	}
}

// readable refuses rows that nobody could read once they are written.
func readable(r NamedRow) error {
	switch r.Name.Table {
	case metaapi.Objects:
		o, err := record.DecodeObject(&r.Value)
		if err != nil {
			return err
		}
		if !object.ValidKey(r.Name.Key) || r.Value.Count != 1 || r.Value.Bytes != o.Size || o.Past() != (metaapi.Past{}) {
			return fault.New(fault.Invalid, "an object with a wrong key or size, or with other versions")
		}
		_, err = o.Body()
		return err
	case metaapi.Manifests:
		if _, err := record.DecodeManifestHead(r.Value.Head); err != nil {
			return err
		}
		_, err := record.DecodePage(r.Value.Body)
		return err
	case metaapi.Parts:
		_, err := record.DecodeClaim(r.Value.Head)
		return err
	case metaapi.Items:
		_, _, err := metaapi.ParseItemCounters(r.Value.Head)
		return err
	}
	return fault.New(fault.Invalid, "rows of table %d are not restored", r.Name.Table)
}

func (o *Ops) needBlocks() error {
	if o.blocks == nil {
		return fault.New(fault.NotImplemented, "this admin service reaches no blocks")
	}
	return nil
}

// Block reads a block. Errors: NotFound, also when every copy is damaged.
func (o *Ops) Block(ctx context.Context, h object.Hash) ([]byte, error) {
	if err := o.needBlocks(); err != nil {
		return nil, err
	}
	plain, err := o.blocks.Get(ctx, h)
	if fault.Is(err, fault.Corrupt) {
		return nil, fault.Wrap(fault.NotFound, err, "every copy is damaged")
	}
	return plain, err
}

// RestoreBlock stores a block of a backup.
func (o *Ops) RestoreBlock(ctx context.Context, owner blockapi.Owner, plain []byte) error {
	if err := o.needBlocks(); err != nil {
		return err
	}
	if len(plain) == 0 || len(plain) > blockapi.MaxBlockBytes {
		return fault.New(fault.Invalid, "a block of %d bytes", len(plain))
	}
	_, err := o.blocks.Put(ctx, owner, plain)
	return err
}

// ReferenceBlocks makes owner an owner of blocks if all of them are there. With read each
// is read too, and those that cannot be are returned.
func (o *Ops) ReferenceBlocks(ctx context.Context, owner blockapi.Owner, hashes []object.Hash, read bool) (complete bool, missing []object.Hash, err error) {
	if err := o.needBlocks(); err != nil {
		return false, nil, err
	}
	if read { // before the rest: nodes then know which of their copies are damaged
		if missing, err = o.unreadable(ctx, hashes); err != nil || len(missing) > 0 {
			return false, missing, err
		}
	}
	err = o.blocks.Reference(ctx, owner, hashes)
	if fault.Is(err, fault.NotFound) {
		return false, nil, nil
	}
	return err == nil, nil, err
}

// unreadable returns the blocks of which there is no good copy.
func (o *Ops) unreadable(ctx context.Context, hashes []object.Hash) (missing []object.Hash, err error) {
	const atOnce = 8 // blocks in memory
	bad := make([]bool, len(hashes))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(atOnce)
	for i, h := range hashes {
		g.Go(func() error {
			plain, err := o.blocks.Get(ctx, h)
			if err == nil {
				o.blocks.Recycle(plain)
			}
			if bad[i] = fault.Is(err, fault.NotFound) || fault.Is(err, fault.Corrupt); bad[i] {
				return nil
			}
			return err
		})
	}
	err = g.Wait()
	for i, h := range hashes {
		if bad[i] {
			missing = append(missing, h)
		}
	}
	return missing, err
}
