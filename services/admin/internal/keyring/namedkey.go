package keyring

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/sealkey"
)

// EnsureNamedKey creates a key for SSE-KMS unless it exists. It reports false while the cluster
// has no keyring to hold the key.
func (m *Manager) EnsureNamedKey(ctx context.Context, name string) (bool, error) {
	ring := m.View().Seals()
	if !ring.Begun() {
		return false, nil
	}
	if slices.ContainsFunc(ring.Stored().Keys, func(e sealkey.Entry) bool { return e.Name == name }) {
		return true, nil
	}
	rev, err := m.ChangeKey(ctx, adminv2.SealKeyChange{Action: adminv2.CreateSealKey, Key: name})
	_, err = m.Done(ctx, rev, err)
	return err == nil, err
}
