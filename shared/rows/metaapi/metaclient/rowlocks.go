package metaclient

import (
	"context"
	"sync"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// rowLocks serializes this process's writes to the same row. Concurrent writers would keep
// outbidding each other's ballots, until some timed out with an unknown outcome. The zero value is
// ready to use. It is safe for concurrent use.
type rowLocks struct {
	mu    sync.Mutex
	byKey map[metaapi.RowKey]*rowLock // guarded by mu
}

// rowLock is the lock of one row. A rowLock exists only while writers hold it or wait for it.
type rowLock struct {
	held  chan struct{} // contains one element while the lock is held
	users int           // writers that hold or await the lock; guarded by rowLocks.mu
}

// lock waits for the lock of a row, and returns the function that releases the lock. It fails with
// the error of ctx, or with Unavailable after operationTimeout. After either error, nothing has
// been written.
func (l *rowLocks) lock(ctx context.Context, key *metaapi.RowKey) (unlock func(), err error) {
	mine := l.join(key)
	select {
	case mine.held <- struct{}{}:
	default:
		within, cancel := context.WithTimeout(ctx, operationTimeout)
		defer cancel()
		select {
		case mine.held <- struct{}{}:
		case <-within.Done():
			l.leave(key, mine)
			if ctx.Err() != nil {
				return nil, fault.Wrap(fault.KindOf(ctx.Err()), ctx.Err(), "before anything was sent")
			}
			return nil, fault.New(fault.Unavailable, "timed out behind other writes of the same row; nothing was sent")
		}
	}
	return func() { l.unlock(key, mine) }, nil
}

// tryLock takes the lock of a row only if it is free.
func (l *rowLocks) tryLock(key *metaapi.RowKey) (unlock func(), ok bool) {
	mine := l.join(key)
	select {
	case mine.held <- struct{}{}:
		return func() { l.unlock(key, mine) }, true
	default:
		l.leave(key, mine)
		return nil, false
	}
}

func (l *rowLocks) unlock(key *metaapi.RowKey, mine *rowLock) {
	<-mine.held
	l.leave(key, mine)
}

// join returns the lock of a row, and counts the caller among its users.
func (l *rowLocks) join(key *metaapi.RowKey) *rowLock {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byKey == nil {
		l.byKey = make(map[metaapi.RowKey]*rowLock)
	}

	mine := l.byKey[*key]
	if mine == nil {
		mine = &rowLock{held: make(chan struct{}, 1)}
		l.byKey[*key] = mine
	}
	mine.users++
	return mine
}

// leave undoes join.
func (l *rowLocks) leave(key *metaapi.RowKey, mine *rowLock) {
	l.mu.Lock()
	defer l.mu.Unlock()
	mine.users--
	if mine.users == 0 {
		delete(l.byKey, *key)
	}
}
