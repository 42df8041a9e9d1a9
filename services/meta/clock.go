package meta

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/runtime/work"
)

// persistClock stores the last plausible time now and at shutdown, and adds the variable with which
// an operator confirms a jump of the clock.
func (s *Service) persistClock(g *lifecycle.Group, set *work.Set) error {
	clock := s.deps.Clock
	if clock == nil {
		return nil
	}

	clock.Save()
	g.Defer("clock", func(context.Context) error { clock.Save(); return nil })
	// The variable never holds a date: its stored value is set again at each start.
	const needed, notNeeded = "needed", "not-needed"
	return set.Variable(work.Variable{
		Name: "confirm-date",
		Get: func() string {
			if clock.Jumped() {
				return needed
			}
			return notNeeded
		},
		Set: func(value string) error {
			if value == needed || value == notNeeded {
				return nil
			}
			return clock.Accept(value)
		},
	})
}

// confirmedTime is the time by which leftover rows age. It is zero while no time is confirmed.
func (s *Service) confirmedTime() time.Time {
	if s.deps.Clock == nil {
		return s.deps.Now()
	}
	return s.deps.Clock.Confirmed()
}
