package usage

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"maps"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

const (
	// flushDelay is how long usage counts stay buffered once there is enough usage to justify a
	// write.
	flushDelay = time.Minute
	// A few small reads do not justify a write of usage counts, because a health probe must not keep
	// disks spinning. The counts of such reads stay buffered until a client writes, until the counts
	// reach manyRequests or manyBytes, or until idleFlushDelay has passed.
	manyRequests, manyBytes, idleFlushDelay = 1000, 16 << 20, 24 * time.Hour
	// maxLines is the number of distinct (access key, bucket) pairs that a gateway counts per period.
	maxLines = 50 * pageLines
	// shutdownTimeout is how long a stopping process waits for its last counts to be stored.
	shutdownTimeout = 2 * time.Second
)

// Meter counts the requests of one gateway. Count is safe for concurrent use, but Flush and Run
// must not run concurrently.
type Meter struct {
	// AfterFlush, if set before the first Flush, stores other statistics while the disks are awake.
	AfterFlush func(ctx context.Context, now time.Time) error

	rows metaapi.Rows
	log  *slog.Logger
	// The channels `counted` and `worthWriting` wake Run. Both channels have capacity 1.
	counted, worthWriting chan struct{}

	mu sync.Mutex
	// The map `pending` has the counts since the last Flush, and the field `sum` is their total. The
	// flag `signaled` is set once worthWriting was signalled for the pending counts. All three fields
	// are guarded by mu.
	pending  map[hourly]*Line
	sum      Line
	signaled bool

	// periods has the totals of the periods that are current or not yet stored. Only Flush accesses
	// this map.
	periods map[period]*periodTotals
}

type pair struct {
	key    string
	bucket object.BucketID
}

type hourly struct {
	hour int64
	pair
}

type period struct {
	step  Step
	start int64
}

// periodTotals holds this process's cumulative counts for one period. Each write replaces the
// period's rows, so a repeated write counts nothing twice.
type periodTotals struct {
	id      string
	lines   []Line
	index   map[pair]int
	changed map[int]bool // numbers of the pages with unstored changes
}

// NewMeter returns a Meter.
func NewMeter(rows metaapi.Rows, log *slog.Logger) *Meter {
	return &Meter{
		rows: rows, log: log, counted: make(chan struct{}, 1), worthWriting: make(chan struct{}, 1),
		pending: map[hourly]*Line{}, periods: map[period]*periodTotals{},
	}
}

// Count adds the usage of a request. It never blocks on I/O.
func (m *Meter) Count(now time.Time, l Line) {
	const hour = int64(time.Hour / time.Second)
	at := hourly{now.Unix() / hour * hour, pair{l.Key, l.Bucket}}
	m.mu.Lock()
	defer m.mu.Unlock()

	line := m.pending[at]
	if line == nil && len(m.pending) >= maxLines {
		at.pair, l.Name = pair{key: Others}, ""
		line = m.pending[at]
	}
	if line == nil {
		line = &Line{Key: at.key, Bucket: at.bucket, Name: l.Name}
		m.pending[at] = line
		patience.Wake(m.counted)
	}

	line.add(&l)
	m.sum.add(&l)
	if !m.signaled && (m.sum.Writes > 0 || m.sum.Requests >= manyRequests || m.sum.BytesIn+m.sum.BytesOut >= manyBytes) {
		m.signaled = true
		patience.Wake(m.worthWriting)
	}
}

func (s *periodTotals) add(l *Line) {
	blank := Line{Key: l.Key, Bucket: l.Bucket, Name: l.Name}
	if _, known := s.index[pair{l.Key, l.Bucket}]; !known && len(s.lines) >= maxLines {
		blank = Line{Key: Others}
	}
	i, known := s.index[pair{blank.Key, blank.Bucket}]
	if !known {
		i = len(s.lines)
		s.lines = append(s.lines, blank)
		s.index[pair{blank.Key, blank.Bucket}] = i
	}
	s.lines[i].add(l)
	s.changed[i/pageLines] = true
}

// Flush stores all counts. Counts that cannot be stored are kept for the next call, until they are
// older than the retention of hourly usage.
func (m *Meter) Flush(ctx context.Context, now time.Time) error {
	m.mu.Lock()
	fresh := m.pending
	m.pending, m.sum, m.signaled = map[hourly]*Line{}, Line{}, false
	m.mu.Unlock()

	for at, l := range fresh {
		for _, step := range steps {
			p := period{step, step.start(time.Unix(at.hour, 0))}
			if m.periods[p] == nil {
				m.periods[p] = &periodTotals{id: rand.Text()[:12], index: map[pair]int{}, changed: map[int]bool{}}
			}
			m.periods[p].add(l)
		}
	}
	defer maps.DeleteFunc(m.periods, func(p period, s *periodTotals) bool {
		return len(s.changed) == 0 && p.start < p.step.start(now) || p.start < now.Add(-Hour.Kept()).Unix()
	})

	for p, s := range m.periods {
		for n := range s.changed {
			key := fmt.Sprintf("%s %s %04d", keyAt(p.start), s.id, n)
			if err := put(ctx, m.rows, p.step.traffic(), key, s.lines[n*pageLines:min((n+1)*pageLines, len(s.lines))]); err != nil {
				return err
			}
			delete(s.changed, n)
		}
	}

	if m.AfterFlush != nil {
		return m.AfterFlush(ctx, now)
	}
	return nil
}

// Run stores counts until ctx ends, and then makes one last attempt to store the buffered counts.
// It writes nothing while there are no requests.
func (m *Meter) Run(ctx context.Context, now func() time.Time) error {
	await := func(event <-chan struct{}, timeout <-chan time.Time) bool {
		select {
		case <-event:
		case <-timeout:
		case <-ctx.Done():
		}
		return ctx.Err() == nil
	}

	for await(m.counted, nil) && await(m.worthWriting, simtime.After(idleFlushDelay)) && await(nil, simtime.After(flushDelay)) {
		attempt, cancel := context.WithTimeout(ctx, flushDelay)
		if err := m.Flush(attempt, now()); err != nil {
			m.log.DebugContext(ctx, "usage is not stored yet", "error", err)
			patience.Wake(m.counted)
			patience.Wake(m.worthWriting)
		}
		cancel()
	}

	last, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()

	if err := m.Flush(last, now()); err != nil {
		m.log.InfoContext(ctx, "the latest usage counts could not be stored before shutdown", "error", err)
	}
	return nil
}
