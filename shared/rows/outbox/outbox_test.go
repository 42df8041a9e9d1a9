package outbox_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/outbox"
)

var bucket = object.BucketID{7}

// TestReadersMissNoChange checks that readers receive every acknowledged write, and never before an
// earlier acknowledged write of the same object. During the test, writers race, messages are lost,
// and nodes are partitioned, wiped and replaced. Writers use both the shared outbox and the private
// outboxes, as gateways do during an upgrade, and readers accept a random part of the changes that
// they are offered.
func TestReadersMissNoChange(t *testing.T) {
	seeds := uint64(16)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(time.Hour) // lets requests in the background time out
				newWorld(t, seed).run()
			})
		})
	}
}

const (
	reader  = "reader"
	writers = 4
	objects = 4 // per writer
	writes  = 40
)

var readers = []string{reader, "another"}

// world is a simulated cluster with writers, readers and injected faults.
type world struct {
	t        *testing.T
	rng      *rand.Rand // used only by the goroutine that injects faults
	net      *metatest.Network
	rings    *metatest.Rings
	nodes    []object.NodeID
	replicas map[object.NodeID]*metatest.Replica
	servers  []*metarpc.Server
	client   *metaclient.Client
	members  []object.NodeID
	epoch    uint64
	// beforeNotes runs before a replica handles a write that has outbox records.
	beforeNotes func(metaapi.RowKey, register.Request)
	// full has the replicas that refuse separate writes of outbox rows. It is set before any request.
	full map[*metatest.Replica]bool

	mu sync.Mutex
	// acked holds the sequence numbers of acknowledged writes by object. received holds the delivered
	// sequence numbers by reader and object, in order of delivery. Both maps are guarded by mu.
	acked, received map[string][]int
	// missed describes the changes that were delivered out of order. Guarded by mu.
	missed []string
}

func newWorld(t *testing.T, seed uint64) *world {
	w := &world{
		t: t, rng: rand.New(rand.NewPCG(seed, 3)), net: metatest.NewNetwork(), rings: metatest.NewRings(nil), //nolint:gosec // the same each time
		replicas: map[object.NodeID]*metatest.Replica{}, epoch: 1, acked: map[string][]int{}, received: map[string][]int{},
		beforeNotes: delayMostWrites,
	}
	for range 6 {
		n := object.NewNodeID()
		w.nodes, w.replicas[n] = append(w.nodes, n), metatest.NewReplica()
		srv, err := metarpc.Serve(w.net.Server(n), n, slowReplica{w.replicas[n], w}, nil)
		if err != nil {
			t.Fatal(err)
		}
		w.servers = append(w.servers, srv)
	}

	w.members = w.nodes[:3]
	w.adopt(metatest.EvenRing(1, 3, w.members...))
	timing := register.DefaultTiming()
	timing.Round = 100 * time.Millisecond
	w.client = metaclient.New(w.net, w.rings, register.NewClock(register.NewNode(), time.Now), metaclient.Options{Timing: timing, Outboxes: outboxes})
	return w
}

func outboxes(object.BucketID, string) []metaapi.Table {
	return []metaapi.Table{metaapi.CommonOutbox, metaapi.OutboxOf(readers[0]), metaapi.OutboxOf(readers[1])}
}

// delayMostWrites lets readers and layout changes find outbox records on a minority of the replicas.
func delayMostWrites(metaapi.RowKey, register.Request) {
	if rand.IntN(4) > 0 {
		time.Sleep(rand.N(20 * time.Millisecond))
	}
}

// slowReplica delays its scans and writes, so that replicas handle them at different times.
type slowReplica struct {
	*metatest.Replica
	w *world
}

func (l slowReplica) Handle(ctx context.Context, key metaapi.RowKey, q register.Request) (register.Reply, error) {
	if l.w.full[l.Replica] && key.Table.IsOutbox() && q.Kind.Writes() {
		return register.Reply{}, fault.New(fault.StorageFull, "the disk is full")
	}
	if len(q.Notes) > 0 {
		l.w.beforeNotes(key, q)
	}
	return l.Replica.Handle(ctx, key, q)
}

func (l slowReplica) Scan(ctx context.Context, q metaapi.ScanRequest) (metaapi.ScanReply, error) {
	time.Sleep(rand.N(10 * time.Millisecond))
	return l.Replica.Scan(ctx, q)
}

// adopt installs a ring on all nodes, so that they refuse requests that use the previous ring. This
// includes former members, because a node adopts a ring before it drops rows.
func (w *world) adopt(ring *layout.Ring) {
	for _, s := range w.servers {
		if err := s.Follow(ring); err != nil {
			w.t.Error(err)
		}
	}
	w.rings.Set(ring)
	for _, n := range w.nodes {
		q := register.Request{Kind: register.Read, Epoch: ring.Epoch}
		if _, err := w.replicas[n].Handle(context.Background(), objectRow("any"), q); err != nil {
			w.t.Error(err)
		}
	}
}

func objectRow(key string) metaapi.RowKey {
	return metaapi.RowKey{Table: metaapi.Objects, Bucket: bucket, Key: key}
}

func (w *world) run() {
	var writing, others sync.WaitGroup
	for i := range writers {
		writing.Go(func() { w.write(i) })
	}

	ended, end := context.WithCancel(context.Background())
	for _, r := range readers {
		others.Go(func() {
			for ended.Err() == nil {
				w.drain(r)
			}
		})
	}

	others.Go(func() {
		for ended.Err() == nil {
			w.sort()
		}
	})

	others.Go(func() {
		for ended.Err() == nil {
			w.injectFault()
		}
	})
	writing.Wait()
	end()
	others.Wait()
	w.heal()
	w.deliverAll()

	for _, complaint := range w.missed {
		w.t.Error(complaint)
	}
	for key, numbers := range w.acked {
		for _, n := range numbers {
			for _, r := range readers {
				if !slices.Contains(w.received[r+" "+key], n) {
					w.t.Errorf("write %d of %s was acknowledged, and never told to %s", n, key, r)
				}
			}
		}
	}
}

// deliverAll empties the outboxes.
func (w *world) deliverAll() {
	for again := true; again; {
		again = w.sort() || w.drain(readers[0]) || w.drain(readers[1])
	}
}

// write updates the writer's own objects sequentially, and occasionally an object that all writers
// share.
func (w *world) write(writer int) {
	rng := rand.New(rand.NewPCG(uint64(writer), 9)) //nolint:gosec // the same each time
	for n := 1; n <= writes; n++ {
		key := fmt.Sprintf("%d/%d", writer, rng.IntN(objects))
		number := n*writers + writer
		if rng.IntN(4) == 0 {
			key = "shared"
		}

		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		notes := w.notes(number, rng.IntN(4) > 0)
		scope := metaapi.Scope{Admission: metaapi.Internal, Notes: func(*metaapi.Value) []register.Note { return notes }}
		var value *metaapi.Value // one write in five is a deletion
		if rng.IntN(5) > 0 {
			value = &metaapi.Value{Head: fmt.Append(nil, number), Count: 1}
		}

		var err error
		if rng.IntN(2) == 0 {
			_, err = scope.Bind(w.client).Put(ctx, objectRow(key), value)
		} else {
			_, err = scope.Bind(w.client).Update(ctx, objectRow(key), func(metaapi.Row) (*metaapi.Value, error) { return value, nil })
		}

		cancel()
		if err == nil {
			w.mu.Lock()
			w.acked[key] = append(w.acked[key], number)
			w.mu.Unlock()
		}
	}
}

func (w *world) notes(number int, common bool) (all []register.Note) {
	if common {
		return []register.Note{outbox.LeaveCommon([]outbox.Reader{{Name: readers[0]}, {Name: readers[1]}}, 0, fmt.Append(nil, number))}
	}
	for _, r := range readers {
		note, err := outbox.Leave(r, 0, number)
		if err != nil {
			w.t.Error(err)
		}
		all = append(all, note)
	}
	return all
}

func (w *world) queue(reader string) *outbox.Queue {
	return &outbox.Queue{Rows: w.client, Bucket: bucket, Reader: reader, Common: true}
}

// sort distributes a page of the shared outbox, and reports whether more changes may be pending.
func (w *world) sort() (again bool) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()

	n, _, err := outbox.Common{Rows: w.client, Bucket: bucket}.Sort(ctx, "", func(ctx context.Context, reader string, left []outbox.Entry) []outbox.Entry {
		free, _ := w.queue(reader).Free(ctx, left) // empty after an error
		for _, taken := range free[:min(len(free), rand.IntN(2*len(free)+1))] {
			w.receive(reader, &taken)
			left = slices.DeleteFunc(slices.Clone(left), func(e outbox.Entry) bool { return e.Key == taken.Key && e.Sub == taken.Sub })
		}
		return left
	})
	if fault.Is(err, fault.Corrupt) {
		w.t.Fatal(err)
	}
	return n > 0 || err != nil
}

// drain consumes the reader's pending changes, and reports whether more may be pending.
func (w *world) drain(reader string) (again bool) {
	q := w.queue(reader)
	for from, more := "", true; more; more = from != "" {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()

		batch, err := q.Next(ctx, from)
		if err != nil {
			if !fault.Is(err, fault.Unavailable) && !errors.Is(err, context.DeadlineExceeded) {
				w.t.Error(err)
			}
			return true
		}

		for _, e := range batch.Entries {
			w.receive(reader, &e)
		}
		if len(batch.Entries) > 0 {
			again = true
			_ = q.Take(ctx, batch.Entries) // after an error, the changes are delivered again
		}
		from = batch.Next
	}
	return again
}

func (w *world) receive(reader string, e *outbox.Entry) {
	var n int
	if err := json.Unmarshal(e.Change, &n); err != nil {
		w.t.Error(err)
	}

	w.mu.Lock()
	defer w.mu.Unlock()

	received := w.received[reader+" "+e.Key]
	w.received[reader+" "+e.Key] = append(received, n)
	if e.Key == "shared" || slices.Contains(received, n) {
		return
	}

	for _, before := range w.acked[e.Key] {
		if before < n && !slices.Contains(received, before) {
			w.missed = append(w.missed, fmt.Sprintf("write %d of %s was told before %d, which had been acknowledged", n, e.Key, before))
		}
	}
}

// injectFault injects a random, temporary fault.
func (w *world) injectFault() {
	defer time.Sleep(time.Duration(w.rng.IntN(20)) * time.Millisecond)
	switch w.rng.IntN(8) {
	case 0, 1, 2:
		w.net.Lose(0.1)
	case 3, 4:
		w.heal()
		w.net.Cut(w.members[w.rng.IntN(3)], true)
	case 5:
		w.move()
	default:
		w.heal()
	}
}

func (w *world) heal() {
	w.net.Lose(0)
	for _, n := range w.nodes {
		w.net.Cut(n, false)
	}
}

// move reassigns the partitions to other nodes, as a layout change does.
func (w *world) move() {
	w.heal()
	next := make([]object.NodeID, 3)
	for i, n := range w.rng.Perm(len(w.nodes))[:3] {
		next[i] = w.nodes[n]
	}

	joint := &layout.Ring{Epoch: w.epoch + 1, Bits: layout.DefaultBits, Nodes: slices.Clone(w.members), Assign: metatest.EvenAssignment(3, 3)}
	var at []uint16
	for _, n := range next {
		i := slices.Index(joint.Nodes, n)
		if i < 0 {
			i, joint.Nodes = len(joint.Nodes), append(joint.Nodes, n)
		}
		at = append(at, uint16(i))
	}

	joint.Next = slices.Repeat([][]uint16{at}, len(joint.Assign))
	w.adopt(joint)
	time.Sleep(time.Duration(w.rng.IntN(30)) * time.Millisecond) // lets writes begin in the joint layout
	rows := map[metaapi.RowKey]bool{}
	for _, n := range w.members {
		for _, k := range w.replicas[n].Keys() {
			rows[k] = true
		}
	}

	for k := range rows {
		time.Sleep(rand.N(time.Millisecond)) // lets writes arrive between the copies
		for w.client.Recommit(context.Background(), k) != nil {
			continue
		}
	}

	w.epoch += 2
	w.adopt(metatest.EvenRing(w.epoch, 3, next...))
	for _, n := range w.members {
		if !slices.Contains(next, n) {
			w.replicas[n].Empty()
		}
	}
	w.members = next
}
