package iam

import "context"

// RecomputeUsers updates the effective policies of all keys, after a recovery has changed the records of
// users, groups or policies directly.
func (m *Manager) RecomputeUsers(ctx context.Context) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	var ids []string
	for _, k := range v.Keys() {
		ids = append(ids, k.ID)
	}
	return m.recompute(ctx, m.computable(ctx, ids), 0)
}
