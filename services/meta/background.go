package meta

import (
	"context"
	"path/filepath"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/runtime/work"
)

// restful is how much work rests by default that goes through many rows.
const restful = "1"

// unresting is for work during which redundancy or room is missing.
const unresting = "0"

// background opens the set of the node's background work. It keeps what operators
// set in the data directory.
func (s *Service) background(g *lifecycle.Group) (*work.Set, error) {
	set, err := work.Open(work.Options{
		Service: "meta", Window: s.cfg.Window, File: filepath.Join(s.cfg.Dir, workFile),
		Registry: s.deps.Telemetry.Registry, Log: s.log, Warn: s.deps.Telemetry.Health.Warn,
		Hold: work.Hold{Reason: func() error { return s.deps.Control.View().Layout.CheckNoLoss() }, Changed: s.deps.Control.Changed},
	})
	if err != nil {
		return nil, err
	}
	g.Defer("background work", func(context.Context) error { set.Close(); return nil })
	return set, nil
}
