package expirer

import (
	"context"
	"errors"
	"fmt"

	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Warnings returns a health warning if the last run has skipped objects.
func (e *Expirer) Warnings() []string {
	if n, err := e.Skipped(); err != nil { // the error names a key, and health is public
		return []string{fmt.Sprintf("the last lifecycle run skipped %d objects after errors", n)}
	}
	return nil
}

// Task adds the task that applies the rules to a set. The task runs when the node first starts, once
// a day after that, and on an operator's request. Each step waits until blocksStarted is closed. Both
// clock and blocksStarted may be nil.
func (e *Expirer) Task(set *work.Set, clock *process.ClockGuard, blocksStarted <-chan struct{}) (*work.Task, error) {
	return set.Task(work.TaskOptions{
		WorkerOptions: work.WorkerOptions{Name: "expiry", Tranquility: "1", Notes: func() []string {
			notes := []string{fmt.Sprintf("since the start: %d objects checked, %d of them expired or lost old versions, %d are locked",
				e.Examined.Load(), e.Expired.Load(), e.Locked.Load())}
			if n, err := e.Skipped(); err != nil {
				notes = append(notes, fmt.Sprintf("the last run skipped %d objects, such as %v", n, err))
			}
			return notes
		}},
		Step: func(ctx context.Context, cursor []byte) (work.Step, error) {
			if err := await(ctx, blocksStarted); err != nil {
				return work.Step{}, err
			}

			next, end, err := e.Step(ctx, cursor)
			if errors.Is(err, process.ErrClockPaused) {
				return work.Step{Progress: err.Error(), Done: true}, nil
			}
			if end && clock != nil {
				clock.Save() // daily, while the disk is awake anyway
			}
			return work.Step{Cursor: next, Progress: fmt.Sprintf("%d objects checked since the start", e.Examined.Load()), Done: end}, err
		},
		Interval: work.Daily, Prompt: true, Postpone: clock.Settling,
	})
}

// await waits until a channel is closed, unless it is nil.
func await(ctx context.Context, closed <-chan struct{}) error {
	if closed == nil {
		return nil
	}

	select {
	case <-closed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
