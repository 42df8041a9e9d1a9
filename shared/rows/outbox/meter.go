package outbox

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Most is the maximum number of pending changes per bucket and reader. Further changes are dropped
// and a Gap is recorded, after which the reader must compare its state with the bucket.
const Most = 1_000_000

const (
	// checkTTL is how long a Meter caches whether an outbox is full.
	checkTTL = 5 * time.Second
	// checkTimeout limits how long the check for a full outbox may delay a write. After a failed
	// check, the outbox is assumed not to be full for the duration failedCheckTTL.
	checkTimeout   = time.Second
	failedCheckTTL = time.Minute
	// GapAfter is how long the record of dropped changes (Gap) must stay unchanged before it can be
	// cleared. After that time, no writer still drops changes because it has cached that the outbox
	// is full.
	GapAfter = 4 * checkTTL
)

// gapKey and gapSub identify the row that records dropped changes. No outbox entry has gapSub as
// its sub-key.
const gapKey, gapSub = "\x00", "gap"

// Gap records that changes were dropped because the outbox was full, and since when.
type Gap struct {
	Since time.Time `json:"gap"`
	// tag is the register.Tag of the last write to the Gap's row. Writers keep rewriting that row
	// while they drop changes.
	tag register.Tag
}

// Meter lets writers check whether an outbox is full. It is safe for concurrent use.
type Meter struct {
	Rows metaapi.Rows
	// Most, if not 0, replaces the constant Most as the limit of pending changes.
	Most int64

	mu   sync.Mutex
	seen map[meterKey]*fullness // guarded by mu
}

type meterKey struct {
	bucket object.BucketID
	reader string
}

type fullness struct {
	until    time.Time // when the cached result expires
	full     bool
	checking bool
}

// Full reports whether a change must be dropped because the reader's outbox is full. If Full
// returns true, a record of dropped changes (Gap) has been stored durably. While one caller
// refreshes the cached result, concurrent callers get false.
func (m *Meter) Full(ctx context.Context, b object.BucketID, reader string) bool {
	if m == nil {
		return false
	}

	k := meterKey{b, reader}
	m.mu.Lock()
	l := m.seen[k]
	if l == nil {
		if m.seen == nil {
			m.seen = map[meterKey]*fullness{}
		}
		l = &fullness{}
		m.seen[k] = l
	}

	valid := time.Now().Before(l.until)
	if valid || l.checking {
		defer m.mu.Unlock()
		return valid && l.full
	}

	l.checking = true
	m.mu.Unlock()

	until := time.Now().Add(checkTTL)
	full, err := m.check(ctx, k)
	if err != nil {
		full = false
		until = time.Now().Add(failedCheckTTL)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	l.until, l.full, l.checking = until, full, false
	return full
}

// HasCommon reports whether a writer may add a change to the outbox that all readers of the bucket
// share. If not, the writer stores a separate outbox record for each reader, so no change is
// dropped.
func (m *Meter) HasCommon(ctx context.Context, b object.BucketID) bool {
	return m != nil && !m.Full(ctx, b, allReaders)
}

// allReaders is the reader name that stands for the outbox that all readers share.
const allReaders = ""

func (m *Meter) check(ctx context.Context, k meterKey) (full bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	most := cmp.Or(m.Most, Most)
	if k.reader == allReaders {
		waiting, err := m.Rows.Counters(ctx, metaapi.CommonOutbox, k.bucket)
		return waiting.Count >= most, err
	}

	q := Queue{Rows: m.Rows, Bucket: k.bucket, Reader: k.reader}
	waiting, err := q.Waiting(ctx)
	if err != nil || waiting.Count < most {
		return false, err
	}

	text, err := json.Marshal(Gap{Since: time.Now().UTC()})
	if err == nil {
		_, err = m.Rows.Update(ctx, q.gap(), func(now metaapi.Row) (*metaapi.Value, error) {
			if now.Value != nil {
				return now.Value, nil // rewrite the row, so that Queue.Mended sees a new write and does not delete it
			}
			return &metaapi.Value{Head: text}, nil
		})
	}
	return true, err
}

// Gap returns the outbox's record of dropped changes, or the zero Gap if there is none.
func (q *Queue) Gap(ctx context.Context) (g Gap, err error) {
	row, err := q.Rows.Get(ctx, q.gap())
	if err != nil || row.Value == nil {
		return g, err
	}
	g.tag = row.Tag
	err = fault.Wrap(fault.Corrupt, json.Unmarshal(row.Value.Head, &g), "decode the gap of an outbox")
	return g, err
}

// Mended deletes the record of dropped changes g. Call Mended after g has stayed unchanged for
// GapAfter and the reader has recovered from the dropped changes. The record is kept if more
// changes were dropped since g was read.
func (q *Queue) Mended(ctx context.Context, g Gap) error {
	_, err := q.Rows.Update(ctx, q.gap(), func(now metaapi.Row) (*metaapi.Value, error) {
		if now.Value == nil || now.Tag != g.tag {
			return nil, errGone
		}
		return nil, nil
	})
	if errors.Is(err, errGone) {
		return nil
	}
	return err
}

func (q *Queue) gap() metaapi.RowKey { return q.row(gapKey, gapSub) }
