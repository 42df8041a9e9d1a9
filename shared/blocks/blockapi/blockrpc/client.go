// Package blockrpc carries the block contract over rpc: Endpoint offers a Node
// to others, and Client is the replicated Store that callers see, built from
// the Nodes that the layout names.
package blockrpc

import (
	"context"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Options of a Client. The zero value is good.
type Options struct {
	// Buffers to take memory from; its own by default. In a process that also
	// runs the block service both share one.
	Buffers *blockcodec.Buffers
	// WriteTimeout bounds a Reference, and how long a Put goes on although the replicas that
	// it needs take nothing; 20 s by default. As long as they do, it may take its time.
	WriteTimeout time.Duration
	// AttemptTimeout is how long one try over NATS waits before the replica is
	// asked again; 5 s by default. A lost read starts no new attempt after twice this time.
	AttemptTimeout time.Duration
	// ReadTimeout is how long one replica may send nothing of a block past NATS, where it is
	// not lost, only slow; four times AttemptTimeout by default.
	ReadTimeout time.Duration
	// StragglerBytes bounds the blocks on their way to one replica, and those held
	// for replicas that have not acknowledged after a quorum has; 32 MiB by default.
	// What is beyond is left to the repair.
	StragglerBytes int64
	// EncodeConcurrency is how many blocks are compressed or decompressed at
	// once; GOMAXPROCS by default.
	EncodeConcurrency int
	// WriteOne is asked at each write whether it may end when one replica of
	// each set has it: a loss of that replica then loses the write. Nil says no.
	WriteOne func() bool
	// Far reports whether a node stands in another zone than this process: where the line
	// there is slow, a block crosses it once. Nil says that none does.
	Far func(object.NodeID) bool
	// Away says why a node cannot be asked at present, so that no read waits for it; nil if it
	// can. Nil says that all can.
	Away func(object.NodeID) error
	// Turns, unless nil, are for background work: Fetch and the questions to a Peer wait.
	Turns Turns
}

func (o *Options) fill() {
	if o.Buffers == nil {
		o.Buffers = &blockcodec.Buffers{}
	}
	if o.WriteTimeout <= 0 {
		o.WriteTimeout = 20 * time.Second
	}
	if o.AttemptTimeout <= 0 {
		o.AttemptTimeout = 5 * time.Second
	}
	if o.ReadTimeout <= 0 {
		o.ReadTimeout = 4 * o.AttemptTimeout
	}
	if o.StragglerBytes <= 0 {
		o.StragglerBytes = 32 << 20
	}
	if o.EncodeConcurrency <= 0 {
		o.EncodeConcurrency = runtime.GOMAXPROCS(0)
	}
	if o.WriteOne == nil {
		o.WriteOne = func() bool { return false }
	}
	if o.Far == nil {
		o.Far = func(object.NodeID) bool { return false }
	}
}

// Client is the replicated block store. Safe for concurrent use.
type Client struct {
	caller     rpc.Caller
	ring       func() *layout.Ring
	opts       Options
	codec      *blockcodec.Codec
	health     *health
	stragglers *semaphore.Weighted
	line       chan struct{} // held by the first of those who wait for room
	// sends counts writes still in the background, and who tells nodes of them.
	sends sync.WaitGroup
	// open ends when the client closes; shut ends it.
	open context.Context
	shut context.CancelFunc
}

var _ blockapi.Store = (*Client)(nil)

// NewClient returns a Store on the nodes of ring, which is asked on every call
// and may return nil while there is no layout. Close it in the end.
func NewClient(caller rpc.Caller, ring func() *layout.Ring, opts Options) (*Client, error) {
	opts.fill()
	codec, err := blockcodec.New(opts.Buffers, opts.EncodeConcurrency)
	if err != nil {
		return nil, err
	}
	open, shut := context.WithCancel(context.Background())
	return &Client{
		open:       open,
		shut:       shut,
		caller:     caller,
		ring:       ring,
		opts:       opts,
		codec:      codec,
		health:     newHealth(opts.Far),
		stragglers: semaphore.NewWeighted(opts.StragglerBytes),
		line:       make(chan struct{}, 1),
	}, nil
}

// Close waits for writes that go on in the background, for WriteTimeout at most. No other method may be called from then on.
func (c *Client) Close() {
	c.shut()
	c.sends.Wait()
}

// place is where a block lives by one ring.
type place struct {
	epoch     uint64
	partition layout.Partition // its name
	sets      []layout.ReplicaSet
	standby   []object.NodeID // witnesses among the members
}

// current is the ring in force, or the error that there is none.
func (c *Client) current() (*layout.Ring, error) {
	ring := c.ring()
	if ring == nil || len(ring.Assign) == 0 {
		return nil, fault.New(fault.Unavailable, "the cluster has no layout for blocks")
	}
	return ring, nil
}

// place finds the replica sets of a block in the ring in force.
func (c *Client) place(h object.Hash) (place, error) {
	ring, err := c.current()
	if err != nil {
		return place{}, err
	}
	return placeIn(ring, h)
}

func placeIn(ring *layout.Ring, h object.Hash) (place, error) {
	p := layout.OfHash(h, ring.Bits)
	sets := ring.Sets(p)
	for _, s := range sets {
		if len(s) == 0 {
			return place{}, fault.New(fault.Unavailable, "partition %d of blocks has no nodes", p)
		}
	}
	return place{ring.Epoch, ring.Name(p), sets, ring.Standby(p)}, nil
}

// moved reports whether a newer ring than that of epoch is in force.
func (c *Client) moved(epoch uint64) bool {
	ring := c.ring()
	return ring != nil && ring.Epoch > epoch
}

// target addresses nodes of the partition with name p: one directly, several by one
// publication on what they all listen to.
func target(op string, p layout.Partition, nodes []object.NodeID) rpc.Target {
	if len(nodes) == 1 {
		return rpc.Target{Subject: rpc.NodeSubject(service, op, nodes[0]), Nodes: nodes}
	}
	return rpc.Target{Subject: rpc.PartitionSubject(service, op, p), Nodes: nodes}
}

// bulk addresses a node with a request or answer that holds a block.
func (c *Client) bulk(op string, node object.NodeID) rpc.Target {
	return rpc.Target{Subject: rpc.NodeSubject(service, op, node), Nodes: []object.NodeID{node}, Bulk: c.opts.AttemptTimeout}
}

// Recycle implements blockapi.Store.
func (c *Client) Recycle(plain []byte) { c.opts.Buffers.Put(plain) }
