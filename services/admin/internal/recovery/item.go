package recovery

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

// readItem dates a K2V item by the latest write of a client. The operation id of its row is no such date,
// because encryption and earlier merges rewrite the row.
func (h *history) readItem(value *metaapi.Value) error {
	head, err := record.DecodeItemHead(value.Head)
	if err != nil {
		return err
	}

	var latest uint64
	for _, seen := range head.Set.Context() {
		latest = max(latest, seen.Time)
	}
	h.item = true
	h.versions = []record.ObjectHead{{Modified: time.UnixMicro(int64(latest))}}
	return nil
}

// mergeItem takes over the newest state of a K2V item.
func (r *rowMerge) mergeItem(ctx context.Context) error {
	copies := slices.DeleteFunc(slices.Clone(r.copies), func(c *sourceRow) bool { return !c.item })
	if len(copies) == 0 {
		return nil
	}
	newest := slices.MaxFunc(copies, func(a, b *sourceRow) int { return a.versions[0].Modified.Compare(b.versions[0].Modified) })
	item := &newest.versions[0]
	if r.store.find(item) != nil {
		return nil
	}

	result := r.verdict(item, newest)
	if !r.wanted(result, item, newest, r.store.item) {
		return nil
	}
	intact := slices.IndexFunc(copies, func(c *sourceRow) bool { return c.find(item) != nil && r.canReadItem(c) })
	if intact < 0 {
		return fault.New(fault.Corrupt, "no source has a readable copy of the item")
	}
	if r.unconfirmed(result, item, r.store.item) {
		r.reportVersion(adminv2.MergeUnlisted, item)
		return nil
	}

	if r.Apply {
		if err := r.writeItem(ctx, copies[intact].row.Value); err != nil {
			return err
		}
	}
	r.report(r.restoreItem(result, item, r.store.item))
	return nil
}

// canReadItem reports whether the store could read a source's item. Encrypted values begin with their key id.
func (r *rowMerge) canReadItem(c *sourceRow) bool {
	head, err := record.DecodeItemHead(c.row.Value.Head)
	if err != nil || c.row.BodyLost {
		return false
	}
	if !head.Sealed {
		return true
	}
	body := c.row.Value.Body
	return len(body) >= len(record.SealID{}) && !r.lacksKey(record.SealID(body))
}

func (r *rowMerge) writeItem(ctx context.Context, value *metaapi.Value) error {
	if err := r.ensureBucket(ctx, r.key.Bucket); err != nil {
		return err
	}

	_, err := r.Loss.Rows.Update(ctx, r.key, func(current metaapi.Row) (*metaapi.Value, error) {
		if current.Op != r.store.op {
			return nil, errChanged
		}
		return value, nil
	})
	return err
}
