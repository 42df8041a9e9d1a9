package control

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// Age returns the last recorded value of the logical clock of a node's data (nodeapi.Age), or 0 if
// no value was recorded.
func (v *View) Age(node object.NodeID) nodeapi.Age {
	return valueOf(v.Ages).Nodes[node.String()]
}

// NoteAges records the logical clocks (nodeapi.Age) that nodes have reported for their data, if the
// reported values are newer than the recorded values. It drops the clocks of nodes without a role
// in the layout.
func (s *Store) NoteAges(ctx context.Context, heard map[object.NodeID]nodeapi.Age, roles []catalog.Role) (catalog.Revision, error) {
	return upsert(ctx, s, keyAges, func(a *catalog.Ages) error {
		next, raised := map[string]nodeapi.Age{}, false
		for _, r := range roles {
			id := r.Node.String()
			was := a.Nodes[id]
			// If two runs of a node diverged from the same data, Before is true in both directions, and
			// neither clock value is newer.
			if now := heard[r.Node]; was.Before(now) && !now.Before(was) {
				next[id], raised = now, true
			} else if was > 0 {
				next[id] = was
			}
		}

		if !raised {
			return catalog.ErrUnchanged
		}
		a.Nodes = next
		return nil
	})
}
