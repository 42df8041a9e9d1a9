// Package watch delivers object changes from any gateway to connected clients, for `mc watch`.
// Delivery is best effort: nothing is stored, messages may be lost, and a client misses the changes
// made while it is disconnected. Package events implements reliable notifications.
package watch

import (
	"context"
	"encoding/json"
	"maps"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Bus is the part of an rpc.Conn that the hub needs.
type Bus interface {
	Publish(ctx context.Context, subject string, m rpc.Message)
	Handle(subject string, h rpc.Handler) (stop func(), err error)
}

const (
	// maxWatchers bounds the watchers of one gateway, because each occupies a request slot.
	maxWatchers = 64
	// backlog is the number of changes queued for a slow client. Further changes are dropped.
	backlog = 1024
	// A gateway announces the buckets that its clients watch every announceInterval. Other gateways
	// forward the changes in an announced bucket for interestTTL.
	announceInterval, interestTTL = 10 * time.Second, 35 * time.Second
)

// Package changes ends its NATS subjects with partition numbers from 0 to 255, and these subjects
// use the next higher numbers. The NATS permissions for package changes therefore cover this
// package too.
const (
	interestTopic layout.Partition = 256 + iota
	changesTopic
)

func subject(n layout.Partition) string { return rpc.PartitionSubject("gateway", "changed", n) }

// message is the payload that gateways exchange about watched buckets. A message on interestTopic
// lists the watched buckets, and a message on changesTopic carries the changes in one bucket.
type message struct {
	From    uint64            `json:"from"`
	Buckets []object.BucketID `json:"buckets"`
	Changes []change          `json:"changes,omitempty"`
}

// change is the JSON form of an outbox.Entry. The field Sub is binary, so it cannot be a JSON
// string.
type change struct {
	Key    string          `json:"key"`
	Sub    []byte          `json:"sub"`
	Change json.RawMessage `json:"change"`
}

// Hub distributes changes to watchers. It is safe for concurrent use.
type Hub struct {
	bus  Bus
	self uint64
	// watched counts local watchers and the buckets that are watched at other gateways. While the
	// count is zero, the method Watched needs no lock.
	watched atomic.Int64

	mu             sync.Mutex
	watchers       map[*Watcher]struct{}         // guarded by mu
	remoteInterest map[object.BucketID]time.Time // when the other gateways' interest in each bucket expires; guarded by mu
	ended          bool                          // guarded by mu
}

// NewHub returns a Hub. With a nil bus, it delivers only this process's changes.
func NewHub(bus Bus) *Hub {
	return &Hub{bus: bus, self: rand.Uint64(), watchers: map[*Watcher]struct{}{}, remoteInterest: map[object.BucketID]time.Time{}}
}

// Watcher is one client's subscription to a bucket.
type Watcher struct {
	// Changes delivers the bucket's changes. The channel is closed when the gateway stops.
	Changes chan outbox.Entry
	hub     *Hub
	bucket  object.BucketID
}

// Watch subscribes to the changes in a bucket that begin after Watch returns. Another gateway's
// changes are included once that gateway has learned that the bucket is watched. The caller must
// close the Watcher. Errors: Unavailable.
func (h *Hub) Watch(ctx context.Context, b object.BucketID) (*Watcher, error) {
	h.mu.Lock()
	if h.ended || len(h.watchers) >= maxWatchers {
		h.mu.Unlock()
		return nil, fault.New(fault.Unavailable, "the limit of %d watching clients is reached, or the gateway is stopping", maxWatchers)
	}
	w := &Watcher{Changes: make(chan outbox.Entry, backlog), hub: h, bucket: b}
	h.watchers[w] = struct{}{}
	h.updateCount()
	h.mu.Unlock()
	h.announce(ctx)
	return w, nil
}

// Close ends the watch. It may be called more than once.
func (w *Watcher) Close() {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	w.hub.remove(w)
}

// remove unregisters a watcher. The caller must hold mu.
func (h *Hub) remove(w *Watcher) {
	if _, there := h.watchers[w]; there {
		delete(h.watchers, w)
		close(w.Changes)
		h.updateCount()
	}
}

// updateCount recomputes the counter h.watched. The caller must hold mu.
func (h *Hub) updateCount() { h.watched.Store(int64(len(h.watchers) + len(h.remoteInterest))) }

// Watched reports whether a client of any gateway is watching a bucket.
func (h *Hub) Watched(b object.BucketID) bool {
	if h.watched.Load() == 0 {
		return false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for w := range h.watchers {
		if w.bucket == b {
			return true
		}
	}
	return time.Now().Before(h.remoteInterest[b])
}

// Publish sends changes in a bucket to its watchers, at this gateway and at others.
func (h *Hub) Publish(ctx context.Context, b object.BucketID, changes []outbox.Entry) {
	h.mu.Lock()
	h.deliver(b, changes)
	elsewhere := time.Now().Before(h.remoteInterest[b])
	h.mu.Unlock()
	if !elsewhere || len(changes) == 0 {
		return
	}
	m := message{Buckets: []object.BucketID{b}}
	for _, c := range changes {
		m.Changes = append(m.Changes, change{c.Key, []byte(c.Sub), c.Change})
	}
	h.send(ctx, changesTopic, m)
}

// deliver queues changes for the local watchers of a bucket. The caller must hold mu.
func (h *Hub) deliver(b object.BucketID, changes []outbox.Entry) {
	for w := range h.watchers {
		for i := range changes {
			if w.bucket != b {
				break
			}
			select {
			case w.Changes <- changes[i]:
			default:
			}
		}
	}
}

func (h *Hub) send(ctx context.Context, n layout.Partition, m message) {
	m.From = h.self
	if text, err := json.Marshal(m); err == nil { // cannot fail for this type
		h.bus.Publish(context.WithoutCancel(ctx), subject(n), rpc.Message{Head: text})
	}
}

// announce tells the other gateways which buckets are watched here.
func (h *Hub) announce(ctx context.Context) {
	var m message
	h.mu.Lock()
	for w := range h.watchers {
		m.Buckets = append(m.Buckets, w.bucket)
	}
	h.mu.Unlock()
	if h.bus != nil && len(m.Buckets) > 0 {
		h.send(ctx, interestTopic, m)
	}
}

// handleMessage processes an announcement or changes from another gateway.
func (h *Hub) handleMessage(_ context.Context, in rpc.Message) (rpc.Message, error) {
	var m message
	if err := json.Unmarshal(in.Head, &m); err != nil {
		return rpc.Message{}, fault.Wrap(fault.Invalid, err, "decode a watch message")
	}
	if m.From == h.self {
		return rpc.Message{}, nil
	}

	changes := make([]outbox.Entry, len(m.Changes))
	for i, c := range m.Changes {
		changes[i] = outbox.Entry{Key: c.Key, Sub: string(c.Sub), Change: c.Change}
	}

	h.mu.Lock()
	defer h.mu.Unlock()

	for _, b := range m.Buckets {
		if len(changes) == 0 {
			h.remoteInterest[b] = time.Now().Add(interestTTL)
		} else {
			h.deliver(b, changes)
		}
	}
	h.updateCount()
	return rpc.Message{}, nil
}

// Run subscribes to the other gateways' messages and repeats this gateway's announcement, until ctx
// ends.
func (h *Hub) Run(ctx context.Context) error {
	tick := time.NewTicker(announceInterval)
	defer tick.Stop()

	for heard := interestTopic; ctx.Err() == nil; {
		for ; h.bus != nil && heard <= changesTopic; heard++ {
			stop, err := h.bus.Handle(subject(heard), h.handleMessage)
			if err != nil {
				break // retry at the next tick
			}
			defer stop()
		}

		h.announce(ctx)
		select {
		case <-ctx.Done():
		case <-tick.C:
			h.expireInterest()
		}
	}
	return nil
}

// End closes all watchers and rejects new ones.
func (h *Hub) End() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ended = true
	for w := range h.watchers {
		h.remove(w)
	}
}

// expireInterest forgets the watched buckets that other gateways have not announced again in time.
func (h *Hub) expireInterest() {
	h.mu.Lock()
	defer h.mu.Unlock()
	maps.DeleteFunc(h.remoteInterest, func(_ object.BucketID, until time.Time) bool { return time.Now().After(until) })
	h.updateCount()
}
