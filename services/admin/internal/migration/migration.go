// Package migration brings the control state of any earlier release into the form that this release
// serves. It is the only code that depends on the release that wrote a store.
package migration

import (
	"context"
	"errors"
	"fmt"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
)

// Step converts one kind of record. It must be idempotent, and safe to run in several processes at once.
type Step struct {
	// Name completes "cannot" in an error message.
	Name string
	// Below, unless 0, restricts the step to the migration of a store below that level. The other steps
	// recognize their records, which a restore or a process of release 1.3 can also leave.
	Below feature.Level
	// Pending, unless nil, reports without I/O whether the step has a record to convert. The step then
	// also runs at every start, and as soon as such a record appears.
	Pending func(*control.View) bool
	Run     func(context.Context) error
}

// Migration is safe for concurrent use.
type Migration struct {
	*ops.Cluster
	// CheckProcesses returns an error if a running process keeps the store below feature.Oldest.
	CheckProcesses func(context.Context) error
	Steps          []Step
}

// Run migrates the store, or continues an interrupted migration.
//
// Its first write raises the level, so that no old process meets a converted record, and saves the
// former level. Its last write clears that field. After a crash between the two, the store still
// reports NeedsMigration, nothing serves, and the next call repeats the steps.
func (m *Migration) Run(ctx context.Context) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil || v.Cluster.ID == "" {
		return err
	}
	if v.Cluster.Level < feature.Oldest {
		if err := m.CheckProcesses(ctx); err != nil {
			return err
		}
		m.Log.WarnContext(ctx, "migrating the store; releases before 1.3 can no longer open it", "level", int(v.Cluster.Level))
		if err := m.write(ctx, m.Store.BeginMigration); err != nil {
			return err
		}
	}

	from := m.View().Cluster.MigratingFrom
	for _, step := range m.Steps {
		if step.Below != 0 && (from == 0 || from >= step.Below) {
			continue
		}
		if err := m.runStep(ctx, step); err != nil {
			return err
		}
	}

	if from == 0 {
		return nil
	}
	return m.write(ctx, m.Store.FinishMigration)
}

// runPending runs the steps that have a Pending function. It continues after a failure.
func (m *Migration) runPending(ctx context.Context) (err error) {
	for _, step := range m.Steps {
		if step.Pending != nil {
			err = errors.Join(err, m.runStep(ctx, step))
		}
	}
	return err
}

func (m *Migration) runStep(ctx context.Context, step Step) error {
	if step.Pending != nil && !step.Pending(m.View()) {
		return nil
	}
	if err := step.Run(ctx); err != nil {
		return fmt.Errorf("migration: cannot %s: %w", step.Name, err)
	}
	return nil
}

// write changes the cluster record, and waits until the mirror shows the change.
func (m *Migration) write(ctx context.Context, change func(context.Context) (catalog.Revision, error)) error {
	if _, err := change(ctx); err != nil {
		return fmt.Errorf("migration: %w", err)
	}
	_, err := m.Store.Sync(ctx, m.Mirror)
	return err
}
