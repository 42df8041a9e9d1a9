package loss

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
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
	// fingerprintPage is the number of missing blocks that a fingerprint reads at a time.
	fingerprintPage = 1000
	// refreshTimeout bounds a refresh, and resyncWait its wait for resync, whose queue may take hours.
	refreshTimeout, resyncWait = 10 * time.Second, 5 * time.Second
	// noLossAccepted is the default of the variable accept-loss.
	noLossAccepted = "none"
)

// Monitor reports lost data in the node's health.
type Monitor struct {
	*Inspector
	worker    *work.Worker
	log       *slog.Logger
	refreshed func()

	mu       sync.Mutex
	warnings []string  // guarded by mu
	counted  time.Time // guarded by mu: the start of the count that produced warnings
	accepted string    // guarded by mu: the fingerprint of the loss that an operator has accepted
}

// NewMonitor adds the monitor's worker and variable to a set. Each Refresh ends with a call of
// refreshed.
func NewMonitor(set *work.Set, inspector *Inspector, log *slog.Logger, refreshed func()) (m *Monitor, err error) {
	m = &Monitor{Inspector: inspector, log: log, refreshed: refreshed, accepted: noLossAccepted}
	if err := set.Variable(work.Variable{Name: "accept-loss", Get: m.acceptedLoss, Set: m.accept}); err != nil {
		return nil, err
	}

	m.worker, err = set.Worker(work.WorkerOptions{Name: "lost-data", Notes: m.Warnings})
	return m, err
}

// Start keeps the health warning current until g stops.
func (m *Monitor) Start(g *lifecycle.Group) {
	w := m.worker
	when := work.Schedule{Period: maxLossCheckInterval, Prompt: true, Pause: func(took time.Duration) time.Duration {
		return min(max(lossCheckInterval, lossCheckRest*took), maxLossCheckInterval)
	}}
	w.Go(g, func(ctx context.Context) error { return w.Repeat(ctx, when, w.Reporting(m.update)) })
}

// Warnings returns the health warning about lost data, if there is any.
func (m *Monitor) Warnings() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.warnings
}

// LostBlocks refreshes the node's health before the first page, so that the two agree.
func (m *Monitor) LostBlocks(ctx context.Context, cursor []byte) (nodeapi.LostPage, error) {
	if len(cursor) == 0 {
		m.Refresh(ctx)
	}
	return m.Inspector.LostBlocks(ctx, cursor)
}

// Refresh makes the node's health show the corruption found so far. If it cannot, for example because
// a replica is down, the periodic count reports the error and tries again.
func (m *Monitor) Refresh(ctx context.Context) {
	if m.Gate.Enter() != nil {
		return // the node is stopping
	}
	defer m.Gate.Leave()
	ctx, cancel := context.WithTimeout(ctx, refreshTimeout)
	defer cancel()

	resyncErr := m.awaitResync(ctx)
	countErr := m.update(ctx)
	if err := errors.Join(resyncErr, countErr); err != nil {
		m.log.InfoContext(ctx, "the count of lost data is not complete yet", "error", err)
	}
	m.refreshed()
}

var errUntried = errors.New("resync has not tried to fetch all missing blocks")

// awaitResync waits for the first attempt to replace the missing blocks, before which none counts as lost.
func (m *Monitor) awaitResync(ctx context.Context) error {
	missing, err := m.Store.Inventory.Missing(object.Hash{}, maxCountedReferences)
	if err != nil || len(missing) == 0 {
		return err
	}

	poll := patience.Retry{Delay: 5 * time.Millisecond, MaxDelay: 200 * time.Millisecond, Within: resyncWait}
	return poll.Do(ctx, func() error {
		untried, err := m.Store.Resync.Untried(missing)
		if untried {
			return errUntried
		}
		return err
	})
}

// update counts the lost versions. If that fails before it finds one, the last result stays. Of
// concurrent counts, the one that began last wins.
func (m *Monitor) update(ctx context.Context) error {
	began := time.Now()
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
	if !began.Before(m.counted) {
		m.warnings = warnings
		m.counted = began
	}
	return err
}

// count returns the number of versions with lost blocks, or 0 if their loss was accepted.
func (m *Monitor) count(ctx context.Context) (versions int, complete bool, err error) {
	if accepted := m.acceptedLoss(); accepted != noLossAccepted {
		if now, err := m.fingerprint(); err != nil || now == accepted {
			return 0, true, err
		}
	}

	seen := map[object.VersionID]bool{}
	var page nodeapi.LostPage
	for references := 0; references < maxCountedReferences; references += len(page.References) {
		page, err = m.Inspector.LostBlocks(ctx, page.Next)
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
func (m *Monitor) fingerprint() (string, error) {
	sum := sha256.New()
	last := (object.Hash{})
	for {
		hashes, err := m.Store.Inventory.Missing(last, fingerprintPage)
		if err != nil || len(hashes) == 0 {
			return hex.EncodeToString(sum.Sum(nil)), err
		}
		for _, last = range hashes {
			sum.Write(last[:])
		}
	}
}

func (m *Monitor) acceptedLoss() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.accepted
}

// accept gives up lost data that cannot be deleted, such as versions under Object Lock.
func (m *Monitor) accept(value string) (err error) {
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
