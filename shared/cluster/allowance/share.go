package allowance

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Subject is the NATS subject on which processes broadcast their background bandwidth usage.
var Subject = rpc.ServiceSubject("lines", "used")

const (
	// reportEvery is the minimum interval between two bandwidth usage reports of a process.
	reportEvery = 500 * time.Millisecond
	// subscribeRetry is the delay before a failed subscription is retried.
	subscribeRetry = time.Minute
	// maxProcesses is the maximum number of other processes whose bandwidth usage is tracked.
	maxProcesses = 4096
)

// report is the bandwidth usage of a process, by zone and direction. Total is cumulative since the
// process started, so the next report compensates for a lost report. Last is the usage since the
// previous report, which a receiver charges if it has no earlier total from the sender.
type report struct {
	Node  object.NodeID    `json:"node"`
	Start uint64           `json:"start"` // a random number that changes with each start of the process
	Total map[string]int64 `json:"total"`
	Last  map[string]int64 `json:"last"`
}

type process struct {
	node  object.NodeID
	start uint64
}

// sharing holds this Meter's own usage and the totals that other processes have reported. Guarded
// by Meter.mu.
type sharing struct {
	start      uint64
	total      map[string]int64
	last       map[string]int64 // since the last report
	reportedAt time.Time
	peerTotals map[process]map[string]int64

	stop    func() // cancels the subscription; nil before subscribing
	retryAt time.Time
	closed  bool
}

func newSharing() sharing {
	return sharing{start: rand.Uint64(), total: make(map[string]int64), last: make(map[string]int64), peerTotals: make(map[process]map[string]int64)}
}

func (s *sharing) add(name string, bytes int64) {
	s.total[name] += bytes
	s.last[name] += bytes
}

// due returns the next report, or nil if none is due.
func (s *sharing) due(now time.Time) *report {
	if now.Sub(s.reportedAt) < reportEvery || s.closed {
		return nil
	}
	r := &report{Start: s.start, Total: make(map[string]int64), Last: s.last}
	for name := range s.last {
		r.Total[name] = s.total[name]
	}
	s.last, s.reportedAt = make(map[string]int64), now
	return r
}

func (m *Meter) publish(r *report) {
	r.Node = m.o.Self
	head, err := json.Marshal(r)
	if err != nil {
		m.o.Log.Error("cannot publish the bandwidth usage of background work", "error", err)
		return
	}
	m.o.Caller.Publish(context.Background(), Subject, rpc.Message{Head: head})
}

// handleReport deducts the bandwidth usage that another process reports from the local token
// buckets.
func (m *Meter) handleReport(_ context.Context, message rpc.Message) (none rpc.Message, _ error) {
	var r report
	if err := json.Unmarshal(message.Head, &r); err != nil {
		return none, err
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	from := process{r.Node, r.Start}
	if from == (process{m.o.Self, m.sharing.start}) {
		return none, nil
	}

	known := m.sharing.peerTotals[from]
	if known == nil {
		if len(m.sharing.peerTotals) >= maxProcesses {
			clear(m.sharing.peerTotals)
		}
		known = make(map[string]int64)
		m.sharing.peerTotals[from] = known
	}

	for name, total := range r.Total {
		before, heard := known[name]
		if !heard {
			before = total - r.Last[name]
		}
		known[name] = max(total, before)
		if a := m.accounts[name]; a != nil && total > before {
			a.balance -= float64(total - before)
		}
	}
	return none, nil
}

// subscribe subscribes to the usage reports of other processes, unless the Meter is already
// subscribed.
func (m *Meter) subscribe() {
	m.mu.Lock()
	defer m.mu.Unlock()

	now := m.o.Now()
	if m.sharing.stop != nil || m.sharing.closed || now.Before(m.sharing.retryAt) {
		return
	}

	m.sharing.retryAt = now.Add(subscribeRetry)
	m.mu.Unlock()

	stop, err := m.o.Server.Handle(Subject, m.handleReport)
	m.mu.Lock()
	if err != nil {
		m.o.Log.Warn("cannot subscribe to the bandwidth usage of other processes: zone limits count only this process", "error", err)
		return
	}
	if m.sharing.closed {
		stop()
		return
	}
	m.sharing.stop = stop
}

// Close stops sending and receiving usage reports.
func (m *Meter) Close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sharing.closed = true
	if m.sharing.stop != nil {
		m.sharing.stop()
	}
}
