package allowance

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// network connects meters, and answers each request with the number of bytes that it asks for.
type network struct {
	mu       sync.Mutex
	handlers []rpc.Handler
	lost     float64 // the fraction of usage reports that are dropped
	delay    time.Duration
}

func (n *network) Handle(_ string, h rpc.Handler) (func(), error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.handlers = append(n.handlers, h)
	return func() {}, nil
}

func (n *network) HandleAll(map[string]rpc.Handler) (map[string]func(), error) { panic("unused") }
func (n *network) HandleQueue(string, rpc.Handler) (func(), error)             { panic("unused") }

func (n *network) Publish(ctx context.Context, _ string, m rpc.Message) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if rand.Float64() < n.lost {
		return
	}
	for _, h := range n.handlers {
		go func() {
			time.Sleep(n.delay)
			_, _ = h(ctx, m)
		}()
	}
}

func (n *network) Gather(context.Context, rpc.Target, rpc.Message, func(rpc.Answer) bool) error {
	panic("unused")
}

func (n *network) Call(ctx context.Context, _ rpc.Target, m rpc.Message) (rpc.Message, error) {
	time.Sleep(200 * time.Millisecond)
	return rpc.Message{Payload: content[:len(m.Head)<<10]}, ctx.Err()
}

var content = make([]byte, 1<<20)

func bits(n int64) *int64 { return &n }

// TestRates checks that the total traffic stays within 5 % of the limit, regardless of the number
// and location of workers.
func TestRates(t *testing.T) {
	const limit = 2 << 20 // bytes per second
	attic := object.NewNodeID()
	cellar := object.NewNodeID()
	barn := object.NewNodeID()
	for name, c := range map[string]struct {
		workers int // in each of two zones, which fetch from the third
		kib     int // the size of each response
		lost    float64
		from    time.Duration // when the second zone starts
		lasts   time.Duration
	}{
		"one":             {1, 1024, 0, 2 * time.Hour, 10 * time.Minute},
		"two zones":       {1, 1024, 0, 0, time.Hour},
		"one joins later": {1, 1024, 0, 5 * time.Minute, 10 * time.Minute},
		"many":            {6, 1024, 0, 0, 10 * time.Minute},
		"small answers":   {6, 80, 0, 0, 5 * time.Minute},
		"reports lost":    {2, 1024, 0.5, 0, 10 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				at := &Map{
					Lines: map[string]Line{"attic": {Send: Rate{BitsPerSecond: bits(8 * limit)}}},
					Zones: map[object.NodeID]string{attic: "attic", cellar: "cellar", barn: "barn"},
				}
				between := &network{lost: c.lost, delay: 45 * time.Millisecond}
				var mu sync.Mutex
				passed := int64(0)
				ctx, cancel := context.WithTimeout(t.Context(), c.lasts)
				defer cancel()

				var working sync.WaitGroup
				for i, self := range []object.NodeID{cellar, barn} {
					m := New(Options{Self: self, Map: func() *Map { return at }, Caller: between, Server: between})
					defer m.Close()

					for range c.workers {
						working.Go(func() {
							if i > 0 {
								time.Sleep(c.from)
							}
							for ctx.Err() == nil {
								from, end, err := m.Next(ctx, []object.NodeID{attic}, int64(c.kib)<<10)
								if err != nil {
									return
								}
								a, err := m.Caller().Call(ctx, rpc.Target{Nodes: []object.NodeID{from}}, rpc.Message{Head: make([]byte, c.kib)})
								end()
								if err == nil {
									mu.Lock()
									passed += wireSize(int64(len(a.Payload)))
									mu.Unlock()
								}
							}
						})
					}
				}
				working.Wait()
				if share := float64(passed) / (limit * c.lasts.Seconds()); share < 0.95 || share > 1.05 {
					t.Errorf("%.1f %% of what is allowed", 100*share)
				}
				time.Sleep(time.Second) // the last reports arrive
			})
		})
	}
}

// TestUnthrottledTransfers checks that transfers within a zone, transfers without a limit and client requests
// never wait.
func TestUnthrottledTransfers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, far := object.NewNodeID(), object.NewNodeID(), object.NewNodeID()
		at := &Map{
			Lines: map[string]Line{"attic": {Receive: Rate{BitsPerSecond: bits(minRate)}}},
			Zones: map[object.NodeID]string{a: "attic", b: "attic", far: "cellar"},
		}
		between := &network{}
		m := New(Options{Self: a, Map: func() *Map { return at }, Caller: between, Server: between})
		defer m.Close()

		m.charge(at, far, a, 1<<20)
		took := func(ctx context.Context, nodes ...object.NodeID) time.Duration {
			began := time.Now()
			_, end, err := m.Next(ctx, nodes, 1<<20)
			if err != nil {
				t.Fatal(err)
			}
			end()
			return time.Since(began)
		}

		if d := took(t.Context(), b); d > 0 {
			t.Errorf("within the zone: %v", d)
		}
		if d := took(t.Context(), far, b); d > 0 {
			t.Errorf("the near node was not chosen: %v", d)
		}
		if d := took(ForClient(t.Context()), far); d > 0 {
			t.Errorf("for a client: %v", d)
		}
		if d := took(t.Context(), far); d < 2*time.Minute || d > 3*time.Minute { // 1 MiB at 8 kB/s
			t.Errorf("over the line: %v", d)
		}

		if d := m.Await(t.Context(), b); d != nil {
			t.Error(d)
		}
		time.Sleep(time.Second)
	})
}
