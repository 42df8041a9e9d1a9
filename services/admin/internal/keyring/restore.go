package keyring

import (
	"context"
	"encoding/json"
	"slices"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
)

// EncryptImported starts an encryption pass for the rows that a restore has written so far.
func (m *Manager) EncryptImported(ctx context.Context) (catalog.Revision, error) {
	last := m.lastImport.Load()
	rev, err := m.Store.ChangeBacklog(ctx, func(b *catalog.Backlog) bool { m.nextRound(b); return true })
	if err == nil {
		m.lastImport.CompareAndSwap(last, nil)
	}
	return rev, err
}

// Missing returns a message naming the root key that the cluster needs to unwrap the key with the
// given id. It returns "" if the key is available or the id is zero. In a cluster without a
// keyring, only gateways need root keys.
func (m *Manager) Missing(id sealkey.ID) string {
	if id.IsZero() {
		return ""
	}
	ring := m.Mirror.View().Seals()
	if ring.Has(id) || slices.ContainsFunc(ops.Live(m.Fleet), func(p nodeapi.Node) bool { return p.Service == ops.ServiceGateway && hasAnyKey(p, id) }) {
		return ""
	}
	return ring.Missing(id)
}

// MissingForRecords is like Missing, for the keys that encrypt the secrets in the control state
// records of a backup. Errors: Invalid.
func (m *Manager) MissingForRecords(records []control.Record) (string, error) {
	i := slices.IndexFunc(records, func(r control.Record) bool { return control.IsKeyring(r.Key) })
	if i < 0 {
		return "", nil
	}
	var saved struct{ Data sealkey.Keyring }
	if err := json.Unmarshal(records[i].Value, &saved); err != nil {
		return "", fault.Wrap(fault.Invalid, err, "the keyring of the backup")
	}
	return m.Missing(saved.Data.Secrets), nil
}
