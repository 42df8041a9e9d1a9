package meta

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// corruptionPoll is the interval between checks for corrupt Badger table files. While repairs
	// fail, the interval grows to corruptionMaxBackoff.
	corruptionPoll, corruptionMaxBackoff = 2 * time.Second, time.Minute
	// giveUpVariable names the worker setting with which an operator accepts the loss of rows that no
	// other node has. The setting's value is a time, and applies to all corruption found up to that
	// time.
	giveUpVariable = "give-up-lost-rows"
	giveUpNothing  = "no"
	// unrestorableVariable is read-only. It holds the value that giveUpVariable needs for the repair to
	// go on, or giveUpNothing.
	unrestorableVariable = "unrestorable-rows"
)

// corruptionRepairer restores the rows of corrupt Badger table files from the other replicas. Until
// all rows are restored, this node does not vote on the lost rows, and refuses every request that
// depends on them.
//
// Crash safety: the store lists a key range as corrupt until the range's rows are restored,
// outdated rows in the range are removed, and all digests and counters are recomputed.
type corruptionRepairer struct {
	store      *badgerkv.Store
	rows       *table.Table
	restore    func(ctx context.Context, from, to []byte, acceptLoss bool) error
	checkpoint func() error // keeps a journal replay from bringing removed rows back
	work       *work.Worker
	givenUp    atomic.Pointer[time.Time] // never nil
	// unrestorable is set while the repair waits for the operator to accept a loss.
	unrestorable atomic.Bool
	// A layout change or an accepted loss ends the pause between two attempts.
	controlChanged func() <-chan struct{}
	lossAccepted   chan struct{}
}

// newCorruptionRepairer registers the repair worker and its variables.
func (s *Service) newCorruptionRepairer(n node, repair *antientropy.Worker) (*corruptionRepairer, error) {
	m := &corruptionRepairer{
		store: n.base, rows: n.rows, restore: repair.Restore, checkpoint: n.store.Checkpoint,
		controlChanged: s.deps.Control.Changed, lossAccepted: make(chan struct{}, 1),
	}
	var err error
	m.work, err = n.set.Worker(work.WorkerOptions{Name: "mend", Notes: m.notes})
	if err != nil {
		return nil, err
	}
	for _, d := range m.store.Damage() {
		if overlapsPrefix(&d, record.CounterPrefix()) || overlapsPrefix(&d, record.BitsKey()) {
			m.rows.Uncounted(true)
		}
	}
	m.givenUp.Store(new(time.Time))
	return m, errors.Join(
		n.set.Variable(work.Variable{Name: giveUpVariable, Get: m.getGiveUp, Set: m.setGiveUp}),
		n.set.Variable(work.Variable{Name: unrestorableVariable, Get: m.getUnrestorable}),
	)
}

func (m *corruptionRepairer) getUnrestorable() string {
	if !m.unrestorable.Load() {
		return giveUpNothing
	}
	return m.giveUpValue()
}

// giveUpValue returns the value of giveUpVariable that covers all known corruption.
func (m *corruptionRepairer) giveUpValue() string {
	var last time.Time
	for _, d := range m.store.Damage() {
		if d.Found.After(last) {
			last = d.Found
		}
	}
	return last.Add(time.Second).UTC().Format(time.RFC3339)
}

// getGiveUp returns the time up to which the operator has accepted the loss of rows.
func (m *corruptionRepairer) getGiveUp() string {
	until := *m.givenUp.Load()
	if until.IsZero() {
		return giveUpNothing
	}
	return until.UTC().Format(time.RFC3339)
}

// setGiveUp parses and stores the time up to which the operator accepts the loss of rows.
func (m *corruptionRepairer) setGiveUp(value string) error {
	var until time.Time
	if value != giveUpNothing {
		var err error
		if until, err = time.Parse(time.RFC3339, value); err != nil {
			return fault.New(fault.Invalid, "%q is neither %q nor a time such as 2026-01-02T15:04:05Z", value, giveUpNothing)
		}
	}
	m.givenUp.Store(&until)
	patience.Wake(m.lossAccepted)
	return nil
}

// run repairs corruption until ctx ends.
func (m *corruptionRepairer) run(ctx context.Context) error {
	when := work.Schedule{Period: corruptionPoll, Retry: 2 * corruptionPoll, MaxRetry: corruptionMaxBackoff}
	when.Pause = func(time.Duration) time.Duration {
		if m.unrestorable.Load() {
			return corruptionMaxBackoff
		}
		return corruptionPoll
	}

	changed := m.controlChanged()
	when.Wait = func(ctx context.Context, pause time.Duration) {
		ctx, cancel := context.WithTimeout(ctx, pause)
		defer cancel()

		select {
		case <-ctx.Done():
		case <-changed:
		case <-m.lossAccepted:
		}
		changed = m.controlChanged()
	}
	return m.work.Repeat(ctx, when, m.work.Reporting(m.repair))
}

// notes lists the lost key ranges for the worker's status.
func (m *corruptionRepairer) notes() (all []string) {
	for _, d := range m.store.Damage() {
		all = append(all, d.String())
	}
	return all
}

// lacksRows reports whether a lost key range may include rows. The node recomputes all other records itself.
func (m *corruptionRepairer) lacksRows() bool {
	return slices.ContainsFunc(m.store.Damage(), func(d badgerkv.Damage) bool { return overlapsPrefix(&d, record.RowPrefix()) })
}

// warnings returns the health warning that tells the operator which files are corrupt and how to
// recover.
func (m *corruptionRepairer) warnings() []string {
	var files []string
	for _, d := range m.store.Damage() {
		if !slices.Contains(files, d.File) {
			files = append(files, d.File)
		}
	}
	if len(files) == 0 {
		return nil
	}

	next := "They are being restored from the other replicas. If one of those is down, bring it back or replace it"
	if m.unrestorable.Load() {
		next = "Too few replicas are left to be sure of their latest writes. To continue with the rows of the others, run: hangar recover. " +
			"Without other replicas, restore a snapshot or a backup, or add --accept-loss"
	}
	return []string{fmt.Sprintf("rows cannot be read: %s was damaged. %s", strings.Join(files, ", "), next)}
}

// repair restores the lost rows from other replicas. No key range is marked as repaired until all
// ranges are restored, because digests and counters are recomputed from all rows.
func (m *corruptionRepairer) repair(ctx context.Context) error {
	lost := m.store.Damage()
	if len(lost) == 0 {
		return nil
	}

	err := m.restoreRanges(ctx, lost)
	unrestorable := errors.Is(err, antientropy.ErrUnrestorable)
	m.unrestorable.Store(unrestorable)
	if unrestorable {
		return nil // the health warning asks the operator
	}
	if err != nil {
		return fmt.Errorf("restoring the rows of a corrupt table file: %w", err)
	}

	m.rows.Uncounted(true)
	if err := m.checkpoint(); err != nil {
		return err
	}

	for _, d := range lost {
		if err := m.store.Forget(d); err != nil {
			return err
		}
	}

	for _, what := range []table.Derived{table.Digests, table.Sums} {
		if _, err := m.rows.RecountIn(ctx, m.store.ViewRest, what, m.work.Rest); err != nil {
			return err
		}
	}

	m.rows.InvalidateListIndex() // before the damage is marked as repaired
	for _, d := range lost {
		if err := m.store.Mended(d); err != nil {
			return err
		}
	}

	m.rows.Uncounted(false)
	m.rows.InvalidateListIndex() // all rows are readable now, so the rebuild can succeed
	return m.rows.Total(ctx, m.work.Rest)
}

func (m *corruptionRepairer) restoreRanges(ctx context.Context, lost []badgerkv.Damage) error {
	for _, d := range lost {
		if !overlapsPrefix(&d, record.RowPrefix()) {
			continue
		}

		acceptLoss := !d.Found.After(*m.givenUp.Load())
		if err := m.restore(ctx, d.From, d.To, acceptLoss); err != nil {
			return err
		}
	}
	return nil
}

// overlapsPrefix reports whether the lost key range may include keys with a one-byte prefix.
func overlapsPrefix(d *badgerkv.Damage, prefix []byte) bool {
	return (d.To == nil || bytes.Compare(d.To, prefix) >= 0) && (len(d.From) == 0 || d.From[0] <= prefix[0])
}

// division derives the number of partitions from the layout, for a store in which corruption has
// destroyed that number. All counters of such a store are recomputed.
func (s *Service) division() record.Division {
	d := record.Undivided(s.deps.Control.View().Cluster.PartitionBits)
	if ring := s.ring(); ring != nil && ring.Epoch > 0 {
		d.Bits, d.Counted = ring.Bits, ring.Bits
	}
	return d
}

// holdings derives this node's membership in each partition from the layout, for a store that lost
// its own membership record.
func (s *Service) holdings(bits uint8) []record.Holding {
	all := make([]record.Holding, 1<<bits)
	for p := range all {
		all[p].Since = 1
		if ring := s.ring(); ring != nil && ring.Epoch > 0 {
			all[p].Since, _ = ring.JoinedAt(layout.Partition(p), s.node)
		}
	}
	return all
}
