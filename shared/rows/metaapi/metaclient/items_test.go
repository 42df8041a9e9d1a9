package metaclient_test

import (
	"context"
	"math/rand/v2"
	"sync"
	"testing"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// settling is a client on a network that can be waited for.
type settling struct {
	*metaclient.Client
	net *metatest.Network
}

func (s settling) Settle() { s.net.Settle() }

func TestItems(t *testing.T) {
	for name, prepare := range map[string]func(*testing.T) *cluster{
		"one node":      func(t *testing.T) *cluster { return newCluster(t, 1, 1) },
		"three":         func(t *testing.T) *cluster { return newCluster(t, 3, 3) },
		"three of five": func(t *testing.T) *cluster { return newCluster(t, 3, 5) },
		"one cut off": func(t *testing.T) *cluster {
			c := newCluster(t, 3, 3)
			c.net.Cut(c.nodes[rand.IntN(3)], true)
			return c
		},
		"joint": func(t *testing.T) *cluster {
			c := newCluster(t, 3, 3)
			for range 3 {
				c.add(t)
			}
			ring := metatest.EvenRing(2, 3, c.nodes[:3]...)
			ring.Nodes = c.nodes
			ring.Next = metatest.EvenAssignment(3, 6)
			c.follow(t, ring)
			return c
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			metatest.RunItemsWith(t, runInBubble, func(t *testing.T) metaapi.ItemRows {
				c := prepare(t)
				return settling{c.client, c.net}
			})
			inBubble(t, func(t *testing.T) {
				c := prepare(t)
				metatest.SinceRepeatsNothing(t, settling{c.client, c.net})
			})
		})
	}
}

func TestItemsOverNATS(t *testing.T) {
	nats := rpctest.NATS(t)
	metatest.RunItems(t, func(t *testing.T) metaapi.ItemRows { return overRPC(t, nats, nil, 3, 4) })
}

func TestItemsInOneProcess(t *testing.T) {
	nats := rpctest.NATS(t)
	metatest.RunItems(t, func(t *testing.T) metaapi.ItemRows { return overRPC(t, nats, rpc.NewLane(), 3, 3) })
}

// lossyReplica drops the first write of each value of a row, like a node that receives it too late.
type lossyReplica struct {
	*metatest.Replica
	seen sync.Map // of rowValue
}

type rowValue struct {
	key  metaapi.RowKey
	head string
}

// drop returns the reply to a request that is dropped, and nil for any other.
func (r *lossyReplica) drop(q *metaapi.RowRequest) *metaapi.RowReply {
	if !q.Kind.Writes() {
		return nil
	}
	write := rowValue{key: q.Key}
	if q.Row.Value != nil {
		write.head = string(q.Row.Value.Head)
	}
	if _, repeated := r.seen.LoadOrStore(write, true); repeated {
		return nil
	}
	return &metaapi.RowReply{Err: fault.New(fault.Unavailable, "the write was dropped")}
}

func (r *lossyReplica) Handle(ctx context.Context, key metaapi.RowKey, q register.Request) (register.Reply, error) {
	reply := r.HandleMany(ctx, []metaapi.RowRequest{{Key: key, Request: q}})[0]
	return reply.Reply, reply.Err
}

func (r *lossyReplica) HandleMany(ctx context.Context, rows []metaapi.RowRequest) []metaapi.RowReply {
	return metaapi.Sift(rows, r.drop, func(rest []metaapi.RowRequest) []metaapi.RowReply { return r.Replica.HandleMany(ctx, rest) })
}

// A correct table passes the suite even if one of three replicas misses writes.
func TestItemsWithALossyReplica(t *testing.T) {
	nats := rpctest.NATS(t)
	metatest.RunItems(t, func(t *testing.T) metaapi.ItemRows {
		started := 0
		return overRPCWith(t, nats, nil, 3, 3, func(r *metatest.Replica) metaapi.Replica {
			if started++; started == 1 {
				return &lossyReplica{Replica: r}
			}
			return r
		})
	})
}
