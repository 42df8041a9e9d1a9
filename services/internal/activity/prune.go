package activity

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"math"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// prunedHead is the head of the row that records how far the size limit has cut a section. It is a
// stored format.
type prunedHead struct {
	Before time.Time `json:"before"`
}

func prunedRow(s Section) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Logs, Bucket: metaapi.LogBucket("requests-pruned"), Key: string(sections[s].log)}
}

func loadPruned(ctx context.Context, rows metaapi.Rows) (before [sectionCount]time.Time, err error) {
	var keys []metaapi.RowKey
	for s := range sectionCount {
		keys = append(keys, prunedRow(s))
	}

	for s, got := range rows.GetMany(ctx, keys) {
		if got.Err != nil {
			return before, got.Err
		}
		if got.Value == nil {
			continue
		}
		var h prunedHead
		if err := json.Unmarshal(got.Value.Head, &h); err != nil {
			return before, fault.Wrap(fault.Corrupt, err, "the limit of the request record")
		}
		before[s] = h.Before
	}
	return before, nil
}

// entryBytes is a generous estimate of a request's compressed entry.
const entryBytes = 256

// RequestsPerPruning returns the number of requests after which Prune is due. Their entries fill half of
// the room that Prune leaves for deletions, the only section without a rate limit.
func RequestsPerPruning(limit int64) int64 {
	return (Deleted.share(limit) - Deleted.target(limit)) / 2 / entryBytes
}

// share returns the section's part of the size limit.
func (s Section) share(limit int64) int64 { return limit / 16 * sections[s].sixteenths }

// target returns the size to which Prune cuts the section. The rest of its share is room for the entries
// that arrive before the next call.
func (s Section) target(limit int64) int64 { return s.share(limit) / 4 * 3 }

// Prune deletes the entries of the request record that are older than the given time, and then the
// oldest entries of each section that has filled three quarters of its share of the size limit.
func Prune(ctx context.Context, rows metaapi.Rows, before time.Time, limit int64) error {
	pruned, failed := loadPruned(ctx, rows)
	for s := range sectionCount {
		if !pruned[s].IsZero() && pruned[s].Before(before) { // the age limit has caught up
			_, err := rows.Put(ctx, prunedRow(s), nil)
			failed = errors.Join(failed, err)
		}
		failed = errors.Join(failed, s.prune(ctx, rows, before, s.target(limit)))
	}
	return failed
}

func (s Section) prune(ctx context.Context, rows metaapi.Rows, before time.Time, target int64) error {
	log := sections[s].log
	if _, err := log.Prune(ctx, rows, before, math.MaxInt64); err != nil {
		return err
	}
	size, err := rows.Counters(ctx, metaapi.Logs, log.Bucket())
	if err != nil || size.Bytes <= target {
		return err
	}
	if _, err := log.Prune(ctx, rows, before, target); err != nil {
		return err
	}

	oldest, err := log.Oldest(ctx, rows)
	if err != nil {
		return err
	}
	head, err := json.Marshal(prunedHead{Before: cmp.Or(oldest, time.Now().UTC())})
	if err != nil {
		return err
	}
	_, err = rows.Put(ctx, prunedRow(s), &metaapi.Value{Head: head, Count: 1})
	return err
}
