// Package patience provides cancellable sleeps, exponential backoff, and idle timeouts that expire
// only when an operation stops making progress.
package patience

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// checksPerLimit is the number of progress checks per timeout period, once the first period has
// passed.
const checksPerLimit = 8

// errStalled is the cancellation cause when a context from While times out. A separate cause lets
// traces distinguish a timeout from a request that the caller abandoned.
var errStalled = fmt.Errorf("timed out without progress: %w", context.Canceled)

// While returns a context with an idle timeout. Once the timeout has elapsed, the context is
// cancelled as soon as the callback returns false. The callback must report whether the operation
// has made progress within the last timeout period. The callback is called periodically, and must
// not block.
func While(ctx context.Context, limit time.Duration, moves func() bool) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	w := &wait{limit: limit, moves: moves, end: cancel}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(limit, w.check)
	return ctx, w.stop
}

type wait struct {
	limit time.Duration
	moves func() bool
	end   context.CancelCauseFunc

	mu    sync.Mutex
	timer *time.Timer // guarded by mu
	over  bool        // guarded by mu
}

func (w *wait) check() {
	moves := w.moves()
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.over:
	case moves:
		w.timer.Reset(w.limit / checksPerLimit)
	default:
		w.end(errStalled)
	}
}

func (w *wait) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.over = true
	w.timer.Stop()
	w.end(nil)
}
