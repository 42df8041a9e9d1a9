package control

import (
	"context"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// Age is how far a node's data had come; 0 when nobody noted it.
func (v *View) Age(node object.NodeID) nodeapi.Age {
	if v.Ages == nil {
		return 0
	}
	return v.Ages.Nodes[node.String()]
}

// NoteAges raises the ages of nodes. Those without a role in the layout are
// forgotten.
func (s *Store) NoteAges(ctx context.Context, heard map[object.NodeID]nodeapi.Age, roles []catalog.Role) (catalog.Revision, error) {
	_, rev, err := upsert(ctx, s, keyAges, func(a *catalog.Ages) error {
		next, raised := map[string]nodeapi.Age{}, false
		for _, r := range roles {
			id := r.Node.String()
			was := a.Nodes[id]
			// What ran on from the same data in another way is not newer.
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
	return rev, err
}
