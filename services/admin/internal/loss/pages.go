package loss

import (
	"cmp"
	"context"

	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// pageFallback looks elsewhere for the missing pages of version histories. A replica can have an object's
// row without its pages. Pages are immutable and have random ids, so any copy is correct.
type pageFallback struct {
	metaapi.Rows
	find func(context.Context, metaapi.RowKey) (*metaapi.Value, error)
}

func (p pageFallback) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	row, err := p.Rows.Get(ctx, key)
	if key.Table != metaapi.Versions || record.IsContentSub(key.Sub) || !lacksValue(row, err) {
		return row, err
	}

	page, failed := p.find(ctx, key)
	if page == nil {
		return row, cmp.Or(failed, err)
	}
	return metaapi.Row{Value: page}, failed
}

func lacksValue(row metaapi.Row, err error) bool {
	return fault.Is(err, fault.Corrupt) || err == nil && row.Value == nil
}

// WithAllPages returns rows for a versions.Store that read a missing page of a version history from the
// store or from any source. They do not restore the page.
func (f *Finder) WithAllPages(rows metaapi.Rows) metaapi.Rows {
	return pageFallback{Rows: rows, find: f.findPage}
}

// findPage returns nil if neither the store nor a source has the page.
func (f *Finder) findPage(ctx context.Context, key metaapi.RowKey) (*metaapi.Value, error) {
	row, err := f.Rows.Get(ctx, key)
	if !lacksValue(row, err) {
		return row.Value, err
	}
	return f.formerPage(ctx, key)
}

// formerPage reads a page of a manifest or a version history. It returns nil if no source has the page.
func (f *Finder) formerPage(ctx context.Context, key metaapi.RowKey) (page *metaapi.Value, err error) {
	_, err = f.fromSources(ctx, true, func(source salvage.Source) (bool, error) {
		row, err := source.Get(ctx, key)
		if err != nil || row.Value == nil || row.BodyLost {
			return false, err
		}
		page = row.Value
		return true, nil
	})
	return page, err
}

// restoreFormerPage is formerPage, but also writes the page to the store.
func (f *Finder) restoreFormerPage(ctx context.Context, key metaapi.RowKey) (*metaapi.Value, error) {
	page, err := f.formerPage(ctx, key)
	if page == nil {
		return nil, err
	}
	if _, err := f.Rows.Put(ctx, key, page); err != nil {
		return nil, err
	}
	f.progress.Add(1)
	return page, nil
}
