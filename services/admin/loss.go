package admin

import (
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/admin/internal/loss"
	"hangar.example/hangar.git/shared/runtime/work"
)

// watchLoss reports lost objects in the health of this process.
func (s *Service) watchLoss(g *lifecycle.Group, set *work.Set) error {
	m := &loss.Monitor{Finder: s.ops.Loss}
	if err := set.Variable(m.AcceptLoss()); err != nil {
		return err
	}

	s.deps.Warn("lost-objects", m.Lost)
	s.deps.Warn("loss-check", m.Unchecked)
	s.deps.Warn("recovery", s.ops.Recovery.Warnings)
	g.Go("lost objects", m.Run)
	g.Go("former data", s.ops.Recovery.WatchUnmerged)
	return nil
}
