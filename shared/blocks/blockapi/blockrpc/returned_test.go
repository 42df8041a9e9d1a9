package blockrpc_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// partition refuses the requests to some nodes, as NATS does when it has no route to them. If
// silent is set, it loses them without an error.
type partition struct {
	rpc.Caller
	silent  bool
	offline sync.Map
}

func (p *partition) wrap(c rpc.Caller) rpc.Caller {
	p.Caller = c
	return p
}

func (p *partition) Call(ctx context.Context, to rpc.Target, m rpc.Message) (rpc.Message, error) {
	_, offline := p.offline.Load(to.Nodes[0])
	switch {
	case offline && p.silent:
		<-ctx.Done()
		return rpc.Message{}, fault.Wrap(fault.Indeterminate, ctx.Err(), "no response")
	case offline:
		return rpc.Message{}, fault.New(fault.Unavailable, "no node listens")
	}
	return p.Caller.Call(ctx, to, m)
}

func TestWritesResumeWhenEitherOfflineZoneReturns(t *testing.T) {
	for returning := 1; returning <= 2; returning++ {
		rpctest.OnFakeClock(t, func(t *testing.T) {
			var network partition
			c := simulatedZones(t, 200*time.Millisecond, network.wrap)
			put := func() error {
				_, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(200_000))
				return err
			}

			for range 4 {
				network.offline.Store(c.ids[1], true)
				network.offline.Store(c.ids[2], true)
				if put() == nil {
					t.Fatal("a write succeeded with one zone")
				}

				network.offline.Delete(c.ids[returning])
				if err := put(); err != nil {
					t.Fatalf("after zone %d has returned: %v", returning, err)
				}
			}
		})
	}
}

func TestWritesResumeWhenEitherSilentZoneReturns(t *testing.T) {
	for returning := 1; returning <= 2; returning++ {
		rpctest.OnFakeClock(t, func(t *testing.T) {
			network := partition{silent: true}
			c := simulatedZones(t, 200*time.Millisecond, network.wrap)
			put := func() error {
				_, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(200_000))
				return err
			}

			for range 4 {
				network.offline.Store(c.ids[1], true)
				network.offline.Store(c.ids[2], true)
				if put() == nil {
					t.Fatal("a write succeeded with one zone")
				}

				network.offline.Delete(c.ids[returning])
				for i := range 3 {
					if err := put(); err != nil {
						t.Errorf("write %d after zone %d has returned: %v", i, returning, err)
					}
				}
			}
		})
	}
}

func TestWritesAvoidRemoteZoneThatFails(t *testing.T) {
	for _, kind := range []fault.Kind{fault.Internal, fault.Overloaded} {
		for failing := 1; failing <= 2; failing++ {
			rpctest.OnFakeClock(t, func(t *testing.T) {
				c := simulatedZones(t, 200*time.Millisecond, same)
				c.nodes[c.ids[failing]].Before(func(_ context.Context, op string) error {
					if op == "put" {
						return fault.New(kind, "cannot write")
					}
					return nil
				})

				failed := 0
				for range 10 {
					if _, err := c.Put(t.Context(), blocktest.Owner(), blocktest.Random(200_000)); err != nil {
						failed++
					}
				}
				if failed > 0 {
					t.Errorf("zone %d answers %v: %d of 10 writes failed, want none", failing, kind, failed)
				}
			})
		}
	}
}
