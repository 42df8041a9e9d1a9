package loss

import (
	"cmp"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// recheckInterval is the least pause between two checks of a lost version.
	recheckInterval = 2 * time.Second
	// idleInterval is the pause while no loss is suspected.
	idleInterval = 24 * time.Hour
	// noneAccepted is the default of the variable accept-loss.
	noneAccepted = "none"
)

// Monitor reports lost versions that no block node knows of. While the layout records a suspected
// loss, it scans the versions, and stays at each lost one until that is restored or deleted. At the end
// it clears the suspicion. After a restart, it scans from the beginning.
type Monitor struct {
	*Finder

	// Only Run uses these: the scan's position, and the value of Layout.LossSuspected when it began.
	at        position
	suspicion uint64

	accepted atomic.Pointer[string]
}

// Run checks each suspected loss, until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	var changed <-chan struct{}
	when := work.Schedule{Prompt: true, Pause: func(took time.Duration) time.Duration {
		if !m.suspected() {
			return idleInterval
		}
		return min(max(recheckInterval, took), time.Minute)
	}}
	when.Wait = func(ctx context.Context, pause time.Duration) { patience.Doze(ctx, pause, changed) }

	return m.Jobs.Repeat(ctx, "loss-check", when, func(ctx context.Context) error {
		changed = m.Mirror.Changed()
		if !m.suspected() || m.isAccepted() {
			return nil
		}
		return m.advance(ctx)
	})
}

func (m *Monitor) suspected() bool {
	return m.View().Layout.SuspectsLoss() && m.reachesStorage()
}

// advance scans up to the next lost version, or to the end.
func (m *Monitor) advance(ctx context.Context) error {
	if now := m.View().Layout.LossSuspected; now != m.suspicion {
		m.suspicion = now
		m.at = position{}
	}

	for limit := 1; !m.at.Done; limit = min(2*limit, batchSize) {
		items, next, err := m.strict().checkBatch(ctx, m.at, limit)
		if err != nil {
			return err
		}

		for _, it := range items {
			if fault.Is(it.err, fault.Corrupt) {
				m.confirmLoss()
				return nil
			}
			if it.err != nil {
				return it.err
			}
			m.at = it.position
		}
		m.at = next
	}

	return m.updateLayout(ctx, func(l *catalog.Layout) { l.LossCleared = max(l.LossCleared, min(m.suspicion, l.LossSuspected)) })
}

// alertMonitors records a suspected loss, unless one is recorded already.
func (f *Finder) alertMonitors(ctx context.Context) {
	if f.View().Layout.SuspectsLoss() {
		return
	}
	if err := f.updateLayout(ctx, func(l *catalog.Layout) { l.LossSuspected++ }); err != nil {
		f.Log.WarnContext(ctx, "cannot record that objects are lost, so health may not report them", "error", err)
	}
}

// confirmLoss makes health report the suspected loss as certain, until a Monitor clears it.
func (f *Finder) confirmLoss() { f.confirmed.Store(f.View().Layout.LossSuspected) }

func (f *Finder) lossConfirmed() bool { return f.confirmed.Load() > f.View().Layout.LossCleared }

func (f *Finder) updateLayout(ctx context.Context, change func(*catalog.Layout)) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()

	l, revision, err := f.Store.Layout(ctx)
	if err != nil || l == nil {
		return err
	}

	change(l)
	revision, err = f.Store.ApplyLayout(ctx, *l, revision, 0)
	if err != nil {
		return err
	}
	return f.Mirror.WaitRevision(ctx, revision)
}

// Lost returns the health warning about a confirmed loss.
func (m *Monitor) Lost() []string {
	if !m.suspected() || m.isAccepted() || !m.lossConfirmed() {
		return nil
	}
	return []string{"data is lost: no replica has the content of some object versions. List them with hangar object lost, then restore a backup or upload them again"}
}

// Unchecked returns the health warning about a suspected loss.
func (m *Monitor) Unchecked() []string {
	if !m.suspected() || m.isAccepted() || m.lossConfirmed() {
		return nil
	}
	return []string{"objects may have been lost, and the check of all versions has not finished"}
}

// fingerprint identifies the current suspicion. It has the length of a block node's fingerprint,
// because one command sets the variable on all nodes.
func (m *Monitor) fingerprint() string {
	return fmt.Sprintf("%064x", cmp.Or(m.View().Layout, new(catalog.Layout)).LossSuspected)
}

func (m *Monitor) acceptedLoss() string { return *cmp.Or(m.accepted.Load(), new(noneAccepted)) }

func (m *Monitor) isAccepted() bool { return m.acceptedLoss() == m.fingerprint() }

// AcceptLoss returns the variable that silences the warnings until the next suspected loss.
func (m *Monitor) AcceptLoss() work.Variable {
	return work.Variable{Name: "accept-loss", Get: m.acceptedLoss, Set: func(value string) error {
		if value == "current" {
			value = m.fingerprint()
		}
		if value != noneAccepted && len(value) != len(m.fingerprint()) {
			return fault.New(fault.Invalid, "%q is neither current nor none", value)
		}
		m.accepted.Store(&value)
		return nil
	}}
}
