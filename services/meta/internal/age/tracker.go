// Package age maintains the age counter of a metadata node, and exchanges it with the other nodes
// to detect a rollback. Package rollback has the rules.
package age

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/meta/internal/rollback"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// ageCheckInterval is how often the node checks for a rollback, by comparing its age counter with
// the values that its peers and the control state remember.
const ageCheckInterval = time.Second

// Deps are the dependencies of a running Tracker.
type Deps struct {
	Server rpc.Server
	Caller rpc.Caller
	// Ring returns the current metadata ring, or nil.
	Ring func() *layout.Ring
	// Known returns this node's age counter as recorded in the control state.
	Known func() nodeapi.Age
	// ReadOne reports whether the consistency mode lets a single replica answer a read.
	ReadOne func() bool
	// Changes returns the number of row changes since startup.
	Changes func() uint64
	// Stirred, unless nil, returns a time that changes soon after NATS has reconnected. With it, an idle
	// node skips exchanges.
	Stirred func() time.Time
	Jobs    *work.Set
	Log     *slog.Logger
}

// Tracker maintains a node's age, a counter that grows while the node runs and its rows change.
// A node restored from an old copy has forgotten Paxos promises and deletes. If such a node voted,
// acknowledged writes could vanish and deleted objects could return. To detect such a rollback, the
// control state and the other nodes record the last age counter that the node reported: see package
// rollback.
type Tracker struct {
	folder   string
	node     object.NodeID
	startAge nodeapi.Age // the age counter at startup
	age      atomic.Uint64
	memory   *rollback.Memory
	peers    *agePeers // nil before Start
	// changes returns the number of row changes since startup. changesAtAge is the number of row
	// changes at the time when the age counter last advanced. skippedSteps counts the intervals (see
	// ageStep) that have elapsed since the age counter last advanced.
	changes      func() uint64
	changesAtAge uint64
	skippedSteps int
	askedByPeer  atomic.Bool // a peer has asked for this node's age counter since the last exchange
}

// Open reads the age counter stored with the rows in the given folder, and compares it
// with the counter that the control state records for the node. It returns a Precondition error if
// the rows are an old copy or missing.
func Open(v *control.View, node object.NodeID, folder string, now time.Time) (*Tracker, error) {
	read, restored, err := datadir.ReadAge(folder)
	if fault.Is(err, fault.Corrupt) {
		restored, err = true, nil // a corrupt age file is no evidence of a rollback
	}
	if err != nil {
		return nil, err
	}

	p := &Tracker{folder: folder, node: node, startAge: nodeapi.Age(read)}
	if restored {
		p.startAge = nodeapi.RestoredAge(now)
	}

	known := v.Age(node)
	member := v.Layout != nil && slices.Contains(v.Layout.Meta.Nodes, node)
	if member && !restored && p.startAge.Before(known) {
		if _, err = os.Stat(folder); errors.Is(err, fs.ErrNotExist) {
			return nil, fault.New(fault.Precondition,
				"metadata node %s has lost its rows: there is no %s. Bring it back, or restore a snapshot: see docs/reference/recovery.md", node, folder)
		}
		return nil, p.rollbackError("the control state", known)
	}

	p.startAge = max(p.startAge, known)
	heard, err := datadir.ReadHeard[nodeapi.Age](filepath.Dir(folder))
	if err != nil {
		return nil, err
	}
	p.memory = rollback.New(node, p.startAge, heard)
	return p, nil
}

// rollbackError returns the error for rolled-back rows. The message names the peer or the control
// state that remembers the given, higher age counter.
func (p *Tracker) rollbackError(who string, known nodeapi.Age) error {
	newer := "newer ones"
	if by := known.Ahead(p.startAge); by > 0 {
		newer = fmt.Sprintf("rows that had run for %v longer", by)
	}
	return rollback.IncompleteError{Err: fault.New(fault.Precondition, "%s is an old copy of the rows of metadata node %s: %s remembers %s", p.folder, p.node, who, newer)}
}

// check returns a Precondition error if a peer or the control state has shown, since startup, that
// the node's rows were rolled back. The argument is the age counter recorded in the control state.
func (p *Tracker) check(known nodeapi.Age) error {
	if e, old := p.memory.RolledBack(); old {
		return p.rollbackError("metadata node "+e.Peer.String(), e.Age)
	}
	if p.memory.IsBehind(known) {
		return p.rollbackError("the control state", known)
	}
	return nil
}

// setAge writes a new age counter to disk before it makes the counter visible to other nodes.
func (p *Tracker) setAge(to nodeapi.Age) error {
	err := datadir.WriteAge(p.folder, uint64(to))
	if err == nil {
		p.memory.SetAge(to)
		p.age.Store(uint64(to))
	}
	return err
}

// Age returns the node's age counter, or 0 until this process has advanced it.
func (p *Tracker) Age() nodeapi.Age { return nodeapi.Age(p.age.Load()) }

// PeerAges implements nodeapi.Statistics.PeerAges.
func (p *Tracker) PeerAges() map[string]nodeapi.Age {
	ages := map[string]nodeapi.Age{}
	for peer, age := range p.memory.Heard() {
		ages[peer.String()] = age
	}
	return ages
}

// IsPreviousRun reports whether a counter belongs to the process that last ran on these rows.
func (p *Tracker) IsPreviousRun(a nodeapi.Age) bool { return p.startAge.SameRun(a) }

// HasRunAge reports whether this process has advanced the node's age counter since it started.
func (p *Tracker) HasRunAge() bool { return p.age.Load() != 0 }

// step advances the node's age counter by one step, plus the steps skipped earlier. While the rows
// do not change, the counter stays the same and nothing is written, because a copy of the rows made
// during that time is up to date.
func (p *Tracker) step() error {
	if !p.HasRunAge() {
		return p.setAge(p.startAge.Begun())
	}
	p.skippedSteps++
	now := p.changes()
	if now == p.changesAtAge && datadir.HasAge(p.folder) { // a removed age file is written again
		return nil
	}
	err := p.setAge(nodeapi.Age(p.age.Load()).Grown(p.skippedSteps))
	if err == nil {
		p.changesAtAge, p.skippedSteps = now, 0
	}
	return err
}

// Start waits until no peer reports the node's rows as rolled back, and then advances the age
// counter for as long as g runs. The rows folder must exist.
// Start returns a Precondition error if the rows were rolled back.
//
// The node also exits if a rollback is detected later, because at startup the control state may
// have been outdated, or the peers may have been offline. A node with replicated rows does not
// advance its age counter until it reaches a peer. Otherwise a rolled-back node could overtake the
// counter that its peers remember, just by restarting repeatedly.
func (p *Tracker) Start(g *lifecycle.Group, d Deps) error {
	p.changes = d.Changes
	p.peers = &agePeers{deps: d, node: p.node, ages: p}

	alone, err := p.peers.start(g)
	if err != nil {
		return err
	}
	if !alone {
		if err := p.step(); err != nil {
			return err
		}
	}

	g.Go("age", func(ctx context.Context) error {
		var last time.Time // wall clock time, which jumps when a machine resumes from a snapshot
		alone := true
		return d.Jobs.Repeat(ctx, "rollback-check", work.Schedule{Period: ageCheckInterval}, func(ctx context.Context) error {
			p.peers.noticePause(time.Now())
			if err := p.check(d.Known()); err != nil {
				return work.Fatal(err)
			}

			soon := !p.HasRunAge() && (!alone || p.askedByPeer.Load())
			if !soon && simtime.Since(last).Abs() < p.peers.ageStep() {
				return nil
			}
			if !soon && p.peers.canSkipExchange() {
				last = simtime.Now().Round(0)
				p.skippedSteps++ // count the step as skipped, as if the rows had not changed
				return nil
			}

			p.askedByPeer.Store(false)
			last = simtime.Now().Round(0)
			if !alone {
				_ = p.step() // row writes already report a disk that refuses writes
			}
			alone = p.peers.exchange(ctx)
			return nil
		})
	})
	return nil
}
