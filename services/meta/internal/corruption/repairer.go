// Package corruption restores the rows and records that a metadata node has lost to corrupt table
// files.
package corruption

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/runtime/work"
)

// corruptionPoll is the interval between checks for corrupt Badger table files. While repairs
// fail, the interval grows to corruptionMaxBackoff.
const corruptionPoll, corruptionMaxBackoff = 2 * time.Second, time.Minute

// Repairer restores the rows of corrupt Badger table files from the other replicas. Until
// all rows are restored, this node does not vote on the lost rows, and refuses every request that
// depends on them.
//
// Crash safety: the store lists a key range as corrupt until the range's rows are restored,
// outdated rows in the range are removed, and all digests and counters are recomputed.
type Repairer struct {
	store      *badgerkv.Store
	rows       *table.Table
	restore    func(ctx context.Context, from, to []byte, acceptLoss bool) error
	checkpoint func() error // keeps a journal replay from bringing removed rows back
	Work       *work.Worker
	givenUp    func() string
	// unrestorable is set while the repair waits for the operator to accept a loss.
	unrestorable atomic.Bool
	// A change of the layout, which records an accepted loss, ends the pause between two attempts.
	controlChanged func() <-chan struct{}
}

// Deps are the dependencies of a Repairer.
type Deps struct {
	Store *badgerkv.Store
	Rows  *table.Table
	// Restore fetches the rows of a key range from the other replicas.
	Restore func(ctx context.Context, from, to []byte, acceptLoss bool) error
	// Checkpoint makes a checkpoint of the journal.
	Checkpoint func() error
	// LayoutChanged returns a channel that is closed when the layout next changes.
	LayoutChanged func() <-chan struct{}
	// GivenUp returns the value of Unrestorable for which a recovery has accepted the loss, or "".
	GivenUp func() string
}

// NewRepairer registers the repair worker.
func NewRepairer(set *work.Set, deps Deps) (*Repairer, error) {
	m := &Repairer{
		store: deps.Store, rows: deps.Rows, restore: deps.Restore, checkpoint: deps.Checkpoint,
		controlChanged: deps.LayoutChanged, givenUp: deps.GivenUp,
	}
	var err error
	m.Work, err = set.Worker(work.WorkerOptions{Name: "mend", Notes: m.notes})
	if err != nil {
		return nil, err
	}
	for _, d := range m.store.Damage() {
		if overlapsPrefix(&d, record.CounterPrefix()) || overlapsPrefix(&d, record.BitsKey()) {
			m.rows.Uncounted(true)
		}
	}
	return m, nil
}

// Unrestorable returns the digest of the corrupt key ranges while too few replicas are left to restore
// them, and otherwise "".
func (m *Repairer) Unrestorable() string {
	if !m.unrestorable.Load() {
		return ""
	}
	return digest(m.store.Damage())
}

// digest identifies a list of corrupt key ranges, so that consent does not cover later corruption.
func digest(lost []badgerkv.Damage) string {
	var text []byte
	for _, d := range lost {
		text = fmt.Appendf(text, "%q %x %x %d\n", d.File, d.From, d.To, d.Found.UnixNano())
	}
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}

// Run repairs corruption until ctx ends.
func (m *Repairer) Run(ctx context.Context) error {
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
		}
		changed = m.controlChanged()
	}
	return m.Work.Repeat(ctx, when, m.Work.Reporting(m.repair))
}

// notes lists the lost key ranges for the worker's status.
func (m *Repairer) notes() (all []string) {
	for _, d := range m.store.Damage() {
		all = append(all, d.String())
	}
	return all
}

// LacksRows reports whether a lost key range may include rows. The node recomputes all other records itself.
func (m *Repairer) LacksRows() bool {
	return slices.ContainsFunc(m.store.Damage(), func(d badgerkv.Damage) bool { return overlapsPrefix(&d, record.RowPrefix()) })
}

// Warnings returns the health warning that tells the operator which files are corrupt and how to
// recover.
func (m *Repairer) Warnings() []string {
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
func (m *Repairer) repair(ctx context.Context) error {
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
		if _, err := m.rows.RecountIn(ctx, m.store.ViewRest, what, m.Work.Rest); err != nil {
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
	return m.rows.Total(ctx, m.Work.Rest)
}

func (m *Repairer) restoreRanges(ctx context.Context, lost []badgerkv.Damage) error {
	acceptLoss := m.givenUp() == digest(lost)
	for _, d := range lost {
		if !overlapsPrefix(&d, record.RowPrefix()) {
			continue
		}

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
