package objects

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
)

const (
	// pointInTimeWorkers is the number of objects in progress, whose writes share disk syncs.
	pointInTimeWorkers = 64
	// pointInTimeSlice is the time after which a page starts no further object.
	pointInTimeSlice = 5 * time.Second
)

// PointInTime rewinds or clones one page of a bucket. historyStart returns the time since which the
// bucket's settings have kept all versions of a key. An object that fails does not end the page.
func (s *rewinder) PointInTime(ctx context.Context, r pointintime.Request, historyStart func(key string, now time.Time) time.Time) (out pointintime.Page, err error) {
	ctx, cancel := context.WithTimeout(ctx, pointintime.Timeout)
	defer cancel()

	page, err := s.rows.Scan(ctx, metaapi.Range{
		Table: metaapi.Objects, Bucket: r.Bucket, Prefix: r.Prefix, FromKey: r.After, FromExcluded: r.After != "", Limit: MaxListed,
	})
	if err != nil {
		return out, err
	}

	p := pointInTime{rewinder: s, Request: r, historyStart: historyStart}
	if !r.DryRun && !r.Quick {
		p.readUntil = time.Now().Add(pointintime.Timeout / 2)
	}
	if !r.At.IsZero() && r.Undoes == 0 {
		p.erasures, err = pointintime.Records{Rows: &s.rows, Bucket: r.Bucket}.Erasures(ctx, r.Prefix, r.At)
		if err != nil {
			return out, err
		}
	}

	var outcomes ledger.Ledger
	var workers errgroup.Group
	workers.SetLimit(pointInTimeWorkers)
	began := time.Now()
	for i, e := range page.Entries {
		if i > 0 && time.Since(began) > pointInTimeSlice {
			page.More = true
			break
		}

		out.Next = e.Key
		if p.writtenRecently(e.Head) {
			out.RecentWrites++
		}
		workers.Go(func() error {
			p.process(ctx, Location{Bucket: r.Bucket, Key: e.Key}, &outcomes)
			return nil
		})
	}

	err = workers.Wait()
	if err == nil && !page.More {
		out.Next = ""
		err = p.reportErased(ctx, &outcomes)
	}

	out.Outcomes = outcomes.Report()
	out.NoMatch = r.Prefix != "" && r.After == "" && len(page.Entries)+len(out.Outcomes) == 0
	return out, err
}

// process rewinds or clones one object, and records the outcome.
func (p pointInTime) process(ctx context.Context, at Location, outcomes *ledger.Ledger) {
	var outcome ledger.Outcome
	var size int64
	var err error
	if p.Clone.IsZero() {
		outcome, size, err = p.rewind(ctx, at)
	} else {
		outcome, err = p.clone(ctx, at)
	}

	switch {
	case err != nil:
		outcomes.Record(pointintime.Failed, ledger.Item{Name: at.Key, Detail: err.Error()})
	case outcome != ledger.Outcome{}:
		outcomes.Record(outcome, ledger.Item{Name: at.Key, Bytes: size})
	}
}

// writtenRecently reports whether a client has just changed the object with the given row head.
// process reports a head that cannot be decoded.
func (p pointInTime) writtenRecently(head []byte) bool {
	h, err := record.DecodeObjectHead(head)
	return err == nil && h.Rewind == 0 && p.cfg.Now().Sub(appearedAt(&h)) < pointintime.ActiveWindow
}

// reportErased records the erased objects that no page has seen, because they have no row.
func (p pointInTime) reportErased(ctx context.Context, outcomes *ledger.Ledger) error {
	keys := make([]metaapi.RowKey, 0, len(p.erasures))
	prefixes := map[string]bool{}
	for _, e := range p.erasures {
		if !e.IsPrefix {
			keys = append(keys, record.ObjectKey(p.Bucket, e.Key))
		} else if !prefixes[e.Key] {
			prefixes[e.Key] = true
			outcomes.Record(pointintime.Erased, ledger.Item{Name: e.Key + "*", Detail: "an unknown number of objects"})
		}
	}

	for some := range slices.Chunk(slices.Compact(keys), pointInTimeWorkers) {
		for i, got := range p.rows.GetMany(ctx, some) {
			if got.Err != nil {
				return got.Err
			}
			if got.Value == nil {
				outcomes.Record(pointintime.Erased, ledger.Item{Name: some[i].Key})
			}
		}
	}
	return nil
}
