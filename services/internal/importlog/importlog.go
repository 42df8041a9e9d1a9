// Package importlog stores the logs in which hangar import keeps the state of a bucket's objects, so that
// a later import finds that state on any machine. The server does not interpret the segments of a log:
// see docs/format/import.md.
package importlog

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

const (
	// maxSegmentBytes keeps a row below the limit of the metadata nodes.
	maxSegmentBytes = 512 << 10
	// A page has up to pageSegments segments, and ends once it has pageBytes.
	pageSegments, pageBytes = 256, 2 << 20

	plainHead, sealedHead = `{}`, `{"sealed":true}`
)

var (
	rowsBucket  = metaapi.LogBucket("imports")
	validSource = regexp.MustCompile(`^[0-9a-f]{16}$`)
)

// Log is the log of one bucket and one other store. It has one writer at a time.
type Log struct {
	rows   metaapi.Rows
	ring   *sealkey.Ring
	prefix string
}

// Open returns a log. With a keyring, new segments are encrypted, because they have digests of ETags and
// tags. Errors: Invalid.
func Open(rows metaapi.Rows, ring *sealkey.Ring, bucket object.BucketID, source string) (Log, error) {
	if !validSource.MatchString(source) {
		return Log{}, fault.New(fault.Invalid, "the source must be 16 hex digits")
	}
	return Log{rows, ring, bucket.String() + " " + source + " "}, nil
}

// BucketOf returns the bucket to which a row belongs, or false if the row is not a segment.
func BucketOf(key metaapi.RowKey) (object.BucketID, bool) {
	if key.Table != metaapi.Logs || key.Bucket != rowsBucket {
		return object.BucketID{}, false
	}
	text, _, _ := strings.Cut(key.Key, " ")
	id, err := object.ParseBucketID(text)
	return id, err == nil
}

func (l Log) row(number uint64) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Logs, Bucket: rowsBucket, Key: fmt.Sprintf("%s%016x", l.prefix, number)}
}

// Append durably stores a segment. It is idempotent. Errors: Invalid.
func (l Log) Append(ctx context.Context, s adminv2.ImportSegment) (err error) {
	if s.Number == 0 || len(s.Data) > maxSegmentBytes {
		return fault.New(fault.Invalid, "a segment has a number from 1, and at most %d bytes", maxSegmentBytes)
	}

	key, value := l.row(s.Number), &metaapi.Value{Head: []byte(plainHead), Body: s.Data}
	if secrets := l.ring.Stored().Secrets; !secrets.IsZero() {
		value.Head = []byte(sealedHead)
		if value.Body, err = l.ring.Seal(secrets, s.Data, "import "+key.Key); err != nil {
			return err
		}
	}
	_, err = l.rows.Put(ctx, key, value)
	return err
}

// numbers lists the next segments after a number.
func (l Log) numbers(ctx context.Context, after uint64) (numbers []uint64, more bool, _ error) {
	page, err := l.rows.Scan(ctx, metaapi.Range{
		Table: metaapi.Logs, Bucket: rowsBucket, Prefix: l.prefix, FromKey: l.row(after).Key, FromExcluded: true, Limit: pageSegments,
	})
	if err != nil {
		return nil, false, err
	}
	for _, e := range page.Entries {
		number, err := strconv.ParseUint(strings.TrimPrefix(e.Key, l.prefix), 16, 64)
		if err != nil {
			return nil, false, fault.Wrap(fault.Corrupt, err, "a row of an import's log")
		}
		numbers = append(numbers, number)
	}
	return numbers, page.More, nil
}

// Read returns the next segments after a number, in order. Errors: Corrupt; sealkey.ErrMissing.
func (l Log) Read(ctx context.Context, after uint64) (adminv2.ImportLogPage, error) {
	numbers, more, err := l.numbers(ctx, after)
	page := adminv2.ImportLogPage{Segments: []adminv2.ImportSegment{}, More: more}
	if err != nil {
		return page, err
	}

	size := 0
	for _, number := range numbers {
		if size >= pageBytes {
			page.More = true
			break
		}
		data, err := l.segment(ctx, l.row(number))
		if err != nil {
			return page, err
		}
		page.Segments = append(page.Segments, adminv2.ImportSegment{Number: number, Data: data})
		size += len(data)
	}
	return page, nil
}

func (l Log) segment(ctx context.Context, key metaapi.RowKey) ([]byte, error) {
	row, err := l.rows.Get(ctx, key)
	switch {
	case err != nil || row.Value == nil:
		return nil, err
	case string(row.Value.Head) == sealedHead:
		return l.ring.Unseal(row.Value.Body, "import "+key.Key)
	}
	return row.Value.Body, nil
}

// Truncate deletes the segments up to a number. It deletes the oldest first, so that an interruption
// leaves no entry without the later ones that replace it.
func (l Log) Truncate(ctx context.Context, last uint64) error {
	var after uint64
	for {
		numbers, more, err := l.numbers(ctx, after)
		if err != nil {
			return err
		}
		for _, number := range numbers {
			if number > last {
				return nil
			}
			if _, err := l.rows.Put(ctx, l.row(number), nil); err != nil {
				return err
			}
			after = number
		}
		if !more {
			return nil
		}
	}
}
