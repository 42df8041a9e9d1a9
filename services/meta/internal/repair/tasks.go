// Package repair has the monthly tasks that verify a metadata node's rows, digests and counters,
// and remove orphaned rows.
package repair

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"sync/atomic"

	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/services/meta/internal/leftovers"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// Deps are the dependencies of the repairs.
type Deps struct {
	Store *badgerkv.Store
	Rows  *table.Table
	// Recommit rewrites a row from an intact replica.
	Recommit func(context.Context, metaapi.RowKey) error
	Compare  *antientropy.Worker
	// NewTidier returns the state of one task that removes orphaned rows.
	NewTidier func() *leftovers.Tidier
	Log       *slog.Logger
}

// Tasks are the repairs of one node.
type Tasks struct {
	ByKind map[nodeapi.RepairKind]*work.Task
	tables *tables
}

// New adds the repairs to a set. They run monthly, and when an operator starts them.
func New(set *work.Set, d Deps) (*Tasks, error) {
	all := &tables{store: d.Store, rows: d.Rows, mend: d.Recommit, compare: d.Compare, log: d.Log}
	tasks := map[nodeapi.RepairKind]*work.Task{}
	recount := func(ctx context.Context, _ []byte) (work.Step, error) {
		wrong, err := d.Rows.Recount(ctx, table.Sums, tasks[nodeapi.RepairCounters].Rest)
		return work.Step{Progress: fmt.Sprintf("%d counters corrected", wrong), Done: true}, err
	}

	for _, r := range []struct {
		kind   nodeapi.RepairKind
		worker work.WorkerOptions
		step   func(context.Context, []byte) (work.Step, error)
	}{
		{nodeapi.RepairTables, work.WorkerOptions{Name: "repair-tables", Notes: all.notes}, all.step},
		{nodeapi.RepairCounters, work.WorkerOptions{Name: "repair-counters"}, recount},
		{nodeapi.RepairMultipartUploads, work.WorkerOptions{Name: "repair-uploads"}, d.tidying(metaapi.Uploads, metaapi.Parts)},
		{nodeapi.RepairVersions, work.WorkerOptions{Name: "repair-versions"}, d.tidying(metaapi.Manifests, metaapi.Logs)},
	} {
		r.worker.Tranquility = "1"
		task, err := set.Task(work.TaskOptions{WorkerOptions: r.worker, Step: r.step, Interval: work.Monthly})
		if err != nil {
			return nil, err
		}
		tasks[r.kind] = task
	}

	all.task = tasks[nodeapi.RepairTables]
	return &Tasks{ByKind: maps.Clone(tasks), tables: all}, nil
}

// Warnings returns a health warning if some corrupt rows have no intact replica.
func (t *Tasks) Warnings() []string { return t.tables.unrepaired.warnings() }

// tidying makes the step of a repair that removes orphaned rows from some tables.
func (d *Deps) tidying(first, last metaapi.Table) func(context.Context, []byte) (work.Step, error) {
	t := d.NewTidier()
	var removed atomic.Int64 // since the start
	return func(ctx context.Context, at []byte) (work.Step, error) {
		gone, next, end, err := t.Tidy(ctx, at, first, last)
		return work.Step{Cursor: next, Progress: fmt.Sprintf("%d rows removed since the start", removed.Add(gone)), Done: end}, err
	}
}
