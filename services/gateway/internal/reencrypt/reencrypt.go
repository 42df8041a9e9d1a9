// Package reencrypt encrypts the data that was stored before the cluster had a keyring: all object
// versions, their tags, and K2V items. The control state records which gateway does the work, and
// its saved progress (catalog.Backlog). Each row is replaced by compare-and-set, so two gateways
// can safely run at once, and a crash only repeats some work.
package reencrypt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Options configure a Worker.
type Options struct {
	Self    object.NodeID
	View    func() *control.View
	Rows    metaapi.Rows
	Objects *objects.Session
	Items   *items.Session
	// Status reports the re-encryption to `hangar worker list`.
	Status *work.Worker
	Log    *slog.Logger
}

// Worker runs re-encryption on one gateway. The method Progress is safe for concurrent use.
type Worker struct {
	Options
	state     nodeapi.Sealing // owned by the goroutine of Run
	lastPause time.Time       // owned by the goroutine of Run
	published atomic.Pointer[nodeapi.Sealing]
}

// New returns a Worker. It starts no goroutines.
func New(o Options) *Worker { return &Worker{Options: o} }

// Progress returns this gateway's progress, or nil if the gateway has never done re-encryption.
func (w *Worker) Progress() *nodeapi.Sealing { return w.published.Load() }

// tables lists the metadata tables in scan order. Uploads come before objects, so that a multipart
// upload that began in plaintext is found either in progress or as a completed object.
var tables = []metaapi.Table{metaapi.Uploads, metaapi.Objects, metaapi.Items}

const (
	pageRows = 200
	// pollInterval is how often the gateway checks whether re-encryption is assigned to it.
	// retryAfter is the wait after a failed step. It doubles up to maxRetryAfter, because each attempt may
	// write a whole object.
	pollInterval  = 500 * time.Millisecond
	retryAfter    = 5 * time.Second
	maxRetryAfter = 5 * time.Minute
	// minWorkTime is the shortest time that the worker runs between two throttling pauses.
	minWorkTime = 20 * time.Millisecond
)

// errStopped ends a step when the re-encryption is no longer assigned to this gateway.
var errStopped = errors.New("the work was paused, held or given to another gateway")

// Run performs each round of re-encryption that the control state assigns to this gateway, until
// ctx ends.
func (w *Worker) Run(ctx context.Context) error {
	var wait time.Duration
	failures := 0
	when := work.Schedule{Period: pollInterval, Prompt: true, Pause: func(time.Duration) time.Duration { return wait }}
	return w.Status.Repeat(ctx, when, func(ctx context.Context) error {
		wait = pollInterval
		assigned := w.View().Backlog
		// The number of the re-encryption round can also decrease, after a restore of the control
		// state.
		if assigned != nil && (assigned.Progress.Round != w.state.Round || assigned.Progress.After(&w.state)) {
			w.state = assigned.Progress
		}
		if w.state.Done || w.assignment() == nil {
			failures = 0
			w.Status.Idle()
			return nil
		}

		w.Status.Busy()
		w.lastPause = time.Now()
		err := w.step(ctx)
		switch {
		case err == nil:
			w.Status.Result(nil)
			wait, failures = 0, 0
		case !errors.Is(err, errStopped) && ctx.Err() == nil:
			w.Status.Result(err)
			w.state.Problem = err.Error()
			wait = patience.BackoffDelay(retryAfter, maxRetryAfter, failures)
			failures++
		}

		w.publish()
		w.Status.Progress("%d encrypted, %d skipped", w.state.Sealed, w.state.Left)
		return err
	})
}

// assignment returns the control state's re-encryption record if this gateway should work on the
// current round, and otherwise nil.
func (w *Worker) assignment() *catalog.Backlog {
	v := w.View()
	b := v.Backlog
	if b == nil || b.Gateway != w.Self || b.Paused || b.Progress.Round != w.state.Round || !v.Seals().Begun() {
		return nil
	}
	if v.ReencryptionHold() != "" { // the admin service also withdraws the assignment, but later
		return nil
	}
	return b
}

func (w *Worker) publish() {
	w.state.Steps++
	w.published.Store(new(w.state))
}

// throttle pauses for the time worked since the last pause, multiplied by the worker's throttling
// factor (its tranquility). Errors: errStopped, or the error of ctx.
func (w *Worker) throttle(ctx context.Context) error {
	worked := time.Since(w.lastPause)
	began := time.Now()
	for {
		assigned := w.assignment()
		if assigned == nil {
			return errStopped
		}
		if worked < minWorkTime {
			return ctx.Err()
		}

		left := time.Duration(assigned.Tranquility)*worked - time.Since(began)
		if left <= 0 {
			w.lastPause = time.Now()
			return ctx.Err()
		}
		if err := patience.Sleep(ctx, min(left, pollInterval)); err != nil {
			return err
		}
	}
}

// step encrypts one page of rows.
func (w *Worker) step(ctx context.Context) error {
	if !w.findBucket() {
		w.state.Done = true
		w.Log.InfoContext(ctx, "a round of re-encryption has ended", "sealed", w.state.Sealed, "bytes", w.state.Bytes, "left", w.state.Left)
		return nil
	}

	table := tables[w.state.Table]
	page, err := w.Rows.Scan(ctx, metaapi.Range{
		Table: table, Bucket: w.state.Bucket, FromKey: string(w.state.Key), FromSub: string(w.state.Sub), FromExcluded: len(w.state.Key) > 0, Limit: pageRows,
	})
	if err != nil {
		return err
	}

	for _, e := range page.Entries {
		err := w.encryptRow(ctx, table, e)
		if errors.Is(err, errStopped) || ctx.Err() != nil {
			return errStopped
		}
		if errors.Is(err, objects.ErrReplicaBehind) { // the next step repeats this row
			return err
		}
		if err != nil {
			w.state.Left++
			w.state.Problem = fmt.Sprintf("%q in bucket %s: %v", e.Key, w.state.Bucket, err)
		}

		w.state.Key, w.state.Sub = []byte(e.Key), []byte(e.Sub)
		w.publish()
		if err := w.throttle(ctx); err != nil {
			return err
		}
	}

	if !page.More {
		w.state.Table, w.state.Key, w.state.Sub = w.state.Table+1, nil, nil
	}
	return w.throttle(ctx)
}

// findBucket advances to the next bucket if the current one is finished or deleted. It returns
// false if no bucket remains.
func (w *Worker) findBucket() bool {
	v := w.View()
	if w.state.Table < len(tables) && v.Bucket(w.state.Bucket) != nil {
		return true
	}

	for _, id := range v.BucketIDs() {
		if bytes.Compare(id[:], w.state.Bucket[:]) > 0 {
			w.state.Bucket = id
			w.state.Table = 0
			w.state.Key = nil
			w.state.Sub = nil
			return true
		}
	}
	return false
}

// encryptRow encrypts the object or K2V item of a row. For a multipart upload, it only checks that
// the upload is encrypted.
func (w *Worker) encryptRow(ctx context.Context, table metaapi.Table, e metaapi.Entry) error {
	at := objects.Location{Bucket: w.state.Bucket, Key: e.Key}
	count := func(size int64) {
		w.state.Sealed, w.state.Bytes = w.state.Sealed+1, w.state.Bytes+size
		w.publish()
	}

	switch table {
	case metaapi.Uploads:
		return w.Objects.CheckSealed(ctx, at, e.Sub)
	case metaapi.Objects:
		w.state.Seen++
		return w.Objects.SealOld(ctx, at, e.Head, objects.Pace{Rest: w.throttle, Sealed: count})
	}

	w.state.Seen++
	size, err := w.Items.SealOld(ctx, items.Name{Bucket: at.Bucket, Partition: e.Key, Sort: e.Sub}, e.Head)
	if err == nil && size > 0 {
		count(size)
	}
	return err
}
