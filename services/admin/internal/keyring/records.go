package keyring

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
)

// authenticate signs the existing control state records that need a signature.
func (m *Manager) authenticate(ctx context.Context, v *control.View) error {
	if v.Seals().Stored().Authenticated {
		return nil
	}
	// Once all processes have applied this revision, each admin process either signs its changes or
	// refuses them.
	if err := m.awaitApplied(ctx, v.Revision); err != nil {
		return err
	}
	if err := m.Store.Authenticate(ctx); err != nil {
		return err
	}
	m.Log.InfoContext(ctx, "keys, tokens and buckets are authenticated under the keyring from now on")
	return nil
}

// anyRecord is the wildcard name that selects all records that failed verification.
const anyRecord = "*"

// resolveRefused accepts or rejects control state records that failed verification. The given name
// selects one record, and the wildcard anyRecord selects all failed records. If the name is empty,
// resolveRefused accepts only the outdated records, or rejects all failed records.
func (m *Manager) resolveRefused(ctx context.Context, accept bool, name string) (catalog.Revision, error) {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err == nil {
		err = v.CheckSigning()
	}
	if err != nil {
		return 0, err
	}

	chosen := slices.DeleteFunc(v.Refused(), func(r control.Refusal) bool {
		return name != anyRecord && name != r.Key && (name != "" || accept && !r.Outdated)
	})
	switch {
	case len(chosen) == 0:
		return 0, fault.New(fault.NotFound, "this machine refuses no such record: hangar seal status lists them")
	case accept:
		return m.Store.Accept(ctx, v, chosen)
	}
	return m.Store.Reject(ctx, v, chosen)
}

// reset creates new keys after all root keys were lost. The old signatures can no longer be
// verified, so all records are signed again without verification.
func (m *Manager) reset(ctx context.Context) (catalog.Revision, error) {
	alive, err := m.Fleet.Confirm(ctx, nodeapi.Window)
	if err != nil {
		return 0, err
	}

	ring := m.Mirror.View().Seals()
	for _, p := range alive.Nodes() {
		if hasAnyKey(p, ring.Roots()...) && !ring.Has(ring.Stored().Secrets) {
			return 0, fault.New(fault.Conflict, "the root key is not lost: %s has it. Copy the key from there", describe(p))
		}
	}

	rev, err := m.Store.ChangeKeyring(ctx, (*sealkey.Draft).Reset)
	if err != nil {
		return 0, err
	}

	v := m.Mirror.View()
	signed, err := m.Store.Accept(ctx, v, v.Refused())
	return max(rev, signed), fault.Wrap(fault.Indeterminate, err, "the keyring was reset, but not all records are signed yet: run hangar seal accept --all")
}
