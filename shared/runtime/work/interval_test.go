package work

import (
	"testing"
	"time"
)

// The maintenance window follows the wall clock. If the next run followed the monotonic clock, a task
// would not notice that a wrong clock has scheduled it ten years ahead.
func TestNextRunHasNoMonotonicReading(t *testing.T) {
	next := Daily.next(time.Now())
	if got, want := next.String(), next.Round(0).String(); got != want {
		t.Errorf("next run: got %s, want %s", got, want)
	}
}
