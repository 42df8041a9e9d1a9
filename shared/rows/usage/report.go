package usage

import (
	"cmp"
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// MaxRows is the maximum number of rows in a report.
const MaxRows = 100_000

// Query selects the usage for a report, and the fields by which the usage is grouped.
type Query struct {
	Step Step
	// From and Until bound a time interval, and the report covers all periods that overlap this
	// interval.
	From, Until time.Time
	// Key and Bucket restrict the report to one access key or bucket. A zero value selects all access
	// keys or all buckets.
	Key    string
	Bucket object.BucketID

	ByKey, ByBucket, ByTime bool
	// Now, if not nil, has the bucket sizes at the time Until. These sizes replace the last snapshot
	// from WriteStored.
	Now []Line
}

// Stores reports whether the report includes stored bytes and object counts. Objects do not belong
// to access keys, so a report by access key includes neither figure.
func (q *Query) Stores() bool { return !q.ByKey && q.Key == "" }

// Row is one line of a report. Fields by which the query does not group are zero. Stored bytes and
// objects are the values at the end of the row's time span.
type Row struct {
	Start time.Time
	Line
}

type report struct {
	*Query
	rows map[hourly]*Row
}

// Report sums the usage that q selects. Rows are sorted by time, and then by descending number of
// requests. It returns an Invalid error if there would be more than MaxRows rows.
func Report(ctx context.Context, rows metaapi.Rows, q Query) ([]Row, error) {
	r := &report{&q, map[hourly]*Row{}}
	first, last := q.Step.start(q.From), q.Step.start(q.Until.Add(-1))
	keys, err := list(ctx, rows, q.Step.traffic(), first, last+1)
	if err == nil {
		err = read(ctx, rows, keys, r.add)
	}
	if err == nil && q.Stores() {
		err = r.addStored(ctx, rows, first, last)
	}
	if err != nil {
		return nil, err
	}

	all := make([]Row, 0, len(r.rows))
	for _, row := range r.rows {
		all = append(all, *row)
	}

	slices.SortFunc(all, func(a, b Row) int {
		return cmp.Or(a.Start.Compare(b.Start), cmp.Compare(b.Requests, a.Requests), cmp.Compare(b.StoredBytes, a.StoredBytes),
			cmp.Compare(a.Key, b.Key), slices.Compare(a.Bucket[:], b.Bucket[:]))
	})
	return all, nil
}

func (r *report) add(start int64, lines []Line) error {
	for i := range lines {
		l := &lines[i]
		if r.Key != "" && l.Key != r.Key || r.Bucket != (object.BucketID{}) && l.Bucket != r.Bucket {
			continue
		}

		var blank Row
		if r.ByTime {
			blank.Start = time.Unix(start, 0).UTC()
		}
		if r.ByKey {
			blank.Key = l.Key
		}
		if r.ByBucket {
			blank.Bucket, blank.Name = l.Bucket, l.Name
		}

		at := hourly{blank.Start.Unix(), pair{blank.Key, blank.Bucket}}
		if r.rows[at] == nil {
			if len(r.rows) == MaxRows {
				return fault.New(fault.Invalid, "the report would have more than %d rows: ask for a shorter time, one key or one bucket", MaxRows)
			}
			r.rows[at] = new(blank)
		}
		r.rows[at].add(l)
	}
	return nil
}

// addStored adds stored sizes to each period of the report, using the newest snapshot of bucket
// sizes from that period or an earlier period.
func (r *report) addStored(ctx context.Context, rows metaapi.Rows, first, last int64) error {
	keys, err := list(ctx, rows, r.Step.stored(), 0, last+1)
	if err != nil {
		return err
	}
	if !r.ByTime {
		first = last
	}

	var held []Line
	for start := first; start <= last; start += int64(r.Step.Length() / time.Second) {
		n, _ := slices.BinarySearchFunc(keys, start+1, func(k metaapi.RowKey, start int64) int { return cmp.Compare(startOf(k.Key), start) })
		if _, snapshot := lastPeriod(keys[:n]); start == last && r.Now != nil {
			held = r.Now
		} else if len(snapshot) > 0 {
			held, keys = nil, keys[n:]
			if err := read(ctx, rows, snapshot, func(_ int64, lines []Line) error { held = append(held, lines...); return nil }); err != nil {
				return err
			}
		}
		if err := r.add(start, held); err != nil {
			return err
		}
	}
	return nil
}
