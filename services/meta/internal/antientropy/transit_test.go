package antientropy

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metafar"
	"hangar.example/hangar.git/shared/runtime/work"
)

const interval = 10 * time.Minute

// sizedNode is an in-memory node in which all rows have the same size.
type sizedNode struct {
	Local // only the methods below are called
	size  int64
	mu    sync.Mutex
	rows  holder // guarded by mu
}

func (n *sizedNode) write(k metaapi.RowKey, at time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.rows[k] = tag(at.UnixMicro())
}

func (n *sizedNode) Digests(_ context.Context, q metaapi.DigestsRequest) (metaapi.DigestsReply, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return *n.rows.digests(&q), nil
}

func (n *sizedNode) Inventory(_ context.Context, q metaapi.InventoryRequest) (metaapi.InventoryReply, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	reply := n.rows.inventory(&q, q.Limit)
	for i := range reply.Rows {
		reply.Rows[i].Size = n.size
	}
	return *reply, nil
}

func (*sizedNode) RepairMark() (record.RepairMark, error) { return record.RepairMark{}, nil }

// pair holds the node that runs the anti-entropy worker, and that node's only peer.
type pair struct {
	local, remote *sizedNode
	worker        *Worker
	repairs       chan time.Time
}

func newPair(t *testing.T, size int64, far bool) *pair {
	t.Helper()
	set, err := work.Open(work.Options{})
	if err != nil {
		t.Fatal(err)
	}

	status, err := set.Worker(work.WorkerOptions{Name: "anti-entropy", Tranquility: "0"})
	if err != nil {
		t.Fatal(err)
	}

	ring := &layout.Ring{Epoch: 1, Bits: bits, Nodes: []object.NodeID{{1}, {2}}}
	for range 1 << bits {
		ring.Assign = append(ring.Assign, []uint16{0, 1})
	}

	p := &pair{local: &sizedNode{size: size, rows: holder{}}, remote: &sizedNode{size: size, rows: holder{}}, repairs: make(chan time.Time, 100)}
	p.worker = &Worker{
		Self: ring.Nodes[0], Local: p.local, Remote: func(object.NodeID) Remote { return p.remote },
		Ring: func() *layout.Ring { return ring }, Changed: func() <-chan struct{} { return nil }, Busy: func() bool { return false },
		Far: func(object.NodeID) bool { return far }, Now: time.Now, Interval: interval, Work: status, Log: slog.Default(),
		Repair: func(context.Context, metaapi.RowKey, object.NodeID, object.NodeID) (metaclient.Repaired, error) {
			p.repairs <- time.Now()
			return metaclient.Repaired{Both: true, Carried: true}, nil
		},
	}
	return p
}

// run runs the worker for less than one anti-entropy interval.
func (p *pair) run(t *testing.T) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), interval/2)
	defer cancel()
	if err := p.worker.Run(ctx); err != nil {
		t.Error(err)
	}
}

// TestRepairWaitsForRowsInTransit checks that a large row on its way to another zone is not sent a
// second time. If the row never arrives, it is repaired once the expected transfer time has passed.
// All other rows are repaired at once.
func TestRepairWaitsForRowsInTransit(t *testing.T) {
	const large, round = 200_000, looks * 2 * lookPause
	for name, c := range map[string]struct {
		size          int64
		near, inbound bool
		age           time.Duration
		arrives       bool
		repairedAfter time.Duration
	}{
		"it arrives":               {size: large, arrives: true},
		"it arrives here":          {size: large, arrives: true, inbound: true},
		"it is lost":               {size: large, repairedAfter: metafar.TransitTime(large)},
		"it is lost on the way in": {size: large, inbound: true, repairedAfter: metafar.TransitTime(large)},
		"a small row":              {size: 100},
		"an old row":               {size: large, age: time.Hour},
		"a tag from the future":    {size: large, age: -time.Hour},
		"within a zone":            {size: large, near: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p, began := newPair(t, c.size, !c.near), time.Now()
				from, to := p.local, p.remote
				if c.inbound {
					from, to = to, from
				}

				from.write(key(1), began.Add(-c.age))
				if c.arrives {
					time.AfterFunc(5*time.Second, func() { to.write(key(1), began) })
				}

				p.run(t)
				switch repairs := len(p.repairs); {
				case c.arrives && repairs == 0:
				case c.arrives || repairs != 1:
					t.Errorf("%d repairs", repairs)
				default:
					if after := (<-p.repairs).Sub(began); after < c.repairedAfter || after > c.repairedAfter+round {
						t.Errorf("repaired after %v, want %v", after, c.repairedAfter)
					}
				}
			})
		})
	}
}

// TestLargeWritesCauseOneExtraRound checks that a steady stream of large writes causes only one extra
// anti-entropy round per interval.
func TestLargeWritesCauseOneExtraRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, 200_000, true)
		var writing sync.WaitGroup
		writing.Go(func() {
			for range interval / time.Second {
				p.local.write(key(1), time.Now())
				time.Sleep(time.Second)
			}
		})
		synctest.Wait()
		p.run(t)
		writing.Wait()
		if rounds := p.worker.Stats().Rounds.Load(); rounds != 2 {
			t.Errorf("%d rounds within one interval, want 2", rounds)
		}
	})
}
