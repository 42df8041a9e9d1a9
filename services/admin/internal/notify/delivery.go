package notify

import (
	"bytes"
	"context"
	"slices"
	"sync"

	"hangar.example/hangar.git/services/admin/internal/notify/target"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/outbox"
)

const (
	// maxInFlight limits the concurrent messages from one bucket or audit log to one target. Messages
	// about the same object are sent sequentially.
	maxInFlight = target.AtOnce
	// maxFailures is the number of failed messages after which a delivery gives up, unless the target
	// has accepted at least one message.
	maxFailures = 3
)

// delivery is one attempt to send a page of pending outbox entries to a target.
type delivery struct {
	*routeWorker
	to     target.Target
	drafts *events.Drafts

	mu sync.Mutex
	// mu guards the following fields: the outbox entries that the target accepted, the number of
	// events or audit entries in them, the number of failed attempts, and the last error.
	done           []outbox.Entry
	sent, failures int
	failed         error
	// resumeKey is the object key at which the delivery gave up. resumeKey is empty if every object
	// was attempted.
	resumeKey string
	// withdrawn is set when the bucket's dispatcher (sorter) takes the entries back. A withdrawn
	// delivery sends no further messages.
	withdrawn bool
}

func (c *routeWorker) delivery(drafts *events.Drafts) *delivery {
	return &delivery{routeWorker: c, to: c.s.o.Targets[c.Target], drafts: drafts}
}

// send sends outbox entries concurrently, keeping the order of each object's entries. It gives up
// after maxFailures failed messages if the target accepts no message.
func (d *delivery) send(ctx context.Context, all []outbox.Entry) {
	d.mu.Lock()
	d.done = make([]outbox.Entry, 0, len(all))
	d.mu.Unlock()

	batch := target.Batch(d.to)
	if _, ok := audit.LogAt(d.Bucket); ok {
		batch = 1 // an outbox entry of the audit log refers to a page of audit entries, which is already a batch
	}

	var sending sync.WaitGroup
	slots := make(chan struct{}, maxInFlight)
	for len(all) > 0 && ctx.Err() == nil {
		slots <- struct{}{}
		if d.shouldStop() {
			d.giveUpAt(all[0].Key)
			break
		}
		var group []outbox.Entry
		group, all = splitAtObject(all, batch)
		sending.Go(func() {
			defer func() { <-slots }()
			d.sendInOrder(ctx, group, batch)
		})
	}
	sending.Wait()
	d.s.count(d.Target, func(n *Count) { n.Sent, n.Failed = n.Sent+int64(d.sent), n.Failed+int64(d.failures) })
}

// splitAtObject splits the entries after the first n, or later if that would separate entries of
// the same object.
func splitAtObject(all []outbox.Entry, n int) (first, rest []outbox.Entry) {
	for n = min(n, len(all)); n < len(all) && all[n].Key == all[n-1].Key; {
		n++
	}
	return all[:n], all[n:]
}

func (d *delivery) shouldStop() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.withdrawn || len(d.done) == 0 && d.failures >= maxFailures
}

func (d *delivery) active() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.withdrawn
}

// giveUpAt records the smallest object key that has not been attempted.
func (d *delivery) giveUpAt(key string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.resumeKey == "" || key < d.resumeKey {
		d.resumeKey = key
	}
}

// sendInOrder sends a group of outbox entries in sequential batches. If the target rejects a batch,
// the entries are retried one by one, because a single entry may be the cause.
func (d *delivery) sendInOrder(ctx context.Context, group []outbox.Entry, batch int) {
	for len(group) > 0 && ctx.Err() == nil && d.active() {
		n := min(batch, len(group))
		switch {
		case d.attempt(ctx, group[:n]):
			group = group[n:]
		case n > 1:
			batch = 1
		default: // skip the object's later events, which must not overtake the rejected event
			if _, group = splitAtObject(group, 1); len(group) > 0 && d.shouldStop() {
				d.giveUpAt(group[0].Key)
				return
			}
		}
	}
}

// attempt sends entries and reports whether the target accepted them.
func (d *delivery) attempt(ctx context.Context, entries []outbox.Entry) bool {
	messages, n, err := d.messages(ctx, entries)
	for i := 0; err == nil && i < len(messages); i++ {
		err = d.to.Send(ctx, messages[i])
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if err != nil {
		d.failures, d.failed = d.failures+1, err
		return false
	}
	d.done = append(d.done, entries...)
	d.sent = d.sent + n
	return true
}

// messages encodes entries as messages, and returns the number of events or audit entries in them.
func (d *delivery) messages(ctx context.Context, entries []outbox.Entry) ([]target.Message, int, error) {
	if l, ok := audit.LogAt(d.Bucket); ok {
		return d.page(ctx, l, entries[0].Key)
	}
	body, err := d.drafts.Message(&d.place, entries)
	m := target.Message{Body: body}
	if len(entries) == 1 {
		m.Key = d.place.Bucket + "/" + entries[0].Key
	}
	return []target.Message{m}, len(entries), err
}

// page reads a page of an audit log and encodes it as messages.
func (d *delivery) page(ctx context.Context, l audit.Log, key string) (all []target.Message, n int, err error) {
	entries, err := l.Page(ctx, d.s.o.Rows, key)
	if err != nil {
		return nil, 0, err
	}

	lines := make([][]byte, len(entries))
	for i := range entries {
		if lines[i], err = l.Message(&entries[i], d.place.Owner); err != nil {
			return nil, 0, err
		}
	}

	batch := target.Batch(d.to)
	for some := range slices.Chunk(lines, batch) {
		all = append(all, target.Message{Body: bytes.Join(some, []byte("\n")), Lines: batch > 1})
	}
	return all, len(entries), nil
}
