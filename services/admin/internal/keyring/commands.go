package keyring

import (
	"bytes"
	"context"
	"slices"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// ChangeKey applies an operator's command to the keyring or to control state records that failed
// verification, and returns the revision of the change.
func (m *Manager) ChangeKey(ctx context.Context, in adminv2.SealKeyChange) (catalog.Revision, error) {
	var root sealkey.ID
	var change func(*sealkey.Draft) error
	switch {
	case in.Action == adminv2.CreateSealKey:
		change = func(d *sealkey.Draft) error { return d.Create(in.Key) }
	case in.Action == adminv2.RotateSealKey:
		change = func(d *sealkey.Draft) error { return d.Rotate(in.Key) }
	case in.Action == adminv2.RetireSealKey && root.UnmarshalText([]byte(in.Key)) == nil:
		if err := m.checkRetirable(ctx, root); err != nil {
			return 0, err
		}
		change = func(d *sealkey.Draft) error { return d.RetireRoot(root) }
	case in.Action == adminv2.RetireSealKey:
		change = func(d *sealkey.Draft) error { return d.Retire(in.Key) }
	case in.Action == adminv2.ResetSealKeys:
		return m.reset(ctx)
	case in.Action == adminv2.AcceptRecords, in.Action == adminv2.RejectRecords:
		return m.resolveRefused(ctx, in.Action == adminv2.AcceptRecords, in.Key)
	default:
		return 0, fault.New(fault.Invalid, "the action must be create, rotate, retire, reset, accept or reject")
	}

	if err := m.Mirror.View().CheckSigning(); err != nil {
		return 0, err
	}
	return m.Store.ChangeKeyring(ctx, change)
}

// RetireRoot retires a root key as the operator's command does.
func (m *Manager) RetireRoot(ctx context.Context, root sealkey.ID) error {
	_, err := m.ChangeKey(ctx, adminv2.SealKeyChange{Action: adminv2.RetireSealKey, Key: root.String()})
	return err
}

// checkRetirable refuses to retire a root key if some process has no other root key.
func (m *Manager) checkRetirable(ctx context.Context, root sealkey.ID) error {
	if _, err := m.Store.ChangeKeyring(ctx, (*sealkey.Draft).Tend); err != nil {
		return err
	}
	alive, err := m.Fleet.Confirm(ctx, nodeapi.Window)
	if err != nil {
		return err
	}
	others := slices.DeleteFunc(m.Mirror.View().Seals().Roots(), func(id sealkey.ID) bool { return id == root })
	for _, p := range alive.Nodes() {
		if hasAnyKey(p, root) && !hasAnyKey(p, others...) {
			return fault.New(fault.Conflict, "%s has no other root key than %s: add a key with hangar seal key new, and start all gateways and admin processes with both keys first", describe(p), root)
		}
	}
	return nil
}

// Steer pauses or resumes the encryption of existing data. Resuming creates the keyring even if
// some processes lack the root key, and starts a new encryption pass if the last pass has ended.
func (m *Manager) Steer(ctx context.Context, in adminv2.SealingChange) (catalog.Revision, error) {
	if t := in.Tranquility; t != nil && (*t < 0 || *t > 99) {
		return 0, fault.New(fault.Invalid, "the tranquility must be a number from 0 to 99")
	}

	if v := m.Mirror.View(); !v.Seals().Begun() {
		if in.Paused || len(v.Seals().Given()) == 0 {
			return 0, fault.New(fault.Invalid, "the cluster has no keyring yet: %s", m.blockedBy(v))
		}
		if _, err := m.createKeyring(ctx); err != nil {
			return 0, err
		}
	}

	if _, err := m.Fleet.Confirm(ctx, nodeapi.Window); err != nil {
		return 0, err
	}
	return m.Store.ChangeBacklog(ctx, func(b *catalog.Backlog) bool {
		b.Progress = m.progress(b)
		if b.Progress.Round == 0 || b.Progress.Done && !in.Paused {
			m.nextRound(b)
		}
		b.Paused = in.Paused
		if in.Tranquility != nil {
			b.Tranquility = *in.Tranquility
		}
		return true
	})
}

// Status returns the state of encryption at rest: the keys, the processes that lack them, and the
// progress on existing data.
func (m *Manager) Status(ctx context.Context) (out adminv2.SealStatus, err error) {
	if _, err := m.Fleet.Confirm(ctx, nodeapi.Window); err != nil {
		return out, err
	}

	v := m.Mirror.View()
	ring := v.Seals()
	out.Keys = listKeys(ring)
	out.Lacking = []string{}
	out.Keyring = ring.Begun()
	if !out.Keyring {
		out.Obstacle = m.blockedBy(v)
		return out, nil
	}

	out.Lacking = append(out.Lacking, m.processesWithout(ring.Roots())...)
	if !ring.Has(ring.Stored().Secrets) {
		out.Obstacle = ring.Missing(ring.Stored().Secrets)
	}

	out.Authenticated = ring.Stored().Authenticated
	for _, r := range v.Refused() {
		out.Refused = append(out.Refused, adminv2.RefusedRecord{Record: r.Key, Outdated: r.Outdated})
	}

	exposed, _ := v.Unsealed()
	out.SecretsSealed = len(exposed) == 0 && !ring.Stored().Stained
	if b := v.Backlog; b != nil {
		p := m.progress(b)
		ids := v.BucketIDs()
		out.OldData = adminv2.OldData{
			Finished: b.Finished(), Paused: b.Paused, Waiting: b.Progress.Done && !b.Finished(), Tranquility: b.Tranquility, Round: p.Round,
			Buckets: len(ids), BucketsDone: len(ids), Seen: p.Seen, Sealed: p.Sealed, Bytes: p.Bytes, Left: p.Left, Problem: p.Problem,
		}
		if !b.Finished() {
			out.OldData.Held = m.holdReason(v)
		}
		if !p.Done {
			out.OldData.BucketsDone, _ = slices.BinarySearchFunc(ids, p.Bucket, func(a, b object.BucketID) int { return bytes.Compare(a[:], b[:]) })
		}
	}
	return out, nil
}

// listKeys lists the root keys and the named keys, each named key by its newest version.
func listKeys(ring *sealkey.Ring) []adminv2.SealKey {
	keys, at := []adminv2.SealKey{}, map[string]int{}
	for _, e := range ring.Stored().Keys {
		if e.Use != sealkey.Root && e.Use != sealkey.Named {
			continue
		}

		key := adminv2.SealKey{ID: e.ID.String(), Name: e.Name, Versions: 1, Created: e.Created, Retired: e.Retired, Missing: !ring.Has(e.ID)}
		if e.Use == sealkey.Root {
			key.Retired = !slices.Contains(ring.Roots(), e.ID)
		} else if i, known := at[e.Name]; known {
			key.Versions += keys[i].Versions
			keys[i] = key
			continue
		}
		at[e.Name] = len(keys)
		keys = append(keys, key)
	}
	return keys
}
