package table

import (
	"context"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// updateIndexEntry updates the listing index for a changed row. It must run on the goroutine that
// commits the store's writes.
func (t *Table) updateIndexEntry(tx *kv.Tx, table metaapi.Table, rk []byte, before, after *record.Row) error {
	was, is := record.ListOf(table, before), record.ListOf(table, after)
	return t.listIndex.Put(tx, rk, was, is, is.Entry(after))
}

// ListIndexDue returns a channel that is signalled when MaintainListIndex has work to do.
func (t *Table) ListIndexDue() <-chan struct{} { return t.listIndex.Due() }

// MaintainListIndex does one step of building or compacting the listing index, and reports whether
// there was any work: see package listindex. Errors: Corrupt if a corrupt row prevents the build,
// and the errors of the store and of ctx.
func (t *Table) MaintainListIndex(ctx context.Context) (done bool, err error) {
	err = t.updateIfOpen(ctx, func(tx *kv.Tx) (err error) {
		done, err = t.listIndex.Step(tx)
		return err
	})
	return done, err
}

// SuspendListIndex makes listings read the rows instead of the index, until ClaimListIndex
// succeeds.
func (t *Table) SuspendListIndex() { t.listIndexOff.Store(true) }

// ClaimListIndex stores the id of the process that maintains the listing index from now on. The
// callback reports whether the previously stored maintainer was the last process to use the store.
// If the callback returns false, a release without a listing index has used the store in the
// meantime, and the index is rebuilt.
func (t *Table) ClaimListIndex(ctx context.Context, last func(maintainer uint64) bool, maintainer uint64) error {
	err := t.updateIfOpen(ctx, func(tx *kv.Tx) error { return t.listIndex.Claim(tx, last, maintainer) })
	if err == nil {
		t.listIndexOff.Store(false)
	}
	return err
}

// InvalidateListIndex schedules a rebuild of the listing index.
func (t *Table) InvalidateListIndex() { t.listIndex.Invalidate() }
