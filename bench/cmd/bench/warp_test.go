package main

import (
	"strings"
	"testing"
	"time"
)

// statReport has the totals of a run of `warp stat --json`, version 1.3.1.
const statReport = `
{"v": 2, "final": true, "total": {"total_requests": 16256, "total_objects": 16256, "total_errors": 0, "total_bytes": 0,
"start_time": "2026-12-30T01:04:33.147750026Z", "end_time": "2026-12-30T01:04:39.147233673Z", "first_errors": null}}`

func TestWarpReportGivesTheRateAndThePeriod(t *testing.T) {
	r, began, err := parseWarpReport([]byte(statReport))
	if err != nil {
		t.Fatal(err)
	}
	if got := (workload{}).rate(r); got != "2,710/s" {
		t.Errorf("got %s, want 2,710/s", got)
	}

	history := cpuHistory{
		{began.Add(-time.Minute), 0},
		{began.Add(-cpuSampleInterval), 5 * time.Second},
		{began.Add(r.Elapsed - cpuSampleInterval), 7 * time.Second},
		{began.Add(time.Minute), 9 * time.Second},
	}
	if got := history.during(began, r.Elapsed); got != 2*time.Second {
		t.Errorf("got %v of CPU time, want the 2s between preparation and cleanup", got)
	}
}

func TestFailedWarpRunsAreRefused(t *testing.T) {
	for _, output := range []string{"", "{}", strings.Replace(statReport, `"total_errors": 0`, `"total_errors": 1`, 1)} {
		if r, _, err := parseWarpReport([]byte(output)); err == nil {
			t.Errorf("%q: got %d operations, want an error", output, r.Ops)
		}
	}
}
