package eta

import (
	"testing"
	"time"
)

func TestEstimateFollowsRecentThroughput(t *testing.T) {
	var e Estimator
	for _, step := range []struct {
		name         string
		second, done int64
		want         time.Duration // for 600 more units; 0 if unknown
	}{
		{"first sample", 0, 1000, 0},
		{"one per second", 60, 1060, 10 * time.Minute},
		{"ten per second", 120, 1660, time.Minute},
		{"stalled", 180, 1660, 0},
		{"restarted", 190, 0, 0},
		{"two per second", 200, 20, 5 * time.Minute},
	} {
		e.Record(time.Unix(step.second, 0), step.done)
		if got, known := e.Left(600); got != step.want || known != (step.want > 0) {
			t.Errorf("%s: got %v (known: %t), want %v", step.name, got, known, step.want)
		}
	}
}
