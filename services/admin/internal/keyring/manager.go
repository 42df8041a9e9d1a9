// Package keyring is the admin service's part of encryption at rest. It creates and maintains the
// keyring, encrypts the secrets in the control state, and assigns the encryption of existing
// plaintext data to a gateway. Each step is a compare-and-set that leaves all data readable, so a
// crash at any point is safe.
package keyring

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/runtime/lease"
	"hangar.example/hangar.git/shared/runtime/work"
)

func describe(p nodeapi.Node) string {
	return fmt.Sprintf("%s node %s on %s", p.Service, p.ID, p.Hostname)
}

// keyIDs formats key ids as processes announce them.
func keyIDs(ids []sealkey.ID) (texts []string) {
	for _, id := range ids {
		texts = append(texts, id.String())
	}
	return texts
}

// hasAnyKey reports whether p announces one of the root keys with these ids.
func hasAnyKey(p nodeapi.Node, ids ...sealkey.ID) bool {
	return slices.ContainsFunc(ids, func(id sealkey.ID) bool { return slices.Contains(p.Seals, id.String()) })
}

// Manager maintains the keyring in one admin process. Safe for concurrent use.
type Manager struct {
	*ops.Cluster
	// lastImport is when a restore last wrote rows; nil once an encryption pass has started for the
	// restored rows.
	lastImport atomic.Pointer[time.Time]
	// checkedRevision and checkedRing identify the last state in which all records were found
	// encrypted. Owned by the goroutine of Run.
	checkedRevision catalog.Revision
	checkedRing     *sealkey.Ring
}

const reconcileInterval, retryAfter = 500 * time.Millisecond, 5 * time.Second

// Run maintains the keyring and drives re-encryption until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	return m.Jobs.Repeat(ctx, "keyring", work.Schedule{Period: reconcileInterval, Prompt: true, Retry: retryAfter}, func(ctx context.Context) error {
		err := m.reconcile(ctx)
		if err != nil && ctx.Err() == nil {
			m.Log.WarnContext(ctx, "keyring upkeep failed: retrying", "error", err)
		}
		return err
	})
}

func (m *Manager) reconcile(ctx context.Context) error {
	v := m.Mirror.View()
	if m.Mirror.Doubt() != nil || v.Cluster.ID == "" || !v.Seals().Seals() {
		return nil //nolint:nilerr // Run retries until the mirror is trusted again
	}
	if !v.Seals().Begun() {
		if m.blockedBy(v) != "" {
			return nil
		}
		if _, err := m.Fleet.Confirm(ctx, nodeapi.Window); err != nil || m.blockedBy(v) != "" {
			return err
		}
		if _, err := m.createKeyring(ctx); err != nil {
			return err
		}
		v = m.Mirror.View()
	}

	if err := m.encryptAfterRestore(ctx); err != nil {
		return err
	}
	if ring := v.Seals(); !ring.Has(ring.Stored().Secrets) {
		return nil
	}
	if err := m.sealRecords(ctx, v); err != nil {
		return err
	}

	unsigned := m.authenticate(ctx, v) // a failure does not block the remaining steps
	if lease.Keyring(keyIDs(v.Seals().Roots())).Holder(m.Self, ops.Live(m.Fleet)) != m.Self {
		return unsigned
	}
	if err := m.driveReencryption(ctx, v); err != nil {
		return errors.Join(unsigned, err)
	}
	return errors.Join(unsigned, m.purgeOldRevisions(ctx))
}

// blockedBy returns the reason why the keyring cannot be created automatically, or "" if nothing
// prevents the creation. Once secrets are encrypted, a gateway without a root key refuses all
// clients, so every process must have a root key first.
func (m *Manager) blockedBy(v *control.View) string {
	ring := v.Seals()
	if len(ring.Given()) == 0 {
		return "this admin process has no key: set HANGAR_SEAL_KEY_FILE for admin processes and gateways"
	}

	root, err := ring.Root()
	if err != nil {
		return ring.Missing(root)
	}

	all := ops.Live(m.Fleet)
	if !slices.ContainsFunc(all, func(p nodeapi.Node) bool { return p.Service == ops.ServiceGateway }) {
		return "no gateway is up"
	}
	if lacking := m.processesWithout(slices.DeleteFunc(ring.Given(), func(id sealkey.ID) bool { return !ring.Has(id) })); len(lacking) > 0 {
		return fmt.Sprintf("these processes lack key %s: %s. Give them the key. Or run hangar seal start, after which they refuse all clients", root, strings.Join(lacking, "; "))
	}
	return ""
}

// processesWithout lists the processes that have none of the given root keys.
func (m *Manager) processesWithout(ids []sealkey.ID) (names []string) {
	for _, p := range ops.Live(m.Fleet) {
		if !hasAnyKey(p, ids...) {
			names = append(names, describe(p))
		}
	}
	return names
}

func (m *Manager) createKeyring(ctx context.Context) (catalog.Revision, error) {
	hadKeys := m.Mirror.View().HadKeys
	rev, err := m.Store.ChangeKeyring(ctx, func(d *sealkey.Draft) error { return d.Begin(hadKeys) })
	if err == nil {
		m.Log.InfoContext(ctx, "the cluster now has a keyring: secrets, tags and K2V values are encrypted from now on")
	}
	return rev, err
}

// sealRecords adds new root keys to the keyring, and encrypts the plaintext secrets in the control
// state.
func (m *Manager) sealRecords(ctx context.Context, v *control.View) error {
	ring := v.Seals()
	if ring == m.checkedRing && v.Access == m.checkedRevision {
		return nil
	}
	if _, err := ring.Change(m.Now(), (*sealkey.Draft).Tend); err == nil {
		_, err := m.Store.ChangeKeyring(ctx, (*sealkey.Draft).Tend)
		return err
	}
	written, err := m.Store.SealRecords(ctx, v)
	if err == nil && written == 0 {
		m.checkedRevision, m.checkedRing = v.Access, ring
	}
	return err
}

// purgeOldRevisions removes old revisions of the control state once all current records are
// encrypted. The purge waits for any layout change to end, because a layout change depends on the
// revision numbers of its records.
func (m *Manager) purgeOldRevisions(ctx context.Context) error {
	v := m.Mirror.View()
	if !v.Seals().Stored().Stained || v.Seals() != m.checkedRing || v.Layout != nil && v.Layout.Change != nil {
		return nil
	}
	if err := m.Store.Wash(ctx, m.awaitApplied); err != nil {
		return err
	}
	m.Log.InfoContext(ctx, "old revisions of the control state were removed")
	return nil
}
