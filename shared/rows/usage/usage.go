// Package usage is how much each access key has used each bucket, hour by hour and day by day:
// requests, bytes in and out, and what buckets have stored. Gateways count in memory and write
// their sums into rows of the metadata; a report adds the rows up. docs/format/audit.md has the
// stored form.
package usage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/klauspost/compress/snappy"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Step is the length of the periods in which usage is added up. Days are those of UTC.
type Step string

// The steps. Stored format.
const (
	Hour Step = "hour"
	Day  Step = "day"
)

var steps = []Step{Hour, Day}

// Length is how long a period lasts.
func (s Step) Length() time.Duration {
	if s == Hour {
		return time.Hour
	}
	return 24 * time.Hour
}

// Kept is for how long the figures of a period are kept.
func (s Step) Kept() time.Duration {
	if s == Hour {
		return 8 * Day.Length()
	}
	return 400 * Day.Length()
}

// start is the beginning of the period that a time lies in, in seconds since 1970.
func (s Step) start(t time.Time) int64 { return t.Truncate(s.Length()).Unix() }

func (s Step) traffic() object.BucketID { return metaapi.LogBucket("traffic-" + string(s)) }

func (s Step) stored() object.BucketID { return metaapi.LogBucket("stored-" + string(s)) }

// Others stands for the access keys of a period beyond the number that a gateway tells apart.
const Others = "*"

// Line is the usage of a bucket by an access key. Stored format: fields are only ever added.
type Line struct {
	// Key is empty for requests without a signature, and for what a bucket has stored.
	Key string `json:"key,omitempty"`
	// Bucket is zero for requests that are about no bucket, such as ListBuckets.
	Bucket object.BucketID `json:"bucket,omitzero"`
	// Name is a name that the bucket had.
	Name string `json:"name,omitempty"`

	// Requests counts all, Writes those that have changed something, Failed those with a status
	// of 400 or more.
	Requests int64 `json:"requests,omitempty"`
	Writes   int64 `json:"writes,omitempty"`
	Failed   int64 `json:"failed,omitempty"`
	BytesIn  int64 `json:"in,omitempty"`
	BytesOut int64 `json:"out,omitempty"`
	// StoredBytes includes old versions, parts of uploads and items; Objects counts current objects.
	StoredBytes int64 `json:"stored,omitempty"`
	Objects     int64 `json:"objects,omitempty"`
}

func (l *Line) add(o *Line) {
	l.Requests, l.Writes, l.Failed = l.Requests+o.Requests, l.Writes+o.Writes, l.Failed+o.Failed
	l.BytesIn, l.BytesOut = l.BytesIn+o.BytesIn, l.BytesOut+o.BytesOut
	l.StoredBytes, l.Objects = l.StoredBytes+o.StoredBytes, l.Objects+o.Objects
}

const (
	// pageLines is how many lines a row holds.
	pageLines = 1000
	// maxPageBytes bounds a row that is read.
	maxPageBytes = 4 << 20
	// startDigits are the digits of a row's key that hold the beginning of its period.
	startDigits = 12
)

func keyAt(start int64) string { return fmt.Sprintf("%0*d", startDigits, max(start, 0)) }

func startOf(key string) int64 {
	start, _ := strconv.ParseInt(key[:min(len(key), startDigits)], 10, 64)
	return start
}

// put writes a page of lines, in place of what the row held.
func put(ctx context.Context, rows metaapi.Rows, log object.BucketID, key string, lines []Line) error {
	text, err := json.Marshal(lines)
	if err != nil {
		return err
	}
	body := snappy.Encode(nil, text)
	_, err = rows.Put(ctx, metaapi.RowKey{Table: metaapi.Logs, Bucket: log, Key: key}, &metaapi.Value{Head: []byte("{}"), Body: body, Count: 1, Bytes: int64(len(body))})
	return err
}

// list returns the rows of the periods that begin from one time on and before another.
func list(ctx context.Context, rows metaapi.Rows, log object.BucketID, from, before int64) (keys []metaapi.RowKey, err error) {
	for after, more := keyAt(from), true; more; {
		page, err := rows.Scan(ctx, metaapi.Range{Table: metaapi.Logs, Bucket: log, FromKey: after, FromExcluded: true, Limit: metaapi.MaxScanLimit})
		if err != nil {
			return nil, err
		}
		for _, e := range page.Entries {
			if startOf(e.Key) >= before {
				return keys, nil
			}
			after, keys = e.Key, append(keys, metaapi.RowKey{Table: metaapi.Logs, Bucket: log, Key: e.Key})
		}
		more = page.More
	}
	return keys, nil
}

// read hands the lines of rows to take, in the order of the rows.
func read(ctx context.Context, rows metaapi.Rows, keys []metaapi.RowKey, take func(start int64, lines []Line) error) error {
	const atOnce = 32
	for some := range slices.Chunk(keys, atOnce) {
		for i, got := range rows.GetMany(ctx, some) {
			lines, err := linesOf(got.Value)
			if err = errors.Join(got.Err, err); err == nil {
				err = take(startOf(some[i].Key), lines)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func linesOf(v *metaapi.Value) (lines []Line, err error) {
	if v == nil {
		return nil, nil
	}
	if n, err := snappy.DecodedLen(v.Body); err != nil || n > maxPageBytes {
		return nil, fault.New(fault.Corrupt, "a row of usage is damaged")
	}
	text, err := snappy.Decode(nil, v.Body)
	if err == nil {
		err = json.Unmarshal(text, &lines)
	}
	return lines, fault.Wrap(fault.Corrupt, err, "a row of usage")
}

// WriteStored notes what all buckets hold at a time. Until the next note, reports take these
// figures for later periods too.
func WriteStored(ctx context.Context, rows metaapi.Rows, now time.Time, buckets []Line) error {
	for _, s := range steps {
		start := s.start(now)
		earlier, err := list(ctx, rows, s.stored(), start, start+1)
		if err != nil {
			return err
		}
		for n := 0; n == 0 || n*pageLines < len(buckets); n++ {
			key := fmt.Sprintf("%s %04d", keyAt(start), n)
			if err := put(ctx, rows, s.stored(), key, buckets[n*pageLines:min((n+1)*pageLines, len(buckets))]); err != nil {
				return err
			}
			earlier = slices.DeleteFunc(earlier, func(k metaapi.RowKey) bool { return k.Key == key })
		}
		if _, err := metaapi.Remove(ctx, rows, earlier); err != nil {
			return err
		}
	}
	return nil
}

// lastPeriod splits rows into those of the newest period and those before.
func lastPeriod(keys []metaapi.RowKey) (before, last []metaapi.RowKey) {
	n := len(keys)
	for n > 0 && startOf(keys[n-1].Key) == startOf(keys[len(keys)-1].Key) {
		n--
	}
	return keys[:n], keys[n:]
}

// Prune removes the figures that are kept no longer.
func Prune(ctx context.Context, rows metaapi.Rows, now time.Time) error {
	for _, s := range steps {
		for _, log := range []object.BucketID{s.traffic(), s.stored()} {
			old, err := list(ctx, rows, log, 0, s.start(now.Add(-s.Kept())))
			if err != nil {
				return err
			}
			if log == s.stored() {
				old, _ = lastPeriod(old) // which holds for the periods that follow
			}
			for some := range slices.Chunk(old, metaapi.MaxScanLimit) {
				if _, err := metaapi.Remove(ctx, rows, some); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
