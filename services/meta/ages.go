package meta

import (
	"context"
	"encoding/json"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/services/meta/internal/witness"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/lifecycle"
	"hangar.example/hangar.git/shared/wire/patience"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// agesTimeout is how long other nodes may take to tell their age.
	agesTimeout = 300 * time.Millisecond
	// agesPause is the time between two questions while an old node has yet to end.
	agesPause = 100 * time.Millisecond
	// agesGap is the least time between two questions for each other node, since all answer:
	// in a large cluster rows grow older in longer steps.
	agesGap = time.Second / 2
	// agesRest is the longest time between two questions while there is nothing new.
	agesRest = 2 * time.Minute
)

// agesSubject is where all metadata nodes hear the ages of each other. It is that of
// comparing with a node which nobody is: users of NATS that were made for earlier versions
// may send there.
var agesSubject = rpc.NodeSubject("meta", "digests", object.NodeID{})

// others are the further metadata nodes of the layout. They remember how far the rows of
// this one had come, and it remembers theirs. Nil stands for none.
type others struct {
	*Service
	kept map[object.NodeID]nodeapi.Age // what is on the disk of what was heard of them
	// calm is how things stood at the last question, if all answered it and none was old.
	calm *calm
}

// calm is a moment at which all nodes agreed on each other's ages.
type calm struct {
	at      time.Time // by the wall clock
	stirred time.Time // see Deps.Stirred
	changes uint64
	age     uint64
	nodes   []object.NodeID
}

// rests reports whether a question would only cost the line: these rows are as all have last
// heard, and so is the way to the others. A machine that is resumed from a snapshot has to connect
// anew, and its clock jumps. Nodes whose rows change ask by themselves.
func (o *others) rests() bool {
	if o == nil || o.calm == nil || len(o.calm.nodes) == 0 {
		return false
	}
	was, is := o.calm, o.now()
	return is.at.Sub(was.at).Abs() < agesRest && is.stirred.Equal(was.stirred) && is.changes == was.changes && is.changes == o.past.noted && is.age == was.age &&
		slices.Equal(is.nodes, was.nodes) && len(o.past.memory.Question().Heard) == 0 && maps.Equal(o.past.memory.Keep(is.nodes), o.kept)
}

func (o *others) now() *calm {
	return &calm{at: time.Now().Round(0), stirred: o.deps.Stirred(), changes: o.past.changes(), age: o.past.age.Load(), nodes: o.nodes()}
}

// begin hears the others from now on, for as long as g runs, and returns once they agree
// that this node's rows are not old. known is what the control state remembers. It waits for
// nodes to end whose own rows are older than this one remembers: together with one of them
// it could bring back what was deleted. alone is as from tell, but that it counts nobody who
// tells no age. Errors: Precondition, this node's are old.
func (o *others) begin(g *lifecycle.Group, known func() nodeapi.Age) (alone bool, err error) {
	if o == nil {
		return false, nil
	}
	stop, err := o.deps.Server.Handle(agesSubject, o.past.answer)
	if err != nil {
		return false, err
	}
	g.Defer("ages", func(context.Context) error { stop(); return nil })
	for said := false; ; said = true {
		nodes := o.nodes()
		heard, old := o.ask(g.Context(), nodes)
		if err := o.past.check(known()); err != nil || len(old) == 0 {
			return len(nodes) > 0 && heard == 0 && needy(o.ring()), err
		}
		if !said {
			o.log.Warn("this node remembers newer rows of others than they have, and waits for them to end", "nodes", old)
		}
		if err := patience.Sleep(g.Context(), agesPause); err != nil {
			return false, err
		}
	}
}

// needy reports whether a node of the ring needs others: rows have further copies.
func needy(ring *layout.Ring) bool {
	return ring != nil && slices.ContainsFunc(ring.Assign, func(copies []uint16) bool { return len(copies) > 1 })
}

// answer tells a node that asks what is remembered of it.
func (p *past) answer(_ context.Context, m rpc.Message) (rpc.Message, error) {
	var q witness.Word
	if err := json.Unmarshal(m.Head, &q); err != nil {
		return rpc.Message{}, fault.Wrap(fault.Invalid, err, "the age of a node")
	}
	p.met.Store(true)
	head, err := json.Marshal(p.memory.Answer(q))
	return rpc.Message{Head: head}, err
}

// nodes are the others, none if this node is not in the layout.
func (o *others) nodes() []object.NodeID {
	ring := o.ring()
	if ring == nil || !slices.Contains(ring.Nodes, o.node) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(ring.Nodes), func(n object.NodeID) bool { return n == o.node })
}

// ageStep is how often the rows grow older.
func (o *others) ageStep() time.Duration {
	if o == nil {
		return nodeapi.AgeStep
	}
	return max(nodeapi.AgeStep, time.Duration(len(o.nodes()))*agesGap)
}

// ask tells nodes how far the rows have come, and hears how far theirs have. It returns how
// many answered, and those of them whose rows are older than remembered.
func (o *others) ask(ctx context.Context, nodes []object.NodeID) (heard int, old []object.NodeID) {
	head, err := json.Marshal(o.past.memory.Question())
	if err != nil || len(nodes) == 0 {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, agesTimeout)
	defer cancel()
	// Whoever does not answer says nothing.
	_ = o.deps.Caller.Gather(ctx, rpc.Target{Subject: agesSubject, Nodes: nodes}, rpc.Message{Head: head}, func(a rpc.Answer) bool {
		var w witness.Word
		if a.Err == nil && json.Unmarshal(a.Head, &w) == nil && w.Node == a.From {
			if heard++; o.past.memory.Hear(w) {
				old = append(old, w.Node)
			}
		}
		return false
	})
	return heard, old
}

// tell tells the others how far the rows have come and keeps what they say. It reports
// whether this node is alone and needs others: then nothing is acknowledged, and its rows do
// not grow older. Were they old, those who remember more may be away.
func (o *others) tell(ctx context.Context) (alone bool) {
	if o == nil {
		return false
	}
	nodes := o.nodes()
	if o.calm = nil; o.deps.Stirred != nil {
		o.calm = o.now()
	}
	answers, old := o.ask(ctx, nodes)
	if answers < len(nodes) || len(old) > 0 {
		o.calm = nil
	}
	dir := filepath.Dir(o.past.folder)
	if heard := o.past.memory.Keep(nodes); len(heard) > 0 && (!maps.Equal(heard, o.kept) || !datadir.HasHeard(dir)) {
		if datadir.WriteHeard(dir, heard) == nil { // as with the age of the rows
			o.kept = heard
		}
	}
	ring := o.ring()
	return answers == 0 && needy(ring) && !o.present(ctx, ring.Epoch, nodes)
}

// present reports whether a node answers that is of an earlier version, and tells no age.
func (o *others) present(ctx context.Context, epoch uint64, nodes []object.NodeID) bool {
	return slices.ContainsFunc(nodes, func(n object.NodeID) bool {
		ctx, cancel := context.WithTimeout(ctx, agesTimeout)
		defer cancel()
		_, err := o.remote(n).Digests(ctx, metaapi.DigestsRequest{Epoch: epoch})
		return err == nil
	})
}
