// Package iolock has the locks that are held across a disk sync, a request or a pause.
//
// They behave like the locks of package sync, but wait on channels. In a synctest bubble, the
// clock stops while a goroutine waits for a sync.Mutex, so the holder's wait would never end.
package iolock

import (
	"sync"
	"sync/atomic"
)

// Mutex is a mutual exclusion lock. The zero value is unlocked.
type Mutex struct {
	create sync.Once
	held   chan struct{}
}

// Lock waits until m is free, and takes it.
func (m *Mutex) Lock() { m.slot() <- struct{}{} }

// TryLock takes m if it is free, and reports whether it was.
func (m *Mutex) TryLock() bool {
	select {
	case m.slot() <- struct{}{}:
		return true
	default:
		return false
	}
}

// Unlock releases m.
func (m *Mutex) Unlock() {
	select {
	case <-m.slot():
	default:
		panic("iolock: unlock of an unlocked mutex")
	}
}

func (m *Mutex) slot() chan struct{} {
	m.create.Do(func() { m.held = make(chan struct{}, 1) })
	return m.held
}

// writing is the bit of RWMutex.state that is set while a writer holds or awaits the lock.
const writing = 1 << 62

// RWMutex is a lock for many readers or one rare writer. A waiting writer blocks new readers. The
// zero value is unlocked.
type RWMutex struct {
	state   atomic.Int64 // the number of readers, and the bit writing
	writer  Mutex
	drained chan struct{} // made by the writer, and closed by the last reader
}

// TryRLock takes m for reading unless a writer holds or awaits it, and reports whether it did.
func (m *RWMutex) TryRLock() bool {
	for state := m.state.Load(); state&writing == 0; state = m.state.Load() {
		if m.state.CompareAndSwap(state, state+1) {
			return true
		}
	}
	return false
}

// RLock takes m for reading.
func (m *RWMutex) RLock() {
	if m.TryRLock() {
		return
	}

	m.writer.Lock()
	m.state.Add(1)
	m.writer.Unlock()
}

// RUnlock undoes one RLock.
func (m *RWMutex) RUnlock() {
	if m.state.Add(-1) == writing {
		close(m.drained)
	}
}

// Lock takes m for writing.
func (m *RWMutex) Lock() {
	m.writer.Lock()
	m.drained = make(chan struct{})
	if m.state.Add(writing) != writing {
		<-m.drained
	}
}

// Unlock undoes Lock.
func (m *RWMutex) Unlock() {
	m.state.Add(-writing)
	m.writer.Unlock()
}
