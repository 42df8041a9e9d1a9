package iolock

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestHoldersTakeTurnsInSimulatedTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m RWMutex
		var all sync.WaitGroup
		began := time.Now()
		hold := func(name string, lock, unlock func(), want time.Duration) {
			all.Go(func() {
				lock()
				defer unlock()
				if got := time.Since(began); got != want {
					t.Errorf("%s got the lock after %v, want %v", name, got, want)
				}
				time.Sleep(time.Second)
			})
			synctest.Wait()
		}

		hold("first reader", m.RLock, m.RUnlock, 0)
		hold("second reader", m.RLock, m.RUnlock, 0)
		hold("first writer", m.Lock, m.Unlock, time.Second)
		hold("late reader", m.RLock, m.RUnlock, 2*time.Second)
		hold("second writer", m.Lock, m.Unlock, 3*time.Second)
		all.Wait()
	})
}

func TestTryLock(t *testing.T) {
	var m Mutex
	if !m.TryLock() {
		t.Error("a free mutex was refused")
	}
	if m.TryLock() {
		t.Error("a held mutex was taken")
	}
}
