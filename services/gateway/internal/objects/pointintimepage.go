package objects

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/services/internal/pointintime"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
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
	if err := p.readErasures(ctx); err != nil {
		return out, err
	}

	keys, last := p.pageKeys(page)
	out.Next = last

	var outcomes ledger.Ledger
	var laterInSecond atomic.Int64
	var workers errgroup.Group
	workers.SetLimit(pointInTimeWorkers)
	began := time.Now()
	for i, key := range keys {
		if i > 0 && time.Since(began) > pointInTimeSlice {
			out.Next = keys[i-1]
			break
		}
		workers.Go(func() error {
			at := Location{Bucket: r.Bucket, Key: key}
			if p.process(ctx, at, &outcomes) != pointintime.Unchanged && p.changedLaterInSecond(ctx, at) {
				laterInSecond.Add(1)
			}
			return nil
		})
	}
	err = workers.Wait()

	for _, e := range page.Entries {
		if upTo(e.Key, out.Next) && p.writtenRecently(e.Head) {
			out.RecentWrites++
		}
	}
	if out.Next == "" {
		p.reportMergedPrefixes(&outcomes)
	}

	out.LaterInSecond = laterInSecond.Load()
	out.Outcomes = outcomes.Report()
	for _, g := range out.Outcomes {
		slices.SortFunc(g.Items, func(a, b ledger.Item) int { return strings.Compare(a.Name, b.Name) })
	}
	out.NoMatch = r.Prefix != "" && r.After == "" && out.Next == "" && len(page.Entries)+len(out.Outcomes) == 0
	return out, err
}

// readErasures loads the erasures of the page, if the request is for an earlier time.
func (p *pointInTime) readErasures(ctx context.Context) (err error) {
	if p.At.IsZero() || p.Undoes != 0 {
		return nil
	}

	records := pointintime.Records{Rows: &p.rows, Bucket: p.Bucket}
	p.erasures, err = records.Erasures(ctx, p.Prefix, p.After, p.At)
	if err != nil {
		return err
	}
	p.merged, err = records.MergedErasures(ctx, p.Prefix, p.At)
	return err
}

// pageKeys returns the sorted keys of the listed and the erased objects, as far as both are known.
// last is the end of that range, or empty for the end of the bucket.
func (p pointInTime) pageKeys(listed metaapi.Page) (keys []string, last string) {
	for _, e := range listed.Entries {
		keys = append(keys, e.Key)
	}
	last = p.erasures.Last
	if listed.More && upTo(keys[len(keys)-1], last) {
		last = keys[len(keys)-1]
	}

	keys = slices.AppendSeq(keys, maps.Keys(p.erasures.ByKey))
	for _, e := range p.merged {
		if !e.IsPrefix && e.Key > p.After {
			keys = append(keys, e.Key)
		}
	}

	keys = slices.DeleteFunc(keys, func(key string) bool { return !upTo(key, last) })
	slices.Sort(keys)
	return slices.Compact(keys), last
}

// upTo reports whether a key is within a range that ends with last. An empty last means no end.
func upTo(key, last string) bool { return last == "" || key <= last }

// process rewinds or clones one object, and records the outcome. A preview names the changed objects.
func (p pointInTime) process(ctx context.Context, at Location, outcomes *ledger.Ledger) ledger.Outcome {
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
	case outcome == ledger.Outcome{}:
	case p.DryRun && outcome != pointintime.Unchanged:
		outcomes.RecordNamed(outcome, ledger.Item{Name: at.Key, Bytes: size})
	default:
		outcomes.Record(outcome, ledger.Item{Name: at.Key, Bytes: size})
	}
	return outcome
}

// changedLaterInSecond reports whether a preview for a whole second leaves out a version that S3
// listings show with that second. process reports an object that cannot be read.
func (p pointInTime) changedLaterInSecond(ctx context.Context, at Location) bool {
	if !p.DryRun || p.Undoes != 0 || p.At.Nanosecond() != 0 {
		return false
	}
	state, err := p.asOf(ctx, at, versions.EndOfSecond(p.At))
	return err == nil && state.Then != nil && state.Then.Modified.After(p.At)
}

// writtenRecently reports whether a client has just changed the object with the given row head.
// process reports a head that cannot be decoded.
func (p pointInTime) writtenRecently(head []byte) bool {
	h, err := record.DecodeObjectHead(head)
	return err == nil && h.Rewind == 0 && p.wallClock().Sub(p.arrival(&h)) < pointintime.ActiveWindow
}

// reportMergedPrefixes records the erased objects of which only a prefix is known.
func (p pointInTime) reportMergedPrefixes(outcomes *ledger.Ledger) {
	reported := map[string]bool{}
	for _, e := range p.merged {
		if e.IsPrefix && !reported[e.Key] {
			reported[e.Key] = true
			outcomes.Record(pointintime.Erased, ledger.Item{Name: e.Key + "*", Detail: "an unknown number of objects"})
		}
	}
}
