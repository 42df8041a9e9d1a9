// Package usage records hourly and daily usage per access key and bucket: requests, bytes in and
// out, and the stored size of each bucket. Gateways count in memory and write their sums to
// metadata rows, and a report adds these rows up. docs/format/audit.md describes the stored format.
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

// Step is the length of the periods over which usage is summed. Days begin at midnight UTC.
type Step string

// The names of the Step values are part of the stored format.
const (
	Hour Step = "hour"
	Day  Step = "day"
)

var steps = []Step{Hour, Day}

// Length returns the duration of one period.
func (s Step) Length() time.Duration {
	if s == Hour {
		return time.Hour
	}
	return 24 * time.Hour
}

// Kept returns how long the usage of a period is retained.
func (s Step) Kept() time.Duration {
	if s == Hour {
		return 8 * Day.Length()
	}
	return 400 * Day.Length()
}

// start returns the beginning of the period that contains t, in Unix seconds.
func (s Step) start(t time.Time) int64 { return t.Truncate(s.Length()).Unix() }

func (s Step) traffic() object.BucketID { return metaapi.LogBucket("traffic-" + string(s)) }

func (s Step) stored() object.BucketID { return metaapi.LogBucket("stored-" + string(s)) }

// Others is the pseudo access key under which a gateway counts all further usage, once a period has
// too many distinct pairs of key and bucket.
const Others = "*"

// Line is the usage of one bucket by one access key. It is a stored format, so fields may only be
// added.
type Line struct {
	// Key is empty for anonymous requests, and in lines with a bucket's stored size.
	Key string `json:"key,omitempty"`
	// Bucket is zero for requests without a bucket, such as ListBuckets.
	Bucket object.BucketID `json:"bucket,omitzero"`
	// Name is a name that the bucket had at the time.
	Name string `json:"name,omitempty"`

	// Requests counts all requests, Writes counts the requests that changed data, and Failed counts
	// the requests with an HTTP status of 400 or higher.
	Requests int64 `json:"requests,omitempty"`
	Writes   int64 `json:"writes,omitempty"`
	Failed   int64 `json:"failed,omitempty"`
	BytesIn  int64 `json:"in,omitempty"`
	BytesOut int64 `json:"out,omitempty"`
	// StoredBytes includes noncurrent versions, parts of multipart uploads and K2V items. Objects
	// counts only current objects.
	StoredBytes int64 `json:"stored,omitempty"`
	Objects     int64 `json:"objects,omitempty"`
}

func (l *Line) add(o *Line) {
	l.Requests, l.Writes, l.Failed = l.Requests+o.Requests, l.Writes+o.Writes, l.Failed+o.Failed
	l.BytesIn, l.BytesOut = l.BytesIn+o.BytesIn, l.BytesOut+o.BytesOut
	l.StoredBytes, l.Objects = l.StoredBytes+o.StoredBytes, l.Objects+o.Objects
}

const (
	// pageLines is the maximum number of Line values in one row.
	pageLines = 1000
	// maxPageBytes bounds the decompressed size of a row.
	maxPageBytes = 4 << 20
	// startDigits is the number of digits that encode the period's start at the beginning of a row's
	// key.
	startDigits = 12
)

func keyAt(start int64) string { return fmt.Sprintf("%0*d", startDigits, max(start, 0)) }

func startOf(key string) int64 {
	start, _ := strconv.ParseInt(key[:min(len(key), startDigits)], 10, 64)
	return start
}

// put writes a page of usage lines to a row, replacing the row's previous value.
func put(ctx context.Context, rows metaapi.Rows, log object.BucketID, key string, lines []Line) error {
	text, err := json.Marshal(lines)
	if err != nil {
		return err
	}
	body := snappy.Encode(nil, text)
	_, err = rows.Put(ctx, metaapi.RowKey{Table: metaapi.Logs, Bucket: log, Key: key}, &metaapi.Value{Head: []byte("{}"), Body: body, Count: 1, Bytes: int64(len(body))})
	return err
}

// list returns the keys of the rows of all periods that start in [from, before), in Unix seconds.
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
			after = e.Key
			keys = append(keys, metaapi.RowKey{Table: metaapi.Logs, Bucket: log, Key: e.Key})
		}
		more = page.More
	}
	return keys, nil
}

// read fetches the rows in order, and passes the usage lines of each row to the callback.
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

// WriteStored stores a snapshot of the sizes of all buckets. Reports also use the snapshot for
// later periods, until the next snapshot.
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

// lastPeriod splits sorted row keys into the keys of earlier periods and the keys of the newest
// period.
func lastPeriod(keys []metaapi.RowKey) (before, last []metaapi.RowKey) {
	n := len(keys)
	for n > 0 && startOf(keys[n-1].Key) == startOf(keys[len(keys)-1].Key) {
		n--
	}
	return keys[:n], keys[n:]
}

// Prune deletes the usage rows that are past their retention.
func Prune(ctx context.Context, rows metaapi.Rows, now time.Time) error {
	for _, s := range steps {
		for _, log := range []object.BucketID{s.traffic(), s.stored()} {
			old, err := list(ctx, rows, log, 0, s.start(now.Add(-s.Kept())))
			if err != nil {
				return err
			}
			if log == s.stored() {
				old, _ = lastPeriod(old) // keep the newest expired snapshot, which still applies to later periods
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
