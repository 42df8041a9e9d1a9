package store

import (
	"context"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/runtime/work"
)

// employ makes the workers part of a set.
func (s *Store) employ(set *work.Set) error {
	if set == nil {
		var err error
		if set, err = work.Open(work.Options{Log: s.storage.Options.Log}); err != nil {
			return err
		}
	}

	for _, register := range []func(*work.Set) error{s.Collector.Register, s.Sweeper.Register, s.Compactor.Register, s.Balancer.Register} {
		if err := register(set); err != nil {
			return err
		}
	}
	return nil
}

// Run commits changes and does the background work until ctx ends. Requests
// must have ended before.
func (s *Store) Run(ctx context.Context) error {
	return lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		g.Go("committer", s.storage.Committer.Run)
		g.Go("clock", s.storage.KeepClock)
		g.Go("uploads", s.Stager.CloseIdleUploads)
		s.Collector.Start(g)
		s.Sweeper.Start(g)
		s.Compactor.Start(g)
		s.Balancer.Start(g)
		g.Go("directories", s.storage.Volumes.Run)
		return nil
	})
}
