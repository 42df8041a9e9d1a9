package meta

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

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
	restore    func(ctx context.Context, from, to []byte) error
	checkpoint func() error // keeps a journal replay from bringing removed rows back
	work       *work.Worker
	givenUp    atomic.Pointer[time.Time] // never nil
}

// newCorruptionRepairer registers the repair worker and the setting named by giveUpVariable.
func (s *Service) newCorruptionRepairer(n node, repair *antientropy.Worker) (*corruptionRepairer, error) {
	m := &corruptionRepairer{store: n.base, rows: n.rows, restore: repair.Restore, checkpoint: n.store.Checkpoint}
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
	return m, n.set.Variable(work.Variable{Name: giveUpVariable, Get: m.getGiveUp, Set: m.setGiveUp})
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
	return nil
}

// run repairs corruption until ctx ends.
func (m *corruptionRepairer) run(ctx context.Context) error {
	return m.work.Patiently(ctx, corruptionPoll, corruptionMaxBackoff, m.repair)
}

// notes lists the lost key ranges for the worker's status.
func (m *corruptionRepairer) notes() (all []string) {
	for _, d := range m.store.Damage() {
		all = append(all, d.String())
	}
	return all
}

// warnings returns the health warning that tells the operator which files are corrupt and how to
// recover.
func (m *corruptionRepairer) warnings() []string {
	var (
		files []string
		last  time.Time
	)
	for _, d := range m.store.Damage() {
		if !slices.Contains(files, d.File) {
			files = append(files, d.File)
		}
		if d.Found.After(last) {
			last = d.Found
		}
	}

	if len(files) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("rows cannot be read: %s was damaged. They are restored from other nodes, if any has them; "+
		"otherwise restore a snapshot or a backup, or accept the loss: hangar worker set %s %s",
		strings.Join(files, ", "), giveUpVariable, last.Add(time.Second).UTC().Format(time.RFC3339))}
}

// repair restores the lost rows from other replicas. No key range is marked as repaired until all
// ranges are restored, because digests and counters are recomputed from all rows.
func (m *corruptionRepairer) repair(ctx context.Context) error {
	lost := m.store.Damage()
	if len(lost) == 0 {
		return nil
	}

	for _, d := range lost {
		if !overlapsPrefix(&d, record.RowPrefix()) {
			continue
		}
		switch err := m.restore(ctx, d.From, d.To); {
		case fault.Is(err, fault.NotFound) && !d.Found.After(*m.givenUp.Load()):
		case fault.Is(err, fault.NotFound):
			return nil // no other replica exists; the health warning tells the operator how to recover
		case err != nil:
			return fmt.Errorf("restoring the rows of a corrupt table file: %w", err)
		}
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
