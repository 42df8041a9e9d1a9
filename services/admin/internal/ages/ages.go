// Package ages records the logical clocks of storage nodes in the control state, so that a node that
// returns with stale data is detected.
package ages

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/admin/internal/ops/layouts"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// agesInterval is how often the logical clocks (nodeapi.Age) of running nodes are stored in the
	// control state. The clock of a node that has just started or gone offline is stored immediately,
	// because the node may return with a stale copy of its data.
	agesInterval     = 10 * time.Minute
	agesPollInterval = time.Second
	finalAgesTimeout = 2 * time.Second // for the last write, at shutdown
	// nodeStartTime is how long nodes that start together with this process may take to appear.
	nodeStartTime = 30 * time.Second
)

// Tracker is the job of one admin process.
type Tracker struct {
	*ops.Cluster
	Layouts *layouts.Ops
}

// Run stores the logical clocks (nodeapi.Age) of metadata nodes in the control state. If a
// node restarted with a new id, Run also gives the node the layout role of its predecessor.
func (s *Tracker) Run(ctx context.Context) error {
	stored, last := map[object.NodeID]time.Time{}, simtime.Now() // start time of each node whose logical clock is stored
	highest := map[object.NodeID]nodeapi.Age{}
	began := time.Now()
	ended := s.Jobs.Repeat(ctx, "node-ages", work.Schedule{Period: agesPollInterval}, func(ctx context.Context) error {
		if simtime.Since(last) > agesInterval || s.anyBehind() {
			last = simtime.Now()
			clear(stored)
		}

		err := s.storeAges(ctx, highest, func(n ops.Node) bool {
			was := stored[n.ID]
			stored[n.ID] = n.Started
			return !n.Up || !was.Equal(n.Started)
		})
		if err != nil {
			clear(stored)
		}
		return errors.Join(err, s.Layouts.RecordBehind(ctx, time.Since(began) < nodeStartTime), s.Layouts.TakePlaces(ctx))
	})

	// The other processes may be shutting down too, and then no process would record their logical
	// clocks.
	end, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalAgesTimeout)
	defer cancel()

	if err := s.storeAges(end, highest, func(ops.Node) bool { return true }); err != nil {
		s.Log.DebugContext(ctx, "cannot store the ages of nodes at shutdown", "error", err)
	}
	if err := s.Layouts.RecordBehind(end, time.Since(began) < nodeStartTime); err != nil {
		s.Log.DebugContext(ctx, "cannot record the nodes that are behind at shutdown", "error", err)
	}
	return ended
}

// anyBehind reports whether a metadata node misses writes. If it becomes the only survivor, the control
// state alone can tell the last rows of the others from a rolled-back copy.
func (s *Tracker) anyBehind() bool {
	ages := s.Mirror.View().Ages
	return ages != nil && len(ages.Behind) > 0
}

// keepHighestAges replaces the logical clock (nodeapi.Age) of each rolled-back node with the higher
// value that the node reported earlier. The given map holds the highest value seen for each node,
// and is updated. A rolled-back node then detects the rollback and exits, even if all its peers
// were rolled back too. A node that runs another version of Hangar than this process keeps its
// reported clock, because an operator may have restored the node's data without advancing the
// clock.
func keepHighestAges(last map[object.NodeID]nodeapi.Age, nodes []ops.Node, self object.NodeID) {
	version := ""
	if i := slices.IndexFunc(nodes, func(n ops.Node) bool { return n.ID == self }); i >= 0 {
		version = nodes[i].Version
	}
	before := maps.Clone(last)
	clear(last) // the logical clock of an unlisted node was stored when the node went offline
	for i := range nodes {
		n := &nodes[i]
		if n.Age.Before(before[n.ID]) && n.Version == version {
			n.Age = before[n.ID]
		}
		last[n.ID] = n.Age
	}
}

// storeAges stores the logical clocks (nodeapi.Age) that have advanced, for the nodes that the
// given filter selects. The given map holds the highest clock value seen for each node: see
// keepHighestAges.
func (s *Tracker) storeAges(ctx context.Context, last map[object.NodeID]nodeapi.Age, which func(ops.Node) bool) error {
	v := s.Mirror.View()
	trusted := s.Mirror.Doubt() == nil
	if v.Layout == nil || !trusted {
		return nil
	}

	nodes := s.Fleet.Cached()
	keepHighestAges(last, nodes, s.Self)
	highest := map[object.NodeID]nodeapi.Age{}
	for _, n := range nodes {
		if ops.HasRole(v.Layout.Roles, n.ID) && v.Age(n.ID).Before(n.Age) && which(n) {
			highest[n.ID] = n.Age
		}
	}
	if len(highest) == 0 {
		return nil
	}

	// If a further node fails during a change, the recovery needs the age of the one that is being replaced.
	roles := v.Layout.Roles
	if change := v.Layout.Change; change != nil {
		roles = slices.Concat(roles, change.RolesBefore)
	}
	_, err := s.Store.NoteAges(ctx, highest, roles)
	return err
}
