package auditor

import (
	"context"
	"errors"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/usage"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// lookEvery is how often the keeper looks, in memory, whether there is work.
	lookEvery = 5 * time.Minute
	// manyRequests make the keeper work before an hour has passed.
	manyRequests = 100_000
	day          = 24 * time.Hour
)

// Keeper removes old entries of the audit logs and old usage, and notes what buckets hold. It
// works each hour in which clients sent requests, and else once a day in the maintenance window,
// so it wakes no disk. Several may run at once. One goroutine.
type Keeper struct {
	*Auditor
	// Days is for how long each log keeps entries, 0 for as long as there is room. Bytes is how
	// large each log may grow.
	Days   map[audit.Log]int
	Bytes  int64
	Window work.Window
	// Requests is how many requests the gateways have served since they started.
	Requests func() int64
	// Stored counts what all buckets hold.
	Stored func(context.Context) ([]usage.Line, error)

	// noted is what buckets held when that was last written down.
	noted []usage.Line
}

// Run works until ctx ends.
func (k *Keeper) Run(ctx context.Context) error {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	// The first requests after a start are noted soon.
	last, served := time.Now().Add(-time.Hour), int64(0)
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		requests, ago := k.Requests(), time.Since(last)
		due := requests != served && ago >= time.Hour-lookEvery/2 || k.Window.Due(time.Now(), ago, day)
		if k.ready() != nil || !due && requests-served < manyRequests {
			continue
		}
		err := k.Prune(ctx)
		if due {
			last, err = time.Now(), errors.Join(err, k.Note(ctx))
		}
		if served = requests; err != nil && ctx.Err() == nil {
			k.o.Log.WarnContext(ctx, "the audit log and usage could not be tidied", "error", err)
		}
	}
}

// Prune removes what is kept no longer.
func (k *Keeper) Prune(ctx context.Context) (failed error) {
	now := k.o.Now()
	for _, l := range audit.Logs {
		var before time.Time
		if k.Days[l] > 0 {
			before = now.AddDate(0, 0, -k.Days[l])
		}
		missed, err := l.Prune(ctx, k.o.Rows, before, k.Bytes)
		if failed = errors.Join(failed, err); len(missed) > 0 {
			k.o.Log.ErrorContext(ctx, "entries of the audit log were removed before all targets had taken them", "log", l, "targets", missed)
		}
	}
	return errors.Join(failed, usage.Prune(ctx, k.o.Rows, now))
}

// Note writes down what buckets hold, unless that is as it was.
func (k *Keeper) Note(ctx context.Context) error {
	held, err := k.Stored(ctx)
	if err != nil || k.noted != nil && slices.Equal(held, k.noted) {
		return err
	}
	if err := usage.WriteStored(ctx, k.o.Rows, k.o.Now(), held); err != nil {
		return err
	}
	k.noted = append([]usage.Line{}, held...)
	return nil
}
