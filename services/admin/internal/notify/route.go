package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// Route pairs a source of events, either a bucket or an audit log, with one target.
type Route struct {
	Bucket object.BucketID
	Target setting.Target
}

func compare(a, b Route) int {
	return cmp.Or(slices.Compare(a.Bucket[:], b.Bucket[:]), cmp.Compare(a.Target.String(), b.Target.String()))
}

// Queue returns the outbox that holds the route's pending events.
func (r Route) Queue(rows metaapi.Rows) *outbox.Queue {
	if l, ok := audit.LogAt(r.Bucket); ok {
		return l.Queue(rows, r.Target.Name)
	}
	return events.Queue(rows, r.Bucket, r.Target)
}

// ID identifies the route among processes.
func (r Route) ID() string { return fmt.Sprintf("%s/%s", r.Bucket, r.Target) }

// About returns the first part of the warning that deliveries on the route are failing.
func (r Route) About() string {
	if l, ok := audit.LogAt(r.Bucket); ok {
		return fmt.Sprintf("%s has not accepted entries of the log %s", r.Target, l)
	}
	return fmt.Sprintf("%s has not accepted events of bucket %s", r.Target, r.Bucket)
}

// Each active Route (an event source and a target) is recorded in a metadata row until the Route is
// no longer configured and its outbox is empty. The recorded routes let a process find events that
// are still pending after their notification rule or their bucket was deleted.

// storedRoute is the JSON content of the metadata row that records a Route. The JSON is a stored
// format.
type storedRoute struct {
	Bucket object.BucketID `json:"bucket"`
	Name   string          `json:"name"`
	Kind   string          `json:"kind"`
	Target string          `json:"target"`
}

var routesBucket = metaapi.LogBucket("event-routes")

func (r Route) row() metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Logs, Bucket: routesBucket, Key: r.Bucket.String() + " " + r.Target.String()}
}

// Noted returns the routes that are recorded in rows, each with the last known name of its bucket.
func Noted(ctx context.Context, rows metaapi.Rows) (map[Route]string, error) {
	all := map[Route]string{}
	for from, more := "", true; more; {
		page, err := rows.Scan(ctx, metaapi.Range{Table: metaapi.Logs, Bucket: routesBucket, FromKey: from, FromExcluded: from != "", Limit: metaapi.MaxScanLimit})
		if err != nil {
			return nil, err
		}
		for _, e := range page.Entries {
			var n storedRoute
			if err := json.Unmarshal(e.Head, &n); err != nil {
				return nil, fault.Wrap(fault.Corrupt, err, "the route %q", e.Key)
			}
			all[Route{n.Bucket, setting.Target{Kind: n.Kind, Name: n.Target}}], from = n.Name, e.Key
		}
		more = page.More
	}
	return all, nil
}

// storeRoute records the worker's Route in a metadata row, unless the row already has the bucket's
// current name. After a failure, the next delivery pass retries.
func (c *routeWorker) storeRoute(ctx context.Context) {
	if c.storedName != "" && c.storedName == c.place.Bucket {
		return
	}

	row, err := c.s.o.Rows.Get(ctx, c.row())
	if err != nil {
		return
	}

	n := storedRoute{Bucket: c.Bucket, Kind: c.Target.Kind, Target: c.Target.Name}
	if row.Value != nil {
		_ = json.Unmarshal(row.Value.Head, &n) // a corrupt row is overwritten
	}

	c.place.Bucket = cmp.Or(c.place.Bucket, n.Name, c.Bucket.String())
	if n.Name != c.place.Bucket {
		n.Name = c.place.Bucket
		head, _ := json.Marshal(n) // encoding strings cannot fail
		if _, err := c.s.o.Rows.Put(ctx, c.row(), &metaapi.Value{Head: head}); err != nil {
			return
		}
	}
	c.storedName = n.Name
}

// deleteRoute deletes the route's row and reports whether that succeeded.
func (c *routeWorker) deleteRoute(ctx context.Context) bool {
	c.storedName = ""
	_, err := metaapi.Remove(ctx, c.s.o.Rows, []metaapi.RowKey{c.row()})
	return err == nil
}

// routeDeleted reports whether the responsible process has delivered all events of the Route and
// deleted the Route's row. Until the row is deleted, this process remains on standby to deliver the
// events.
func (c *routeWorker) routeDeleted(ctx context.Context) bool {
	row, err := c.s.o.Rows.Get(ctx, c.row())
	return err == nil && row.Value == nil
}

// resume starts workers for the recorded routes, which an earlier process may have left unfinished.
func (s *Sender) resume(ctx context.Context, working *sync.WaitGroup) {
	// The retries end only with success or with ctx.
	_ = patience.Retry{Delay: firstPause, MaxDelay: longestPause}.Do(ctx, func() error {
		noted, err := Noted(ctx, s.o.Rows)
		if err != nil {
			return err
		}

		for r := range noted {
			if s.o.Targets[r.Target] != nil {
				s.start(ctx, working, r)
			}
		}
		return nil
	})
}

// dropPages is the number of outbox pages after which a call of Drop returns, provided that it has
// dropped an event.
const dropPages = 10

// Drop discards the route's pending events for one object, or for all objects if the object key is
// empty. It returns the number of discarded events, and whether Drop must be called again for the
// remaining events.
func (r Route) Drop(ctx context.Context, rows metaapi.Rows, key string) (dropped int, more bool, err error) {
	q := r.Queue(rows)
	// Drop from the outbox that all targets of the bucket share first, because the dispatcher
	// (sorter) may concurrently move entries from the shared outbox to the target's own outbox.
	unsorted, more, err := drop(ctx, key, q.Unsorted, q.Withdraw)
	if err != nil || more {
		return unsorted, more, err
	}
	dropped, more, err = drop(ctx, key, q.Next, q.Take)
	return unsorted + dropped, more, err
}

// drop implements Drop for one outbox.
func drop(ctx context.Context, key string, list func(context.Context, string) (outbox.Batch, error), remove func(context.Context, []outbox.Entry) error) (dropped int, more bool, err error) {
	for from, pages := key, 0; pages < dropPages || dropped == 0; pages++ {
		batch, err := list(ctx, from)
		if err != nil {
			return dropped, false, err
		}

		waiting := slices.DeleteFunc(batch.Entries, func(e outbox.Entry) bool { return key != "" && e.Key != key })
		if err := remove(ctx, waiting); err != nil {
			return dropped, false, err
		}

		dropped += len(waiting)
		if len(waiting) > 0 && batch.Next != "" {
			continue
		}
		if from = batch.Next; from == "" || key != "" {
			return dropped, false, nil
		}
	}
	return dropped, true, nil
}

// Forget deletes the row of a Route that no process serves any more, and the marker that records
// dropped events. Call Forget after Drop has emptied the outbox.
func (r Route) Forget(ctx context.Context, rows metaapi.Rows) error {
	q := r.Queue(rows)
	gap, err := q.Gap(ctx)
	if err == nil {
		err = q.Mended(ctx, gap)
	}
	if err == nil {
		_, err = metaapi.Remove(ctx, rows, []metaapi.RowKey{r.row()})
	}
	return err
}
