package badgerkv

import (
	"runtime"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/dgraph-io/badger/v4/y"
	"github.com/klauspost/compress/s2"
)

// When Badger cannot read a block, it formats an error message and then drops the error. As a
// result, Get finds no key, an iterator ends early, and a compaction omits the rest of the table.
// This file detects such failures by replacing the two underlying error variables with errors that
// record when they are formatted. Badger reads blocks on the caller's goroutine, so the goroutine
// identifies the failed read, and a corrupt table does not disturb the other stores of the process.

// failedReads records the block reads that have failed in any store of this process.
var failedReads failureLog

// failureLog remembers the goroutines of the most recent failures.
type failureLog struct {
	count atomic.Int64

	mu         sync.Mutex // guards goroutines and changes of count
	goroutines [4096]string
}

func (l *failureLog) record() {
	id := goroutineID()
	l.mu.Lock()
	defer l.mu.Unlock()
	l.goroutines[(l.count.Add(1)-1)%int64(len(l.goroutines))] = id
}

// failedSince reports whether a read of the calling goroutine has failed since l.count had the given
// value. If the log no longer reaches back that far, the result is true.
func (l *failureLog) failedSince(count int64) bool {
	if l.count.Load() == count {
		return false
	}
	id := goroutineID()
	size := int64(len(l.goroutines))
	l.mu.Lock()
	defer l.mu.Unlock()
	for end := l.count.Load(); count < end; count++ {
		if end-count > size || l.goroutines[count%size] == id {
			return true
		}
	}
	return false
}

// goroutineID returns the start of the stack trace, such as "goroutine 7". It is slow, and is called
// only after a failure.
func goroutineID() string {
	var trace [40]byte
	return strings.Join(strings.Fields(string(trace[:runtime.Stack(trace[:], false)]))[:2], " ")
}

var _ = hookReadErrors()

func hookReadErrors() bool {
	y.ErrChecksumMismatch = &countingError{y.ErrChecksumMismatch}
	s2.ErrCorrupt = &countingError{s2.ErrCorrupt}
	return true
}

// countingError counts each call of Error from within Badger as a failed block read. If the caller
// is a compaction, Error also runs containDamage before the compaction can continue. Other calls do
// not count, because a client's corrupt archive causes the same error.
type countingError struct{ error }

func (c *countingError) Unwrap() error { return c.error }

func (c *countingError) Error() string {
	inBadger, compacting := caller()
	if inBadger {
		failedReads.record()
	}
	if compacting {
		stores.Range(func(s, _ any) bool {
			s.(*Store).containDamage()
			s.(*Store).requestScan()
			return true
		})
	}
	return c.error.Error()
}

// stores is the set of open stores in this process.
var stores sync.Map // keyed by *Store

// caller reports whether the calling goroutine is inside Badger, and whether it runs a compaction
// without already being inside containDamage.
func caller() (inBadger, compacting bool) {
	var callers [64]uintptr
	frames := runtime.CallersFrames(callers[:runtime.Callers(2, callers[:])])
	for more := true; more; {
		var f runtime.Frame
		f, more = frames.Next()
		if strings.HasSuffix(f.Function, "(*Store).containDamage") {
			return inBadger, false
		}
		inBadger = inBadger || strings.HasPrefix(f.Function, "github.com/dgraph-io/badger/")
		if strings.Contains(f.Function, "levelsController).subcompact") {
			return true, true
		}
	}
	return inBadger, false
}
