package peer

import (
	"maps"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
)

func TestSilenceCountsFromTheFirstRequestOrLastProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := new(Table).Of(object.NodeID{1})
		for i, step := range []struct {
			record  func()
			silence time.Duration // one second later
			gone    bool
		}{
			{l.RecordRequest, time.Second, false},
			{l.RecordRequest, 2 * time.Second, false},
			{l.RecordGone, 3 * time.Second, true},
			{l.RecordProgress, time.Second, false},
			{l.RecordGone, 2 * time.Second, true},
			{l.RecordAnswer, 0, false},
		} {
			step.record()
			time.Sleep(time.Second)
			if l.Silence() != step.silence || l.Gone() != step.gone {
				t.Errorf("step %d: got silence %v, gone %t; want %v, %t", i, l.Silence(), l.Gone(), step.silence, step.gone)
			}
		}
	})
}

func TestProgressIsNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := new(Table).Of(object.NodeID{1})
		l.RecordProgress()
		if !l.LastHeard().Equal(time.Now()) || !l.LastAnswer().IsZero() {
			t.Errorf("got heard at %v and answered at %v, want now and never", l.LastHeard(), l.LastAnswer())
		}
	})
}

func TestFailureOutlastsAnswersUntilItExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := new(Table).Of(object.NodeID{1})
		l.RecordFailure()
		l.RecordAnswer()
		time.Sleep(time.Second)
		if l.FailedWithin(time.Second) || !l.FailedWithin(2*time.Second) {
			t.Error("the failure is not one second old")
		}

		l.ClearFailure()
		if l.FailedWithin(time.Hour) {
			t.Error("a cleared failure still counts")
		}
	})
}

func TestConcurrentCallersShareEntries(t *testing.T) {
	var table Table
	entries := make([]*Liveness, 64)
	var callers sync.WaitGroup
	for i := range entries {
		callers.Go(func() { entries[i] = table.Of(object.NodeID{byte(i % 8)}) })
	}
	callers.Wait()

	all := maps.Collect(table.All())
	for i, l := range entries {
		if l != all[object.NodeID{byte(i % 8)}] {
			t.Errorf("caller %d has an entry that is not in the table", i)
		}
	}
}

func TestLatencyFollowsRFC6298(t *testing.T) {
	var l Latency
	l.Add(80 * time.Millisecond)
	l.Add(160 * time.Millisecond)
	if l.Mean() != 90*time.Millisecond || l.Bound() != 290*time.Millisecond {
		t.Errorf("got mean %v and bound %v, want 90ms and 290ms", l.Mean(), l.Bound())
	}
}

func TestBudgetAllowsABurstAndATenthOfTheRequests(t *testing.T) {
	b := HedgeBudget{Burst: 3}
	for range 1000 {
		b.Earn() // a full budget saves nothing
	}

	hedges := 0
	for range 101 {
		b.Earn()
		if !b.Exhausted() {
			b.Spend()
			hedges++
		}
	}
	if hedges != 13 {
		t.Errorf("got %d hedged requests, want 13", hedges)
	}
}
