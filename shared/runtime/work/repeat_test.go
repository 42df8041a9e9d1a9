package work_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/runtime/work"
)

func TestRepeatBacksOffAndRecordsOnlySuccessAsCompletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failure := errors.New("failure")
		runs := []struct {
			second, completed, failures int // expected at the start of the run
			result                      error
		}{
			{60, 0, 0, nil},
			{120, 60, 0, work.ErrNotDue},
			{180, 60, 0, failure},
			{182, 60, 1, failure},
			{185, 60, 2, nil},
			{245, 185, 0, work.Fatal(failure)},
		}
		set := open(t, work.Options{})
		began := time.Now()
		second := func(at time.Time) int { return int(max(0, at.Sub(began)) / time.Second) }

		when := work.Schedule{Period: time.Hour, Poll: time.Minute, Retry: 2 * time.Second, MaxRetry: 3 * time.Second}
		err := set.Repeat(t.Context(), "job", when, func(context.Context) error {
			want := runs[0]
			runs = runs[1:]
			got := set.Jobs()[0]
			if got.Period != time.Hour || second(got.RunningSince) != want.second || second(got.LastCompleted) != want.completed || got.Failures != want.failures {
				t.Errorf("got %+v, want %+v", got, want)
			}
			return want.result
		})
		if !errors.Is(err, failure) || len(runs) > 0 || len(set.Jobs()) > 0 {
			t.Errorf("got %v with %d runs left and the jobs %v; want the fatal error and neither", err, len(runs), set.Jobs())
		}
	})
}

func TestMetricsShowTheStalledOneOfJobsWithTheSameName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		registry := prometheus.NewRegistry()
		set := open(t, work.Options{Registry: registry})
		began := time.Now()
		defer running(t, func(g *lifecycle.Group) {
			for _, takes := range []time.Duration{time.Second, 24 * time.Hour} {
				g.Go("check", func(ctx context.Context) error {
					return set.Repeat(ctx, "check", work.Schedule{Period: time.Minute}, func(ctx context.Context) error { return patience.Sleep(ctx, takes) })
				})
			}
		})()

		time.Sleep(time.Hour)
		if got := metric(t, registry, "hangar_job_last_progress_timestamp_seconds", "check"); got != float64(began.Unix()) {
			t.Errorf("last progress: got %v, want the start, %v", got, began.Unix())
		}
	})
}

func TestTaskKeepsItsLastCompletionAcrossARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		file := t.TempDir() + "/work.json"
		options := work.TaskOptions{Interval: work.Daily, Prompt: true}
		want := time.Now().Add(time.Second)
		stop := newCounting(t, file, 1, options).run(t)
		time.Sleep(time.Minute)
		stop()

		if got := newCounting(t, file, 1, options).Status(); !got.LastCompleted.Equal(want) || got.Period != 24*time.Hour {
			t.Errorf("got a completion at %v and a period of %v, want %v and a day", got.LastCompleted, got.Period, want)
		}
	})
}

func TestFrequentJobsWakeTogetherAndNeverLate(t *testing.T) {
	const takes = time.Millisecond
	for _, period := range []time.Duration{500 * time.Millisecond, time.Second, 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(937 * time.Millisecond)
			ctx, cancel := context.WithTimeout(t.Context(), 20*period)
			defer cancel()

			last := time.Now()
			err := open(t, work.Options{}).Repeat(ctx, "job", work.Schedule{Period: period}, func(ctx context.Context) error {
				if interval := time.Since(last); interval < period*9/10 || interval > period+takes {
					t.Errorf("got a run after %v, want %v or up to a tenth less", interval, period)
				}
				last = time.Now()
				return patience.Sleep(ctx, takes)
			})
			if want := last.Truncate(min(period, time.Second)); err != nil || !last.Equal(want) {
				t.Errorf("period %v: got the last run at %v and the error %v, want %v", period, last, err, want)
			}
		})
	}
}
