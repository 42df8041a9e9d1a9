package meta

import (
	"context"
	"errors"
	"fmt"

	"hangar.example/hangar.git/services/meta/internal/expirer"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/versions"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/work"
)

func (s *Service) checkNoLoss() error { return s.deps.Control.View().Layout.CheckNoLoss() }

// expiry creates the task that applies the lifecycle rules of buckets. The task runs when the node
// first starts, once a day after that, and on an operator's request.
func (s *Service) expiry(n node) (*work.Task, error) {
	e := &expirer.Expirer{
		Self: s.node, Rows: n.rows, Ring: s.ring, Versions: versions.Store{Rows: n.client, Now: s.deps.Now},
		Meter: &outbox.Meter{Rows: n.client}, Paused: s.checkNoLoss,
		// Refresh the control state first, so that a removed rule expires no objects.
		Buckets: func(ctx context.Context) (expirer.Buckets, error) {
			if s.deps.Fresh == nil {
				return s.deps.Control.View(), nil
			}
			err := s.deps.Fresh(ctx)
			return s.deps.Control.View(), err
		},
		Release: func(ctx context.Context, all ...blockapi.Released) {
			blockrpc.Release(ctx, s.deps.Caller, all...)
		},
	}

	clock := s.deps.Clock
	if clock != nil {
		e.Versions.Confirm = clock.Confirm
	}

	s.deps.Telemetry.Health.Warn("expiry", func() []string {
		if n, err := e.Skipped(); err != nil { // the error names a key, and health is public
			return []string{fmt.Sprintf("the last lifecycle run skipped %d objects after errors", n)}
		}
		return nil
	})

	return n.set.Task(work.TaskOptions{
		WorkerOptions: work.WorkerOptions{Name: "expiry", Tranquility: restful, Notes: func() []string {
			notes := []string{fmt.Sprintf("since the start: %d objects checked, %d of them expired or lost old versions, %d are locked",
				e.Examined.Load(), e.Expired.Load(), e.Locked.Load())}
			if n, err := e.Skipped(); err != nil {
				notes = append(notes, fmt.Sprintf("the last run skipped %d objects, such as %v", n, err))
			}
			return notes
		}},
		Step: func(ctx context.Context, cursor []byte) (work.Step, error) {
			if err := s.awaitBlockNodes(ctx); err != nil {
				return work.Step{}, err
			}

			next, end, err := e.Step(ctx, cursor)
			if errors.Is(err, process.ErrClockPaused) || errors.Is(err, catalog.ErrOpenLoss) {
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

// awaitBlockNodes waits for Deps.BlocksStarted.
func (s *Service) awaitBlockNodes(ctx context.Context) error {
	if s.deps.BlocksStarted == nil {
		return nil
	}

	select {
	case <-s.deps.BlocksStarted:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
