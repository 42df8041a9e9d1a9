package work_test

import (
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/work"
)

// window parses a maintenance window.
func window(t *testing.T, s string) work.Window {
	t.Helper()
	w, err := work.ParseWindow(s)
	if err != nil || w.String() != s {
		t.Fatalf("%q is read as %s, %v", s, w, err)
	}
	return w
}

func TestParseWindow(t *testing.T) {
	for _, good := range []string{"00:00", "03:00", "23:59", "off"} {
		window(t, good)
	}
	for _, bad := range []string{"", "3", "24:00", "03:60", "03:00:00", "never", "-1:00"} {
		if _, err := work.ParseWindow(bad); !fault.Is(err, fault.Invalid) {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

// within reports whether a time is in the half hour after the beginning of a window.
func within(at time.Time, hour int) bool {
	at = at.Local()
	begin := time.Date(at.Year(), at.Month(), at.Day(), hour, 0, 0, 0, time.Local)
	return !at.Before(begin) && at.Before(begin.Add(30*time.Minute))
}

// TestRunsBeginInTheWindow: jobs start in the maintenance window, also after the window was moved
// and after a restart. Immediate first runs and jobs with short intervals ignore the window.
func TestRunsBeginInTheWindow(t *testing.T) {
	for _, o := range []work.TaskOptions{{Interval: work.Daily}, {Interval: work.Monthly}, {Interval: work.Daily, Prompt: true}} {
		synctest.Test(t, func(t *testing.T) {
			options := work.Options{File: filepath.Join(t.TempDir(), "work.json"), Window: window(t, "03:00")}
			hour, runs := 3, 0
			for _, moved := range []string{"", "21:00"} {
				set := open(t, options)
				c := newCountingIn(t, set, 1, o)
				stop := c.run(t)
				synctest.Wait()
				if o.Prompt && runs == 0 {
					time.Sleep(time.Minute)
					if c.steps.Load() != 1 {
						t.Errorf("%d steps in the first minute", c.steps.Load())
					}
				}

				if moved != "" {
					if err := set.SetVariable(t.Context(), "maintenance-window", moved); err != nil {
						t.Fatal(err)
					}
					hour = 21
				}

				for range 10 {
					synctest.Wait()
					next, before, last := c.Status().NextRun, c.steps.Load(), time.Now()
					if !within(next, hour) {
						t.Errorf("a run of %v begins at %v", o.Interval, next)
					}
					time.Sleep(time.Until(next) + time.Minute)
					if c.steps.Load() != before+1 {
						t.Errorf("%d steps after %v", c.steps.Load()-before, time.Since(last))
					}
					runs++
				}
				stop()
			}

			set := open(t, options)
			c := newCountingIn(t, set, 1, o)
			if err := set.SetVariable(t.Context(), "count-interval", "6h"); err != nil {
				t.Fatal(err)
			}

			stop := c.run(t)
			time.Sleep(7 * 24 * time.Hour)
			stop()
			if c.steps.Load() < 24 {
				t.Errorf("%d runs in a week with an interval of 6 h", c.steps.Load())
			}
		})
	}
}

// TestJobRunsAfterAMissedWindow: a machine that is off during the maintenance window still runs the
// job.
func TestJobRunsAfterAMissedWindow(t *testing.T) {
	night := time.Date(2026, 1, 2, 3, 10, 0, 0, time.Local)
	noon := time.Date(2026, 1, 2, 12, 0, 0, 0, time.Local)
	for _, c := range []struct {
		window     string
		now        time.Time
		ago, every time.Duration
		want       bool
	}{
		{"03:00", night, 24 * time.Hour, 24 * time.Hour, true},
		{"03:00", night, 21 * time.Hour, 24 * time.Hour, true},
		{"03:00", night, 19 * time.Hour, 24 * time.Hour, false},
		{"03:00", noon, 30 * time.Hour, 24 * time.Hour, false},
		{"03:00", noon, 48 * time.Hour, 24 * time.Hour, true},
		{"03:00", noon, time.Hour, time.Hour, true},
		{"off", noon, 24 * time.Hour, 24 * time.Hour, true},
		{"off", night, 23 * time.Hour, 24 * time.Hour, false},
	} {
		if got := window(t, c.window).Due(c.now, c.ago, c.every); got != c.want {
			t.Errorf("%+v: got %t, want %t", c, got, c.want)
		}
	}
}
