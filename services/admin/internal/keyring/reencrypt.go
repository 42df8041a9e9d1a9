package keyring

import (
	"context"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/lease"
)

const (
	// defaultTranquility is the default ratio of pause to work while a gateway encrypts existing
	// data: the gateway works a third of the time.
	defaultTranquility = 2
	// saveEvery is the interval for saving progress, and so bounds the work lost in a gateway crash.
	saveEvery = 30 * time.Second
	// An encryption pass that skipped some data is repeated, with exponential backoff between passes.
	firstRepeat, longestRepeat = 30 * time.Second, 24 * time.Hour
	// restoreQuietPeriod is the delay between the last write of a restore and the start of encrypting
	// the restored rows.
	restoreQuietPeriod = 5 * time.Second
	// barrierTimeout bounds the wait for processes that have yet to see a change.
	barrierTimeout = 10 * time.Second
)

// Imported records that a restore has written rows, which may be in plaintext.
func (m *Manager) Imported() { m.lastImport.Store(new(m.Now())) }

func (m *Manager) encryptAfterRestore(ctx context.Context) error {
	last := m.lastImport.Load()
	if last == nil || m.Now().Sub(*last) < restoreQuietPeriod {
		return nil
	}
	_, err := m.EncryptImported(ctx)
	return err
}

func (m *Manager) nextRound(b *catalog.Backlog) {
	if b.Saved.IsZero() {
		b.Tranquility = defaultTranquility
	}
	b.Gateway = object.NodeID{}
	b.Progress = nodeapi.Sealing{Round: b.Progress.Round + 1}
	b.Saved = m.Now().UTC()
}

// driveReencryption starts re-encryption passes, assigns them to a gateway, and saves their
// progress.
func (m *Manager) driveReencryption(ctx context.Context, v *control.View) error {
	now := v.Backlog
	switch {
	case m.needsNewRound(v):
		_, err := m.Store.ChangeBacklog(ctx, func(b *catalog.Backlog) bool {
			due := b.Progress.Round == 0 || now != nil && b.Progress.Round == now.Progress.Round
			if due {
				m.nextRound(b)
			}
			return due
		})
		return err
	case now.Progress.Done || now.Paused:
		return nil
	}

	if now.Gateway.IsZero() && m.holdReason(v) != "" { // a long wait needs no surveys
		return nil
	}
	if _, err := m.Fleet.Confirm(ctx, nodeapi.Window); err != nil {
		return err
	}
	assignee, err := m.assignee(ctx, v)
	if err != nil {
		return err
	}

	live := m.progress(now)
	save := live.After(&now.Progress) && (live.Done || m.Now().Sub(now.Saved).Abs() > saveEvery)
	if !save && assignee == now.Gateway {
		return nil
	}

	_, err = m.Store.ChangeBacklog(ctx, func(b *catalog.Backlog) bool {
		if b.Progress.Round != live.Round {
			return false
		}
		b.Gateway = assignee
		if live.After(&b.Progress) {
			b.Progress = live
			b.Saved = m.Now().UTC()
		}
		return true
	})
	return err
}

// needsNewRound reports whether the scan must start from its beginning.
func (m *Manager) needsNewRound(v *control.View) bool {
	b := v.Backlog
	switch {
	case b == nil:
		return true
	case v.Layout.OpenLoss() != nil: // the merge may restore plaintext rows that the scan has passed
		p := m.progress(b)
		return p.Done || p.Steps > 0
	}
	return b.Progress.Done && !b.Finished() && !b.Paused && m.repeatDue(b)
}

// holdReason returns the reason why re-encryption waits by itself, or "". It also covers a metadata
// node that is down and not yet recorded as behind.
func (m *Manager) holdReason(v *control.View) string {
	if v.Layout != nil && v.Layout.OpenLoss() == nil {
		nodes := m.Fleet.Cached()
		for _, id := range v.Layout.Meta.Nodes {
			if !slices.ContainsFunc(nodes, func(n ops.Node) bool { return n.ID == id && n.Up }) {
				return fmt.Sprintf("metadata node %s is down: bring it back, or replace it with hangar recover", id)
			}
		}
	}
	return v.ReencryptionHold()
}

func (m *Manager) repeatDue(b *catalog.Backlog) bool {
	return m.Now().Sub(b.Saved).Abs() > patience.BackoffDelay(firstRepeat, longestRepeat, b.Progress.Round-1)
}

// assignee returns the gateway that should re-encrypt existing data, and keeps the current gateway
// while that gateway is up. Before choosing a new gateway, assignee waits until all processes have
// the keyring, so that no process writes plaintext that the scan would miss. The result is zero while
// re-encryption must wait.
func (m *Manager) assignee(ctx context.Context, v *control.View) (object.NodeID, error) {
	if m.holdReason(v) != "" {
		return object.NodeID{}, nil
	}
	candidates := lease.Reencryption(keyIDs(v.Seals().Roots())).Candidates(ops.Live(m.Fleet))
	if len(candidates) == 0 || slices.Contains(candidates, v.Backlog.Gateway) {
		return v.Backlog.Gateway, nil
	}
	return candidates[0], m.awaitApplied(ctx, v.Revision)
}

// awaitApplied returns nil once every live process has applied rev.
func (m *Manager) awaitApplied(ctx context.Context, rev catalog.Revision) error {
	ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
	defer cancel()
	return m.Enforce(ctx, rev)
}

// progress returns the furthest progress of the current encryption pass, whether saved or reported
// by a gateway.
func (m *Manager) progress(b *catalog.Backlog) nodeapi.Sealing {
	best := b.Progress
	for _, p := range ops.Live(m.Fleet) {
		if p.Sealing != nil && p.Sealing.Round == best.Round && p.Sealing.After(&best) {
			best = *p.Sealing
		}
	}
	return best
}
