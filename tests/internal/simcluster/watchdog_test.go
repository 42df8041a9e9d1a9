package simcluster

import "testing"

func TestOnlyAStoppedClockIsIdle(t *testing.T) {
	const stopped = "goroutine 1 [running]:\nsimcluster.allStacks()\n\n" +
		"goroutine 2 [sync.Mutex.Lock, synctest bubble 1]:\nwaiter()\n\n"
	for state, want := range map[string]bool{
		"sleep (durable), synctest bubble 1": true,
		"chan receive, 2 minutes":            true,
		"syscall, synctest bubble 1":         false,
		"runnable":                           false,
		"GC assist wait":                     false,
	} {
		if got := allIdle(stopped + "goroutine 3 [" + state + "]:\nholder()\n"); got != want {
			t.Errorf("the holder is in the state %q: got idle %t, want %t", state, got, want)
		}
	}
}
