package audit

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/shared/rows/metaapi"
)

const (
	// pagesPerSearch is the number of pages after which Latest returns, even without a match.
	pagesPerSearch = 2048
	// objectsPerSearch is the number of objects after which a result takes no further request.
	objectsPerSearch = 2000
)

// searchWindows are the periods, back from the end of a search, whose pages Latest lists at a time.
// Rows can only be listed in ascending order, and most searches end in the first window.
var searchWindows = []time.Duration{15 * time.Minute, 2 * time.Hour, 16 * time.Hour, 5 * 24 * time.Hour}

// Found is the result of a search from the newest entry backwards.
type Found struct {
	// Entries has one entry per request, newest first.
	Entries []Entry `json:"entries,omitempty"`
	// Lost has the OperationLost entries of the searched period. Their Kinds name their log.
	Lost []Entry `json:"lost,omitempty"`
	// Next is the Filter.Until with which the search continues; zero if nothing older remains.
	Next time.Time `json:"next,omitzero"`
}

// add collects the matching entries in the JSON lines of a page.
func (found *Found) add(l Log, lines []byte, f *Filter) error {
	entries, err := decode(lines, f.ID)
	for _, e := range entries {
		switch {
		case !f.Selects(&e):
		case e.Operation == OperationLost:
			e.Kinds = []string{string(l)}
			found.Lost = append(found.Lost, e)
		default:
			found.Entries = append(found.Entries, e)
		}
	}
	return err
}

// Merge combines the results of one search in several places, and keeps the newest requests up to
// the limit. A request that was found twice, or that has several entries, becomes one entry.
func Merge(limit int, parts ...Found) (all Found) {
	var entries []Entry
	for _, p := range parts {
		entries = append(entries, p.Entries...)
		all.Lost = append(all.Lost, p.Lost...)
		if p.Next.After(all.Next) {
			all.Next = p.Next
		}
	}
	slices.SortStableFunc(entries, func(a, b Entry) int { return cmp.Or(b.Time.Compare(a.Time), strings.Compare(a.ID, b.ID)) })

	objects := 0
	for len(entries) > 0 && !entries[0].Time.Before(all.Next) {
		n := len(all.Entries)
		if (n >= limit || objects >= objectsPerSearch) && entries[0].Time.Before(all.Entries[n-1].Time) {
			all.Next = all.Entries[n-1].Time
			break
		}
		var request Entry
		request, entries = joinFirst(entries)
		all.Entries = append(all.Entries, request)
		objects += len(request.Objects)
	}

	seen := map[string]bool{}
	all.Lost = slices.DeleteFunc(all.Lost, func(e Entry) bool {
		again := seen[e.ID]
		seen[e.ID] = true
		return again || e.Time.Before(all.Next)
	})
	return all
}

// joinFirst joins the entries of the first request in a sorted list.
func joinFirst(entries []Entry) (request Entry, rest []Entry) {
	request = entries[0]
	request.Objects = nil
	seen := map[Object]bool{}
	for rest = entries; len(rest) > 0 && rest[0].ID == request.ID && rest[0].Time.Equal(request.Time); rest = rest[1:] {
		request.BytesIn = max(request.BytesIn, rest[0].BytesIn)
		request.BytesOut = max(request.BytesOut, rest[0].BytesOut)
		for _, o := range rest[0].Objects {
			if !seen[o] {
				seen[o] = true
				request.Objects = append(request.Objects, o)
			}
		}
	}
	return request, rest
}

// pageRef identifies a stored page.
type pageRef struct {
	log Log
	key string
}

// Latest returns the newest requests in the logs that match f, up to the limit. It reads a bounded
// number of pages, so a result may be empty although its Next is set.
func Latest(ctx context.Context, rows metaapi.Rows, logs []Log, f Filter, limit int) (found Found, err error) {
	const afterAllKeys = "g"
	from, end := time.Now(), afterAllKeys
	if !f.Until.IsZero() {
		from, end = f.Until, keyAt(f.Until.Add(pageSpan))
	}

	read := 0
	for window, first := 0, keyAt(f.Since); end > first; window++ {
		start := first
		if window < len(searchWindows) {
			start = max(first, keyAt(from.Add(-searchWindows[window])))
		}
		pages, err := listPages(ctx, rows, logs, start, end)
		if err != nil {
			return found, err
		}

		for batch := range slices.Chunk(pages, pagesAtOnce) {
			// The remaining pages have no entry from this time on.
			unread := timeOf(batch[0].key).Add(time.Nanosecond)
			if !found.Next.Before(unread) {
				return found, nil
			}
			if read >= pagesPerSearch && unread.Before(from) {
				return Merge(limit, found, Found{Next: unread}), nil
			}

			err := found.read(ctx, rows, batch, &f)
			found = Merge(limit, found)
			if err != nil {
				return found, err
			}
			read += len(batch)
		}

		if !found.Next.IsZero() && keyAt(found.Next) >= start {
			break
		}
		end = start
	}
	return found, nil
}

func (found *Found) read(ctx context.Context, rows metaapi.Rows, pages []pageRef, f *Filter) (failed error) {
	keys := make([]metaapi.RowKey, len(pages))
	for i, p := range pages {
		keys[i] = p.log.row(p.key)
	}
	for i, got := range rows.GetMany(ctx, keys) {
		lines, err := linesOf(got.Value)
		failed = cmp.Or(failed, errors.Join(got.Err, err, found.add(pages[i].log, lines, f)))
	}
	return failed
}

// listPages returns the pages of the logs with start <= key < end, newest first.
func listPages(ctx context.Context, rows metaapi.Rows, logs []Log, start, end string) ([]pageRef, error) {
	listed := make([][]pageRef, len(logs))
	listing, ctx := errgroup.WithContext(ctx)
	for i, l := range logs {
		listing.Go(func() error {
			r := metaapi.Range{Table: metaapi.Logs, Bucket: l.Bucket(), FromKey: start, Limit: metaapi.MaxScanLimit}
			for {
				page, err := rows.Scan(ctx, r)
				if err != nil {
					return err
				}
				for _, e := range page.Entries {
					if e.Key >= end {
						return nil
					}
					listed[i] = append(listed[i], pageRef{l, e.Key})
					r.FromKey, r.FromExcluded = e.Key, true
				}
				if !page.More {
					return nil
				}
			}
		})
	}
	if err := listing.Wait(); err != nil {
		return nil, err
	}

	pages := slices.Concat(listed...)
	slices.SortFunc(pages, func(a, b pageRef) int { return strings.Compare(b.key, a.key) })
	return pages, nil
}

// Oldest returns the time of the log's oldest page, or the zero time if the log is empty.
func (l Log) Oldest(ctx context.Context, rows metaapi.Rows) (time.Time, error) {
	page, err := rows.Scan(ctx, metaapi.Range{Table: metaapi.Logs, Bucket: l.Bucket(), Limit: 1})
	if err != nil || len(page.Entries) == 0 {
		return time.Time{}, err
	}
	return timeOf(page.Entries[0].Key), nil
}
