// Package scrub goes through everything that a node holds: now and then it reads
// every block and holds it against its hash, and verifies and recounts the index;
// on an operator's order it also compares all blocks with the replicas, verifies
// all references against the metadata, or empties the queue of the
// resynchronisation.
// Each is a work.Task: it goes on after a restart and rests for the sake of
// requests.
//
// What a scrub finds corrupt is queued, and replaced by a copy of another
// replica (package resync). Without one it stays as it is, and stays listed:
// nothing is ever deleted here.
package scrub

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/services/blocks/internal/store/bookkeeping"
	"hangar.example/hangar.git/services/blocks/internal/store/gc"
	"hangar.example/hangar.git/services/blocks/internal/store/rebuild"
	"hangar.example/hangar.git/services/blocks/internal/store/requests"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// piece is about how long a step takes: rests between are what lets
	// requests through.
	piece = 50 * time.Millisecond
	// page is how many blocks are listed at once.
	page = 64
	// crowded is how many wanted blocks keep a comparison from adding more.
	crowded = 10_000
	// cursorFormat stands first in each cursor.
	cursorFormat = 1
)

// Tasks are those of one node. Safe for concurrent use.
type Tasks struct {
	// Publish, unless nil, updates the node's health before a run counts as done. Set it before Start.
	Publish func(context.Context)

	store   *store.Store
	pass    *requests.ScrubPass // only scrub uses it
	compare func()
	others  func(blockapi.Leaf) bool
	log     *slog.Logger
	tasks   map[nodeapi.RepairKind]*work.Task
	sweep   *gc.SweepPass // only verifyAll uses it
}

// New adds the tasks to a set. compare has what other nodes have looked for once
// everything here was queued or recounted; others says whether they hold a leaf
// too. Errors: those of set.
func New(set *work.Set, st *store.Store, compare func(), others func(blockapi.Leaf) bool, log *slog.Logger) (*Tasks, error) {
	t := &Tasks{store: st, compare: compare, others: others, log: log, tasks: make(map[nodeapi.RepairKind]*work.Task)}
	options := map[nodeapi.RepairKind]work.TaskOptions{
		nodeapi.RepairScrub: {
			WorkerOptions: work.WorkerOptions{Name: "scrub", Tranquility: "4", Notes: t.scrubNotes},
			Step:          t.scrub, Interval: work.Monthly,
		},
		nodeapi.RepairBlocks:    {WorkerOptions: work.WorkerOptions{Name: "repair-blocks", Tranquility: "1"}, Step: t.queueAll},
		nodeapi.RepairBlockRefs: {WorkerOptions: work.WorkerOptions{Name: "repair-references", Tranquility: "1"}, Step: t.verifyAll},
		nodeapi.RepairBlockCounts: {
			WorkerOptions: work.WorkerOptions{Name: "repair-counts", Tranquility: "1", Notes: t.countNotes},
			Step:          t.recount, Interval: work.Monthly,
		},
		nodeapi.RepairClearResyncQueue: {
			WorkerOptions: work.WorkerOptions{Name: "clear-resync-queue"}, Step: t.unwant,
		},
		nodeapi.RepairRebalance: {WorkerOptions: work.WorkerOptions{Name: "rebalance", Tranquility: "1", Notes: t.rebalanceNotes}, Step: t.rebalance},
	}
	for _, kind := range []nodeapi.RepairKind{ // in the order that operators see them
		nodeapi.RepairScrub, nodeapi.RepairBlocks, nodeapi.RepairBlockRefs, nodeapi.RepairBlockCounts, nodeapi.RepairClearResyncQueue,
		nodeapi.RepairRebalance,
	} {
		o := options[kind]
		o.Step = t.publishing(o.Step)
		var err error
		if t.tasks[kind], err = set.Task(o); err != nil {
			return nil, err
		}
	}
	found := func() string { return fmt.Sprint(t.scrubbed().corrupt) }
	return t, errors.Join(
		set.Variable(work.Variable{Name: "scrub-corruptions-detected", Get: found}),
		set.Variable(work.Variable{Name: "scrub-corruptions_detected", Get: found}), // as Garage spells it
	)
}

type stepFunc = func(ctx context.Context, cursor []byte) (work.Step, error)

// publishing makes Publish a part of the last step of a run.
func (t *Tasks) publishing(step stepFunc) stepFunc {
	return func(ctx context.Context, cursor []byte) (work.Step, error) {
		next, err := step(ctx, cursor)
		if err == nil && next.Done && t.Publish != nil {
			t.Publish(ctx)
		}
		return next, err
	}
}

// Start runs the tasks as parts of g.
func (t *Tasks) Start(g *lifecycle.Group) {
	for _, task := range t.tasks {
		task.Go(g)
	}
}

// Repair carries an order out, as nodeapi.Operator says.
func (t *Tasks) Repair(r nodeapi.Repair) error {
	task := t.tasks[r.Kind]
	switch {
	case task == nil:
		return fault.New(fault.NotImplemented, "the block service has no repair %q", r.Kind)
	case r.Kind != nodeapi.RepairScrub:
		return task.Start()
	}
	switch r.Scrub {
	case "start", "":
		return task.Start()
	case "pause":
		return task.Pause()
	case "resume":
		return task.Resume()
	case "cancel":
		return task.Cancel()
	}
	return fault.New(fault.Invalid, "a scrub cannot %q: start, pause, resume or cancel", r.Scrub)
}

// tally is the cursor of all tasks: how far a run has come in the order of
// hashes (or of owners), and what it has met so far.
type tally struct {
	at                   []byte
	seen, bytes, corrupt int64
}

const tallyBytes = 1 + 3*8

func (c tally) encode() []byte {
	b := append(make([]byte, 0, tallyBytes+len(c.at)), cursorFormat)
	for _, n := range []int64{c.seen, c.bytes, c.corrupt} {
		b = binary.BigEndian.AppendUint64(b, uint64(n))
	}
	return append(b, c.at...)
}

// decodeTally takes what it cannot read for a beginning.
func decodeTally(b []byte) (c tally) {
	if len(b) < tallyBytes || b[0] != cursorFormat {
		return c
	}
	for i, n := range []*int64{&c.seen, &c.bytes, &c.corrupt} {
		*n = int64(binary.BigEndian.Uint64(b[1+8*i:]))
	}
	c.at = b[tallyBytes:]
	return c
}

func (c tally) hash() (h object.Hash) { copy(h[:], c.at); return h }

// step is c as a step of a run.
func (c tally) step(done bool) work.Step {
	s := work.Step{Cursor: c.encode(), Progress: gc.Share(c.at), Done: done}
	if done {
		s.Progress = "100 %"
	}
	return s
}

func (t *Tasks) scrubbed() tally { return decodeTally(t.tasks[nodeapi.RepairScrub].Cursor()) }

func (t *Tasks) scrubNotes() []string {
	c := t.scrubbed()
	return []string{fmt.Sprintf("latest run: %d blocks, %d MiB, %d corrupt", c.seen, c.bytes>>20, c.corrupt)}
}

// scrub verifies the next blocks in disk order. Its position follows a zero hash, so that a
// stored cursor of release 1.0, which is a hash, means the beginning.
func (t *Tasks) scrub(ctx context.Context, cursor []byte) (work.Step, error) {
	c, prefix := decodeTally(cursor), make([]byte, len(object.Hash{}))
	if len(c.at) <= len(prefix) {
		c = tally{at: prefix}
	}
	at := bookkeeping.DecodeCursor(c.at[len(prefix):])
	if at == (bookkeeping.Cursor{}) || t.pass == nil {
		t.pass = t.store.NewScrubPass()
	}
	more, err := t.pass.Step(ctx, &at, piece, func(n int64, err error) error {
		switch {
		case fault.Is(err, fault.Corrupt):
			c.corrupt++ // it is logged and queued by now
		case fault.Is(err, fault.NotFound): // collected meanwhile
		case err != nil:
			return err
		}
		c.seen, c.bytes = c.seen+1, c.bytes+n
		return nil
	})
	if err != nil {
		return work.Step{}, err
	}
	c.at = at.Encode(prefix)
	step := c.step(!more)
	if more {
		step.Progress = fmt.Sprintf("%.1f %%", 100*min(float64(at.Passed+at.Offset)/float64(at.Total+1), 1))
	}
	return step, nil
}

// queueAll queues some blocks, to be compared with all replicas one by one. What
// this node does not even know of, the comparison of digests finds.
func (t *Tasks) queueAll(ctx context.Context, cursor []byte) (work.Step, error) {
	c := decodeTally(cursor)
	if t.store.Resync.Wanted() > crowded {
		return c.step(false), patience.Sleep(ctx, time.Second) // they are worked off meanwhile
	}
	hashes, err := t.store.Inventory.Blocks(c.hash(), page)
	if err != nil {
		return work.Step{}, err
	}
	want := make([]index.Wanted, len(hashes))
	for i, h := range hashes {
		want[i], c.at = index.Wanted{Hash: h}, h[:]
	}
	if err := t.store.Resync.Want(ctx, want); err != nil {
		return work.Step{}, err
	}
	c.seen += int64(len(hashes))
	done := len(hashes) < page
	if done {
		t.compare()
	}
	return c.step(done), nil
}

// verifyAll does a step of a sweep that an operator has started.
func (t *Tasks) verifyAll(ctx context.Context, cursor []byte) (work.Step, error) {
	c := decodeTally(cursor)
	if cursor == nil || t.sweep == nil {
		var after index.OwnerID
		copy(after[:], c.at)
		t.sweep = t.store.Sweeper.NewPass(after)
	}

	done, err := t.sweep.Step(ctx)
	if err != nil {
		return work.Step{}, err
	}

	c.at = t.sweep.After[:]
	c.seen++ // the cursor shows progress during the first two scans too
	if done {
		t.sweep = nil
	}
	return c.step(done), nil
}

func (t *Tasks) countNotes() []string {
	c := decodeTally(t.tasks[nodeapi.RepairBlockCounts].Cursor())
	return []string{fmt.Sprintf("latest run: %d leaves, %d corrected", c.seen, c.corrupt)}
}

// recount verifies the index, then recounts some leaves, the slices of the hashes
// that digests are kept of, then what lives in each segment. The cursor is nothing
// at first, then the next leaf, then one byte.
func (t *Tasks) recount(ctx context.Context, cursor []byte) (work.Step, error) {
	c := decodeTally(cursor)
	switch len(c.at) {
	case 0:
		return t.verifyIndex(ctx, c)
	case 1:
		return t.recountLive(ctx, c)
	}
	leaf, began := blockapi.Leaf(binary.BigEndian.Uint16(c.at)), time.Now()
	for time.Since(began) < piece {
		next, found, err := t.store.Auditor.NextLeaf(leaf)
		if err != nil {
			return work.Step{}, err
		}
		if !found {
			return c.counted(), nil
		}
		r, err := t.store.Auditor.Recount(ctx, next, t.others(next))
		if err != nil {
			return work.Step{}, err
		}
		if r != (rebuild.Recounted{}) {
			c.corrupt++
		}
		c.seen++
		if next == math.MaxUint16 {
			return c.counted(), nil
		}
		leaf = next + 1
		c.at = binary.BigEndian.AppendUint16(nil, uint16(leaf))
	}
	return c.step(false), nil
}

// counted is c once all leaves are.
func (c tally) counted() work.Step {
	c.at = []byte{1}
	return work.Step{Cursor: c.encode(), Progress: "counting the live data in segments"}
}

// verifyIndex has damage of the index logged: what it has lost, the recount and
// the comparison with other nodes bring back.
func (t *Tasks) verifyIndex(ctx context.Context, c tally) (work.Step, error) {
	err := t.store.Auditor.VerifyIndex(ctx, t.tasks[nodeapi.RepairBlockCounts].Rest)
	switch {
	case fault.Is(err, fault.Corrupt):
		c.corrupt++
		t.log.ErrorContext(ctx, "the index is damaged: some of it may be missing until it is compared with other nodes", "error", err)
	case err != nil:
		return work.Step{}, err
	}
	c.at = []byte{0, 0}
	return c.step(false), nil
}

func (t *Tasks) recountLive(ctx context.Context, c tally) (work.Step, error) {
	wrong, err := t.store.Auditor.RecountLive(ctx, t.tasks[nodeapi.RepairBlockCounts].Rest)
	if err != nil {
		return work.Step{}, err
	}
	c.corrupt += int64(wrong)
	t.compare()
	return c.step(true), nil
}

// unwant takes some blocks off the queue of the resynchronisation. What is still
// missing, the comparison of digests queues again.
func (t *Tasks) unwant(ctx context.Context, cursor []byte) (work.Step, error) {
	c := decodeTally(cursor)
	last, n, err := t.store.Resync.Unwant(ctx, c.hash(), page)
	if err != nil {
		return work.Step{}, err
	}
	c.at, c.seen = last[:], c.seen+int64(n)
	return c.step(n < page), nil
}
