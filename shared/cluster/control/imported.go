package control

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

const (
	prefixImported     = "imported."
	prefixImportSource = "import-source."
)

// Imported returns the import record of an item, which is zero if there is none.
func (v *View) Imported(item string) catalog.Imported {
	return valueOf(recordByKey[catalog.Imported](v, prefixImported+escapeName(item)))
}

// AllImported returns the import records by item.
func (v *View) AllImported() map[string]*catalog.Imported {
	return byName[catalog.Imported](v, prefixImported)
}

// SetImported stores the agreement of an item with a source, or removes it if the agreement is nil.
func (s *Store) SetImported(ctx context.Context, item, source string, agreed *catalog.Agreement) error {
	_, err := upsert(ctx, s, prefixImported+escapeName(item), func(r *catalog.Imported) error {
		if r.Sources == nil {
			r.Sources = map[string]catalog.Agreement{}
		}
		delete(r.Sources, source)
		if agreed != nil {
			r.Sources[source] = *agreed
		}
		return nil
	})
	return err
}

// NoteImportSource records the first import from a source, and returns its time. It is idempotent.
func (s *Store) NoteImportSource(ctx context.Context, source string, now time.Time) (first time.Time, err error) {
	_, err = upsert(ctx, s, prefixImportSource+escapeName(source), func(r *catalog.ImportSource) error {
		first = r.First
		if !first.IsZero() {
			return catalog.ErrUnchanged
		}
		first = now.UTC()
		r.First = first
		return nil
	})
	return first, err
}
