package migration

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/runtime/work"
)

// AtStart does the part of the migration that must precede any request: all of it for a store from
// before release 1.3, and the pending steps for any other store.
func (m *Migration) AtStart(ctx context.Context) error {
	v, err := m.Store.Sync(ctx, m.Mirror)
	if err != nil {
		return err
	}

	if !v.Cluster.NeedsMigration() {
		if err := m.runPending(ctx); err != nil {
			// The store can serve, and the operator may need the Admin API to remove the cause.
			m.Log.WarnContext(ctx, "a step of the migration has failed, and will be repeated", "error", err)
		}
		return nil
	}

	err = m.Run(ctx)
	if errors.Is(err, sealkey.ErrMissing) {
		// Without the root key this process refuses all clients, and the operator needs its Admin API.
		m.Log.WarnContext(ctx, "the migration waits for the root key", "error", err)
		return nil
	}
	return err
}

// Maintain raises the cluster's feature level once all processes support the next level, and records
// the ids of the root keys with which gateways encrypt objects, until ctx ends. It runs the migration
// once after the start, and again if an older control state is restored. After any other change of the
// control state, it runs the pending steps.
func (m *Migration) Maintain(ctx context.Context) error {
	var migrated *control.View // the last view for which nothing was left to do
	return m.Jobs.Repeat(ctx, "feature-level", work.Schedule{Period: time.Second}, func(ctx context.Context) error {
		v := m.View()
		if m.Mirror.Doubt() != nil || v.Cluster.ID == "" {
			return work.ErrNotDue
		}

		var err error
		switch {
		case migrated == nil || v.Cluster.NeedsMigration():
			migrated = nil
			err = m.Run(ctx)
		case v != migrated:
			err = m.runPending(ctx)
		}
		if err == nil {
			migrated = v
		}
		return errors.Join(err, m.RaiseLevel(ctx), m.KeepSeals(ctx))
	})
}
