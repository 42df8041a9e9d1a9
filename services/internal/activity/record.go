package activity

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/time/rate"

	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Section is a part of the request record. Each has its own log and its own limits, so a flood in
// one displaces nothing in another.
type Section int

// The sections of the request record.
const (
	// Deleted has the deletions that succeeded.
	Deleted Section = iota
	// Failed has the failures of requests that name an existing access key.
	Failed
	// Slow has the slow requests that belong in neither of the above.
	Slow
	// Anonymous has the failures of requests without an existing access key.
	Anonymous
	// Routine has the negative answers that clients expect, such as 404, and the requests that a
	// client abandoned.
	Routine
	sectionCount
)

const (
	// promptly is how long entries are gathered, in addition to audit.Gather. It keeps pages few.
	promptly = 4 * time.Second
	// withOtherWrites is the longest wait of entries that do not justify a write of their own. A
	// scanner or a health probe must not keep disks spinning.
	withOtherWrites = 24 * time.Hour
	// burst is the number of requests that a section takes at once, before its rate applies.
	burst = 2000
)

// sections has the properties of each Section. The logs' names are a stored format.
var sections = [sectionCount]struct {
	name string
	log  audit.Log
	// perSecond limits the requests that one gateway records.
	perSecond rate.Limit
	linger    time.Duration
	// memory bounds the bytes that wait in a gateway, and sixteenths is the share of the size limit.
	memory     int
	sixteenths int64
}{
	Deleted:   {"deleted", "requests-deleted", rate.Inf, promptly, 16 << 20, 8},
	Failed:    {"failed", "requests-failed", 50, promptly, 8 << 20, 4},
	Slow:      {"slow", "requests-slow", 50, promptly, 4 << 20, 2},
	Anonymous: {"anonymous", "requests-anon", 5, withOtherWrites, 2 << 20, 1},
	Routine:   {"routine", "requests-routine", 5, withOtherWrites, 2 << 20, 1},
}

// Record is one gateway's writer of the request record: the failed, denied, slow and deleting
// requests. It is safe for concurrent use.
type Record struct {
	writers  [sectionCount]*audit.Writer
	limiters [sectionCount]*rate.Limiter
}

// NewRecord returns a Record that stores its entries in rows.
func NewRecord(rows metaapi.Rows, log *slog.Logger) *Record {
	r := new(Record)
	for i, s := range sections {
		o := audit.Options{Rows: rows, Log: s.log, Logger: log, MaxWaiting: s.memory, Linger: s.linger}
		if s.linger == promptly {
			o.Stored = r.StoreSoon
		}
		r.writers[i] = audit.NewWriter(o)
		r.limiters[i] = rate.NewLimiter(s.perSecond, burst)
	}
	return r
}

// Add records the entry that describe returns. Above the section's rate it only counts the request
// as dropped. It never waits for I/O.
func (r *Record) Add(s Section, describe func() audit.Entry) {
	if sections[s].perSecond != rate.Inf && !r.limiters[s].Allow() {
		r.writers[s].Drop()
		return
	}
	r.writers[s].Add(describe())
}

// StoreSoon reports that the disks are awake, so that the entries which wait for that are stored.
func (r *Record) StoreSoon() {
	r.writers[Anonymous].Hurry()
	r.writers[Routine].Hurry()
}

// Dropped returns the number of requests that each section has dropped, by the section's name.
func (r *Record) Dropped() map[string]int64 {
	all := map[string]int64{}
	for i, s := range sections {
		all[s.name], _ = r.writers[i].State()
	}
	return all
}

// Run stores entries until ctx ends, and then makes one last attempt to store the rest.
func (r *Record) Run(ctx context.Context) error {
	var all errgroup.Group
	for _, w := range r.writers {
		all.Go(func() error { return w.Run(ctx) })
	}
	return all.Wait()
}

// unstored searches the entries that wait in memory.
func (r *Record) unstored(s Search) (all audit.Found, failed error) {
	for _, section := range s.sections() {
		found, err := r.writers[section].Unstored(s.Filter, s.Limit)
		all = audit.Merge(s.Limit, all, found)
		failed = errors.Join(failed, err)
	}
	return all, failed
}
