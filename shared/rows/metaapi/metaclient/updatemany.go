package metaclient

import (
	"context"
	"slices"
	"sync"

	"hangar.example/hangar.git/internal/parallel"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// UpdateMany implements metaapi.Rows.
func (c *Client) UpdateMany(ctx context.Context, changes []metaapi.Change) []metaapi.Changed {
	if metaapi.StaleOf(ctx) != nil {
		return slices.Repeat([]metaapi.Changed{{Err: errStaleWrite}}, len(changes))
	}

	ops := make([]*operation, len(changes))
	keys := make(map[metaapi.RowKey]bool, len(changes))
	for i := range changes {
		ops[i] = c.newChange(ctx, &changes[i])
		if keys[changes[i].Key] {
			ops[i].failed = fault.New(fault.Invalid, "a row is changed twice at once")
		}
		keys[changes[i].Key] = true
	}

	busy := c.writeUncontended(ctx, ops)
	changed := make([]metaapi.Changed, len(ops))
	for i, o := range ops {
		changed[i].Written = metaapi.Written{Tag: o.result.Row.Tag, Replaced: o.result.Replaced, Settled: o.result.Settled}
		changed[i].Err = o.failed
	}
	parallel.For(manyAtOnce, len(busy), func(n int) {
		i := busy[n]
		changed[i].Written, changed[i].Err = changes[i].Apply(ctx, c)
	})
	return changed
}

// newChange returns the operation for a change. It has already failed if its scope forbids it.
func (c *Client) newChange(ctx context.Context, change *metaapi.Change) *operation {
	o := &operation{Client: c, key: &change.Key}
	if change.Blind {
		o.co = register.NewPut(c.clock, c.timing, change.Value)
	} else {
		o.co = c.update(change.Decide)
	}
	if change.Scope != nil {
		o.failed = o.enterScope(ctx, change.Scope)
	}
	return o
}

// enterScope gives a write its own admission and outbox records.
func (o *operation) enterScope(ctx context.Context, s *metaapi.Scope) (err error) {
	if err := s.CheckWrite(); err != nil {
		return err
	}
	if s.Stale != nil {
		return errStaleWrite
	}

	o.scoped = true
	if o.key.Table == metaapi.Objects {
		o.notes = s.Notes
	}
	o.admitted.by = s.Admission
	o.admitted.revision, err = s.Admission.Current(ctx, 0)
	return err
}

// writeUncontended runs the writes that have not failed. It skips scoped writes whose rows are
// locked, and returns their indexes: waiting for one lock while holding others could deadlock.
func (c *Client) writeUncontended(ctx context.Context, ops []*operation) (busy []int) {
	ready := make([]*operation, 0, len(ops))
	for i, o := range ops {
		if o.failed != nil {
			continue
		}
		if o.scoped {
			unlock, free := c.writers.tryLock(o.key)
			if !free {
				busy = append(busy, i)
				continue
			}
			o.unlock = sync.OnceFunc(unlock)
			defer o.unlock()
		}
		ready = append(ready, o)
	}

	c.runMany(ctx, ready)
	lackNotes := slices.DeleteFunc(ready, func(o *operation) bool { return !o.lacksNotes() })
	parallel.For(manyAtOnce, len(lackNotes), func(i int) {
		o := lackNotes[i]
		o.failed = c.writeNotes(ctx, o.key, &o.result.Row, o.notes)
	})
	return busy
}

// lacksNotes reports whether a finished write must still store its outbox records.
func (o *operation) lacksNotes() bool { return o.failed == nil && o.notes != nil && !o.result.Direct }

// unlockIfDone lets other writers of the row proceed while the rest of UpdateMany still runs.
func (o *operation) unlockIfDone() {
	if o.unlock != nil && o.result.Status != register.Pending && !o.lacksNotes() {
		o.unlock()
	}
}
