package buckets

import (
	"context"
	"fmt"
	"sync"
	"time"

	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

// tidying is the repair of aliases: an order wakes Run, which does it.
type tidying struct {
	results work.Results
	order   chan struct{} // of one place

	mu      sync.Mutex
	ordered bool                       // and not done yet; guarded by mu
	suspect map[string]object.BucketID // dangling names; Run's own
	since   time.Time                  // when suspect was taken; Run's own
	changed int                        // guarded by mu
}

// Operator is what this admin process offers operators as a node: its few
// workers, and the repair of aliases.
type Operator struct {
	*Ops
	Driver ops.Driver
	// Set has the workers with variables; their ids come behind those of the rest.
	*work.Set
	// Lifecycle is the one of them that aborts old uploads.
	Lifecycle *work.Task
}

// setWorkers is what the ids of the workers of Set begin behind.
const setWorkers = 3

var _ nodeapi.Operator = Operator{}

// Workers implements nodeapi.Operator.
func (o Operator) Workers(ctx context.Context) ([]nodeapi.Worker, error) {
	v := o.View()
	waiting := int64(len(v.Deleted()))
	sweep := nodeapi.Worker{ID: 1, Name: "deletions", State: nodeapi.Idle, QueueLength: &waiting}
	o.sweeps.Describe(&sweep)
	if waiting > 0 {
		sweep.State = nodeapi.Busy
	}
	o.tidy.mu.Lock()
	ordered, changed := o.tidy.ordered, o.tidy.changed
	o.tidy.mu.Unlock()
	tidy := nodeapi.Worker{ID: 2, Name: "repair-aliases", State: nodeapi.Done}
	o.tidy.results.Describe(&tidy)
	if ordered {
		tidy.State = nodeapi.Busy
	}
	tidy.Notes = []string{fmt.Sprintf("%d records changed", changed)}
	out := []nodeapi.Worker{sweep, tidy}
	if o.Driver != nil {
		drive := nodeapi.Worker{ID: 3, Name: "layout", State: nodeapi.Idle}
		if o.Driver.Leading() && v.Layout != nil && v.Layout.Joint() {
			drive.State = nodeapi.Busy
		}
		out = append(out, drive)
	}
	more, err := o.Set.Workers(ctx)
	for _, w := range more {
		w.ID += setWorkers
		out = append(out, w)
	}
	return out, err
}

// Snapshot implements nodeapi.Operator.
func (Operator) Snapshot(context.Context) error {
	return fault.New(fault.NotImplemented, "an admin node stores no metadata")
}

// Repair implements nodeapi.Operator.
func (o Operator) Repair(_ context.Context, r nodeapi.Repair) error {
	switch r.Kind {
	case nodeapi.RepairAliases:
	case nodeapi.RepairLifecycle:
		return o.Lifecycle.Start()
	default:
		return fault.New(fault.NotImplemented, "an admin node repairs only aliases")
	}
	o.tidy.mu.Lock()
	defer o.tidy.mu.Unlock()
	if o.tidy.ordered {
		return fault.New(fault.Conflict, "the repair of aliases is under way")
	}
	o.tidy.ordered, o.tidy.changed = true, 0
	o.tidy.order <- struct{}{} // has room: ordered says that none waits
	return nil
}

// tidyAliases does what was ordered. A name that dangles may belong to a bucket
// that is being made, so it must have dangled for a while before it is removed:
// the work takes two looks.
func (o *Ops) tidyAliases(ctx context.Context) {
	t := &o.tidy
	t.mu.Lock()
	ordered := t.ordered
	t.mu.Unlock()
	if !ordered || t.suspect != nil && o.Now().Sub(t.since) < abandonedAfter {
		return
	}
	changed, done, err := o.lookAtAliases(ctx)
	t.mu.Lock()
	t.changed += changed
	t.ordered = !done && err == nil
	t.mu.Unlock()
	if err != nil || done {
		t.suspect = nil
	}
	t.results.Note(o.Now(), err)
	if err != nil && ctx.Err() == nil {
		o.Log.WarnContext(ctx, "repair of aliases", "error", err)
	}
}

func (o *Ops) lookAtAliases(ctx context.Context) (changed int, done bool, err error) {
	v, err := o.Store.Sync(ctx, o.Mirror)
	if err != nil {
		return 0, false, err
	}
	t, dangling := &o.tidy, v.Dangling()
	if t.suspect == nil {
		changed, err = o.Store.TidyKeys(ctx, v)
		t.suspect, t.since = dangling, o.Now()
		return changed, len(dangling) == 0, err
	}
	for name, id := range t.suspect {
		if dangling[name] != id {
			continue
		}
		dropped, err := o.Store.DropDangling(ctx, name, id)
		if dropped {
			changed++
		}
		if err != nil {
			return changed, false, err
		}
	}
	return changed, true, nil
}

// Run finishes or takes back what processes that died left behind, until ctx
// ends.
func (o *Ops) Run(ctx context.Context) error {
	for _, name := range o.View().NamedLikeIDs() {
		o.Log.WarnContext(ctx, "a bucket alias matches a bucket id or its prefix: add another alias, and remove this one", "name", name)
	}
	return o.Jobs.Repeat(ctx, "deletions", work.Schedule{Period: sweepInterval, Prompt: true, Wake: o.tidy.order}, func(ctx context.Context) error {
		err := o.Sweep(ctx)
		if err != nil && ctx.Err() == nil {
			o.Log.WarnContext(ctx, "cleaning up after deletions", "error", err)
		}
		o.sweeps.Note(o.Now(), err)
		o.tidyAliases(ctx)
		return err
	})
}
