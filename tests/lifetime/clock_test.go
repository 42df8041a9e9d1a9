package lifetime

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// maintenanceTime is the middle of the default maintenance window.
const maintenanceTime = 3*time.Hour + 15*time.Minute

// clock is the simulated time that all processes of a store share.
type clock struct {
	skipFile string
	total    atomic.Int64
	// landed is the time just after the last skip, and lastNight that of the last daily maintenance.
	landed, lastNight time.Time
}

func (c *clock) skipped() time.Duration { return time.Duration(c.total.Load()) }

func (c *clock) now() time.Time { return time.Now().Add(c.skipped()).UTC() }

// skip advances the clock. The clients must be paused, or a request would last for months.
func (w *world) skip(d time.Duration) {
	w.total.Add(int64(d.Round(time.Second)))
	w.landed = w.now()

	w.record(`echo %v >"$HANGAR_TEST_SKIP_FILE"`, w.skipped())
	w.replaceFile(w.skipFile, w.skipped().String())
}

// skipAndCollect is skip, followed by a garbage collection on every node.
func (w *world) skipAndCollect(d time.Duration) {
	w.t.Helper()
	w.skip(d)
	w.awaitWorkers("every process has skipped the time", func(job adminv2.WorkerInfo) bool {
		return job.Name != "collect" || w.completedSinceSkip(job)
	})
}

func (w *world) replaceFile(path, text string) {
	require.NoError(w.t, os.WriteFile(path+".new", []byte(text), 0o600))
	require.NoError(w.t, os.Rename(path+".new", path))
}

// passDays skips to the maintenance window of a later day, and then past that window.
func (w *world) passDays(days int) {
	w.t.Helper()
	night := w.now().Truncate(day).Add(time.Duration(days)*day + maintenanceTime)
	w.pass(night.Sub(w.now()))
	w.pass(20 * time.Minute)
	if !w.degraded {
		w.lastNight = night
	}
}

// compareReplicas plays the first minutes of a long skip, in which anti-entropy brings each replica the
// rows that it has missed. Otherwise it would race with the only expiry run of a whole year, in which
// one replica of each partition decides by its own rows. It needs paused clients.
func (w *world) compareReplicas() {
	w.t.Helper()
	written := false
	for range w.uncompared.Range {
		written = true
	}
	if !written || w.degraded || w.topology == singleServer {
		return
	}

	for range 2 { // the first round may have begun before the last write
		w.skip(11 * time.Minute)
		w.awaitWorkers("the replicas compare their rows", func(job adminv2.WorkerInfo) bool {
			return job.Name != "anti-entropy" || w.completedSinceSkip(job)
		})
	}
	w.uncompared.Clear()
}

// pass skips time, and waits until the jobs that have become due have ended. Clients write meanwhile.
func (w *world) pass(d time.Duration) {
	w.t.Helper()
	end := w.skipped() + d
	w.paused(func() {
		w.resolveDoubts()
		if d > expiryDelay && !w.degraded {
			w.compareReplicas()
			// A run that outlasted the skip would count for the new date, but has judged rows by the old one.
			w.awaitWorkers("no job is running", func(job adminv2.WorkerInfo) bool { return !isRunning(job) })
		}

		d = end - w.skipped()
		w.skipAndCollect(d)
	})
	if w.degraded {
		return // some jobs wait for the disk that is down
	}

	w.awaitWorkers("every job ends", func(job adminv2.WorkerInfo) bool {
		period := time.Duration(job.PeriodSecs * float64(time.Second))
		switch {
		case job.NextRun != nil:
			return job.NextRun.After(w.landed)
		case isRunning(job):
			return false
		}

		due := period > 0 && d > period || period == day && d > 21*time.Hour
		return !due || w.completedSinceSkip(job)
	})
}

// isRunning reports whether a scheduled job has begun a run, and not yet completed it.
func isRunning(job adminv2.WorkerInfo) bool {
	return slices.ContainsFunc(job.Freeform, func(note string) bool { return strings.HasPrefix(note, "begun ") })
}

func (w *world) completedSinceSkip(job adminv2.WorkerInfo) bool {
	return job.LastCompleted != nil && !job.LastCompleted.Before(w.landed.Truncate(time.Second))
}

// awaitWorkers waits until a condition holds for every worker of every node.
func (w *world) awaitWorkers(expected string, holds func(adminv2.WorkerInfo) bool) {
	w.t.Helper()
	w.await(expected, func() error {
		var nodes struct {
			Success map[string][]adminv2.WorkerInfo
			Error   map[string]string
		}
		if err := harness.AdminCall(w.servers[0].Admin, "POST", "/v2/ListWorkers?node=*", struct{}{}, &nodes); err != nil {
			return err
		}

		for node, jobs := range nodes.Success {
			for _, job := range jobs {
				if !holds(job) {
					return fmt.Errorf("node %.8s has %s at %v", node, require.Value(json.Marshal(job))(w.t), w.now())
				}
			}
		}
		return require.That(len(nodes.Success) > 0 && (w.degraded || len(nodes.Error) == 0), "nodes do not answer: %v", nodes.Error)
	})
}
