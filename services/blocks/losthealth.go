package blocks

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/lifecycle"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// lossCheckInterval is the least pause between two counts. A count reads only memory while no
	// block is missing. Otherwise the pause is lossCheckRest times the count's duration, up to
	// maxLossCheckInterval.
	lossCheckInterval, maxLossCheckInterval = time.Second, 10 * time.Minute
	lossCheckRest                           = 20
	// maxCountedReferences ends a count early, because health needs no exact figure.
	maxCountedReferences = 1000
	// noLossAccepted is the default of the variable accept-loss.
	noLossAccepted = "none"
)

// lossMonitor reports lost data in the node's health.
type lossMonitor struct {
	*operator

	mu       sync.Mutex
	warnings []string // guarded by mu
	accepted string   // guarded by mu: the fingerprint of the loss that an operator has accepted
}

// startLossMonitor serves the list of lost data, and keeps the health warning about it current.
func (s *Service) startLossMonitor(g *lifecycle.Group, o *operator) error {
	m := &lossMonitor{operator: o, accepted: noLossAccepted}
	if err := o.Variable(work.Variable{Name: "accept-loss", Get: m.acceptedLoss, Set: m.accept}); err != nil {
		return err
	}

	w, err := o.Worker(work.WorkerOptions{Name: "lost-data", Notes: m.current})
	if err != nil {
		return err
	}

	stop, err := nodeapi.ServeLossInspector(s.deps.Server, service, s.node, o)
	if err != nil {
		return err
	}

	g.Defer("lost data endpoint", func(context.Context) error { stop(); return nil })
	s.deps.Telemetry.Health.Warn("lost-data", m.current)
	when := work.Schedule{Period: maxLossCheckInterval, Prompt: true, Pause: func(took time.Duration) time.Duration {
		return min(max(lossCheckInterval, lossCheckRest*took), maxLossCheckInterval)
	}}
	w.Go(g, func(ctx context.Context) error { return w.Repeat(ctx, when, w.Reporting(m.update)) })
	return nil
}

func (m *lossMonitor) current() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.warnings
}

// update counts the lost versions. If that fails before it finds one, the last result stays.
func (m *lossMonitor) update(ctx context.Context) error {
	versions, complete, err := m.count(ctx)
	if err != nil && versions == 0 {
		return err
	}

	var warnings []string
	if versions > 0 {
		count := fmt.Sprint(versions)
		if !complete {
			count = "at least " + count
		}
		warnings = []string{fmt.Sprintf("data is lost: no replica has all blocks of some object versions (%s). "+
			"List them with hangar object lost, then restore a backup or upload them again", count)}
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.warnings = warnings
	return err
}

// count returns the number of versions with lost blocks, or 0 if their loss was accepted.
func (m *lossMonitor) count(ctx context.Context) (versions int, complete bool, err error) {
	if accepted := m.acceptedLoss(); accepted != noLossAccepted {
		if now, err := m.fingerprint(); err != nil || now == accepted {
			return 0, true, err
		}
	}

	seen := map[object.VersionID]bool{}
	var page nodeapi.LostPage
	for references := 0; references < maxCountedReferences; references += len(page.References) {
		page, err = m.LostBlocks(ctx, page.Next)
		for _, r := range page.References {
			seen[r.Content] = true
		}
		if err != nil || page.Next == nil {
			return len(seen), err == nil, err
		}
	}
	return len(seen), false, nil
}

// fingerprint identifies the set of missing blocks, so that accepting one loss does not hide the next.
func (m *lossMonitor) fingerprint() (string, error) {
	sum := sha256.New()
	last := (object.Hash{})
	for {
		hashes, err := m.store.Inventory.Missing(last, maxListed)
		if err != nil || len(hashes) == 0 {
			return hex.EncodeToString(sum.Sum(nil)), err
		}
		for _, last = range hashes {
			sum.Write(last[:])
		}
	}
}

func (m *lossMonitor) acceptedLoss() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.accepted
}

// accept gives up lost data that cannot be deleted, such as versions under Object Lock.
func (m *lossMonitor) accept(value string) (err error) {
	if value == "current" {
		if value, err = m.fingerprint(); err != nil {
			return err
		}
	}
	if value != noLossAccepted && len(value) != hex.EncodedLen(sha256.Size) {
		return fault.New(fault.Invalid, "%q is neither current nor none", value)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.accepted = value
	return nil
}
