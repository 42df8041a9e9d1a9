package replication

import (
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
)

// An erasure records that a version was deleted here, while a target that replicates back keeps its copy.
// Without that record, the target could not tell the version from one that it has yet to send. Backups
// have no erasures, so the target stores each one too, with Change.AtTarget.

// MaxErasureName bounds the results of ErasureName.
const MaxErasureName = 64

// ErasureName identifies a version of an object in both stores. Null versions share their id, so their
// name includes the modification time.
func ErasureName(version string, modified time.Time) string {
	if version == record.NullVersion {
		return fmt.Sprintf("%s-%d", version, modified.UnixMilli())
	}
	return strings.ReplaceAll(version, "-", "") // MinIO adds hyphens
}

// ParseErasureName returns the removal that has the given ErasureName, or false if none has.
func ParseErasureName(name string) (Change, bool) {
	c := Change{Kind: Removed, Version: name}
	if text, null := strings.CutPrefix(name, record.NullVersion+"-"); null {
		millis, err := strconv.ParseInt(text, 10, 43) // until 2109
		c.Version, c.Modified = record.NullVersion, time.UnixMilli(millis).UTC()
		return c, err == nil
	}
	digits, err := object.ParseVersionID(name)
	if _, own := record.ParseVersionName(name); !own {
		c.Version = record.VersionName{UUID: digits}.String()
	}
	return c, err == nil && c.Version != record.NullVersion
}

// erasures is the range of the target's erasures. Target ids are random, and as long as a bucket id.
func (r Route) erasures() metaapi.Range {
	return metaapi.Range{Table: metaapi.Logs, Bucket: metaapi.LogBucket(r.Target), Limit: metaapi.MaxScanLimit}
}

func (r Route) erasureKey(key, name string, atTarget bool) metaapi.RowKey {
	if atTarget {
		name = "target " + name
	}
	all := r.erasures()
	return metaapi.RowKey{Table: all.Table, Bucket: all.Bucket, Key: key, Sub: name}
}

// RecordErasure stores an erasure for a change that erases a version. It must precede the removal of the
// change from the outbox. It is idempotent.
func (r Route) RecordErasure(ctx context.Context, key string, c Change) error {
	c.Reason = ""
	head, err := json.Marshal(&c)
	if err != nil {
		return fault.Wrap(fault.Internal, err, "encode an erasure")
	}
	_, err = r.Rows.Put(ctx, r.erasureKey(key, ErasureName(c.Version, c.Modified), c.AtTarget), &metaapi.Value{Head: head})
	return err
}

// Erased reports whether the version with the given ErasureName was deleted here, and the deletion is
// pending, has failed, or is not replicated.
func (r Route) Erased(ctx context.Context, key, name string) (bool, error) {
	// Read the rows in the order in which a change moves through them.
	for _, q := range []*outbox.Queue{r.Waiting(), r.Refused()} {
		queued, err := containsRemoval(ctx, q, key, name)
		if err != nil || queued {
			return queued, err
		}
	}
	row, err := r.Rows.Get(ctx, r.erasureKey(key, name, false))
	return row.Value != nil, err
}

// ErasedAtTarget reports whether the target has reported the deletion of a version.
func (r Route) ErasedAtTarget(ctx context.Context, key, name string) (bool, error) {
	row, err := r.Rows.Get(ctx, r.erasureKey(key, name, true))
	return row.Value != nil, err
}

func containsRemoval(ctx context.Context, q *outbox.Queue, key, name string) (found bool, err error) {
	_, err = walk(ctx, q, key, func(page []outbox.Entry) (bool, error) {
		for i := range page {
			c, err := Read(&page[i])
			if err != nil {
				return false, err
			}
			found = found || c.Erases() && ErasureName(c.Version, c.Modified) == name
		}
		return !found, nil
	})
	return found, err
}

// PruneErasures passes each page of erasures to a callback, and deletes the ones that it returns.
func (r Route) PruneErasures(ctx context.Context, obsolete func([]Listed) ([]Listed, error)) error {
	from := r.erasures()
	for {
		page, err := r.Rows.Scan(ctx, from)
		if err != nil || len(page.Entries) == 0 {
			return err
		}

		all := make([]Listed, len(page.Entries))
		for i, e := range page.Entries {
			all[i].Key = e.Key
			if all[i].Change, err = Read(&outbox.Entry{Key: e.Key, Change: e.Head}); err != nil {
				return err
			}
			from.FromKey, from.FromSub, from.FromExcluded = e.Key, e.Sub, true
		}

		gone, err := obsolete(all)
		if err != nil {
			return err
		}
		keys := make([]metaapi.RowKey, len(gone))
		for i, e := range gone {
			keys[i] = r.erasureKey(e.Key, ErasureName(e.Version, e.Modified), e.AtTarget)
		}
		if _, err := metaapi.Remove(ctx, r.Rows, keys); err != nil || !page.More {
			return err
		}
	}
}
