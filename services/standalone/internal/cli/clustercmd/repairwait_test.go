package clustercmd

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/runtime/work"
)

func TestFailingRepairIsNotDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := require.Value(work.Open(work.Options{}))(t)
		task := require.Value(set.Task(work.TaskOptions{
			WorkerOptions: work.WorkerOptions{Name: "expiry"},
			Step:          func(context.Context, []byte) (work.Step, error) { return work.Step{}, errors.New("no quorum") },
		}))(t)
		after := func(d time.Duration) adminv2.WorkerInfo {
			time.Sleep(d)
			synctest.Wait()
			s := task.Status()
			return adminv2.WorkerInfo{Name: s.Name, Freeform: s.Notes, ConsecutiveErrors: s.ConsecutiveErrors, LastError: &adminv2.WorkerError{Message: s.LastError}}
		}

		done := make(chan error, 1)
		go func() {
			done <- lifecycle.Run(t.Context(), func(g *lifecycle.Group) error {
				task.Go(g)
				return nil
			})
		}()
		t.Cleanup(func() { require.NoError(t, <-done) })

		require.NoError(t, task.Start())
		if w := after(0); !retries(w) || persistentFailure("node", w) != nil {
			t.Errorf("after one failure: got %+v, want a task that is still awaited", w)
		}
		if err := persistentFailure("node", after(2*time.Minute)); err == nil || !strings.Contains(err.Error(), "no quorum") {
			t.Errorf("after two minutes: got %v, want the task's error", err)
		}

		for _, order := range []func() error{task.Pause, task.Cancel} {
			require.NoError(t, order())
			if w := after(0); retries(w) {
				t.Errorf("got %+v, want no retries of a paused or cancelled task", w)
			}
		}
	})
}
