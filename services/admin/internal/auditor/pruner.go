package auditor

import (
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/internal/activity"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/usage"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// checkInterval is how often the Pruner checks whether a run is due. The check reads only memory.
	checkInterval = 15 * time.Second
	// manyRequests is the number of client requests that triggers pruning before an hour has passed,
	// unless the size limit of the request record asks for fewer.
	manyRequests = 100_000
	day          = 24 * time.Hour
)

// Pruner removes old audit entries and usage records, and records the size of each bucket. The
// Pruner runs hourly while clients send requests. Without client requests, the Pruner runs once a
// day in the maintenance window, so idle disks can sleep. Several processes may prune at once, but
// a Pruner is not safe for concurrent use.
type Pruner struct {
	*Auditor
	// Days is the retention of each log, 0 for no age limit. Bytes is the size limit of each log.
	Days  map[audit.Log]int
	Bytes int64
	// RecordDays and RecordBytes are the same limits for the request record.
	RecordDays  int
	RecordBytes int64
	Window      work.Window
	// Confirmed returns the time by which entries age, or the zero time to prune only by size. If it
	// is nil, the Auditor's clock is trusted.
	Confirmed func() time.Time
	// Requests is how many requests the gateways have served since they started. Each object of a
	// batch counts as one more.
	Requests func() int64
	// Stored returns the current size of every bucket.
	Stored func(context.Context) ([]usage.Line, error)
	// Jobs registers the periodic jobs. It may be nil.
	Jobs *work.Set

	// recorded holds the bucket sizes that were last stored.
	recorded []usage.Line
}

// Run prunes periodically until ctx ends.
func (p *Pruner) Run(ctx context.Context) error {
	// Backdate the last pruning run, so that the first requests after a start trigger a run soon.
	last := simtime.Now().Add(-time.Hour)
	served := int64(0)
	return p.Jobs.Repeat(ctx, "audit-retention", work.Schedule{Period: day, Poll: checkInterval}, func(ctx context.Context) error {
		if errors.Is(p.ready(), errNotReady) {
			return nil // there is no log to prune yet
		}

		requests := p.Requests()
		ago := simtime.Since(last)
		due := requests != served && ago >= time.Hour-checkInterval/2 || p.Window.Due(simtime.Now(), ago, day)
		if !due && requests-served <= min(manyRequests, activity.RequestsPerPruning(p.RecordBytes)) {
			return work.ErrNotDue
		}

		err := p.Prune(ctx)
		if due {
			last = simtime.Now()
			err = errors.Join(err, p.RecordStorage(ctx))
		}

		served = requests
		if err != nil && ctx.Err() == nil {
			p.o.Log.WarnContext(ctx, "cannot prune the audit log and the usage records", "error", err)
		}
		return err
	})
}

// Prune removes the audit entries, recorded requests and usage records that exceed their age or size limits.
func (p *Pruner) Prune(ctx context.Context) (failed error) {
	now := p.o.Now()
	if p.Confirmed != nil {
		now = p.Confirmed()
	}

	before := func(days int) time.Time {
		if days == 0 || now.IsZero() {
			return time.Time{}
		}
		return now.AddDate(0, 0, -days)
	}

	failed = activity.Prune(ctx, p.o.Rows, before(p.RecordDays), p.RecordBytes)
	for _, l := range audit.Logs {
		missed, err := l.Prune(ctx, p.o.Rows, before(p.Days[l]), p.Bytes)
		failed = errors.Join(failed, err)
		if len(missed) > 0 {
			p.o.Log.ErrorContext(ctx, "entries of the audit log were removed before all targets had received them", "log", l, "targets", missed)
		}
	}

	if now.IsZero() {
		return failed
	}
	return errors.Join(failed, usage.Prune(ctx, p.o.Rows, now))
}

// RecordStorage stores the size of each bucket, unless all sizes are unchanged.
func (p *Pruner) RecordStorage(ctx context.Context) error {
	stored, err := p.Stored(ctx)
	if err != nil || p.recorded != nil && slices.Equal(stored, p.recorded) {
		return err
	}
	if err := usage.WriteStored(ctx, p.o.Rows, p.o.Now(), stored); err != nil {
		return err
	}
	p.recorded = append([]usage.Line{}, stored...)
	return nil
}
