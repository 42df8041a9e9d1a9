// Package controlstate answers the questions of the gateway's use cases from the mirrored control
// state and the guarded clock.
package controlstate

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/process"
)

// State implements the interfaces Buckets, Cluster and Clock of package objects. It is safe for
// concurrent use.
type State struct {
	View func() *control.View
	// Guard checks WallClock. If it is nil, WallClock is trusted.
	Guard     *process.ClockGuard
	WallClock func() time.Time
	// WhileWritable implements While. It is nil if nothing detects unreachable zones.
	WhileWritable func(context.Context, metaapi.RowKey) (context.Context, func())
}

// Witnessed reports whether the layout has a dedicated witness, or is changing to have one.
func (s *State) Witnessed() bool {
	l := s.View().Layout
	return l != nil && (!l.Blocks.Witness.IsZero() || !l.Blocks.NextWitness.IsZero())
}

// BlockPrefixes reports whether new rows should say where their blocks are. In a small cluster
// they need not: a broadcast to all block nodes costs no more than a message to each replica.
func (s *State) BlockPrefixes() bool {
	v := s.View()
	if v.Layout == nil {
		return false
	}
	ring := &v.Layout.Blocks
	return len(ring.Assign) > 0 && len(ring.Nodes) > 2*len(ring.Assign[0])
}

// SentChecksums implements objects.Cluster.
func (s *State) SentChecksums() bool { return s.View().Cluster.Level >= feature.Newest }

// KeepManifests reports whether a loss is open. The sweep of manifests rewrites the rows of objects,
// and a merge would take its tombstones for deletions.
func (s *State) KeepManifests() bool { return s.View().Layout.OpenLoss() != nil }

// Level implements objects.Cluster.
func (s *State) Level() feature.Level { return s.View().Cluster.Level }

// LossSuspected implements objects.Cluster.
func (s *State) LossSuspected() bool { return s.View().Layout.MayLackData() }

// While implements objects.Cluster.
func (s *State) While(ctx context.Context, key metaapi.RowKey) (_ context.Context, done func()) {
	if s.WhileWritable == nil {
		return ctx, func() {}
	}
	return s.WhileWritable(ctx, key)
}

// Now returns the time with which stored data is dated.
func (s *State) Now() time.Time {
	if s.Guard == nil {
		return s.WallClock()
	}
	return s.Guard.Now()
}

// Confirm implements objects.Clock.
func (s *State) Confirm(ctx context.Context) (time.Time, error) {
	if s.Guard == nil {
		return s.WallClock(), nil
	}
	return s.Guard.Confirm(ctx)
}

// Confirmed implements objects.Clock.
func (s *State) Confirmed() time.Time {
	if s.Guard == nil {
		return s.WallClock()
	}
	return s.Guard.Confirmed()
}
