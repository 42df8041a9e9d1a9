package rpc

import (
	"sync"
	"time"

	"hangar.example/hangar.git/shared/wire/rpc/stream"
)

// progressPoll is the interval at which a watchdog checks a connection for progress.
const progressPoll = 250 * time.Millisecond

// watchdog aborts a connection if the peer has neither acknowledged nor sent any bytes for the
// duration Target.Silence. Any progress restarts the timeout, so a slow link does not trigger the
// watchdog.
type watchdog struct {
	conn *stream.Conn
	to   Target

	mu          sync.Mutex
	timer       *time.Timer // guarded by mu
	transferred int64       // guarded by mu
	progressAt  time.Time   // when the byte count last grew; guarded by mu
	stopped     bool        // guarded by mu
	stalled     bool        // the watchdog aborted the connection; guarded by mu
}

// newWatchdog starts a watchdog for a request that has an idle timeout (Target.Silence). The caller
// must call stop() afterwards.
func newWatchdog(s *stream.Conn, to Target) *watchdog {
	w := &watchdog{conn: s, to: to, transferred: s.Taken(), progressAt: time.Now()}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.timer = time.AfterFunc(min(progressPoll, to.Silence), w.check)
	return w
}

func (w *watchdog) check() {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.stopped {
		return
	}
	if n := w.conn.Taken(); n > w.transferred {
		w.transferred = n
		w.progressAt = time.Now()
		w.to.moved()
	}

	left := w.to.Silence - time.Since(w.progressAt)
	if left <= 0 {
		w.stopped, w.stalled = true, true
		w.conn.Abort()
		return
	}
	w.timer.Reset(min(progressPoll, left))
}

// stop stops the watchdog, and reports whether it has aborted the connection.
func (w *watchdog) stop() (stalled bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stopped = true
	w.timer.Stop()
	return w.stalled
}
