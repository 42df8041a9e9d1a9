package catalog

import (
	"testing"
	"time"
)

func TestExtendingALossNeverMovesItBack(t *testing.T) {
	first := time.Date(2027, time.January, 1, 0, 0, 0, 0, time.UTC)
	loss := &Loss{At: first}
	for _, c := range []struct{ now, want time.Duration }{{-time.Hour, 0}, {2 * time.Hour, 2 * time.Hour}, {time.Hour, 2 * time.Hour}} {
		loss = loss.Extend(first.Add(c.now))
		if got := loss.Latest().Sub(first); got != c.want || !loss.At.Equal(first) {
			t.Errorf("extended at %v: got the latest loss at %v and the first at %v, want %v and %v", c.now, got, loss.At, c.want, first)
		}
	}
}
