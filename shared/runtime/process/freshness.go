package process

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// metaNodesWait is how long a starting process waits for metadata nodes to confirm that its
	// control state is current. Without a majority of the metadata nodes, the process can serve few
	// requests anyway.
	metaNodesWait = 10 * time.Second
	pollInterval  = 100 * time.Millisecond
	askTimeout    = time.Second
)

// knownSilence is how long a process waits for a further answer when it asks other processes for
// their control state revisions. The duration must exceed the round-trip time to the farthest
// process.
const knownSilence = 300 * time.Millisecond

// peersWait is how long a starting node waits for a peer to confirm that its control state is
// current.
const peersWait = 5 * time.Second

// Every process of a service answers each query for the control state revision. When a large
// cluster starts, simultaneous queries would keep NATS busy until the queries time out. Each node
// therefore first waits for a random time of up to delayPerNode for each node beyond smallCluster,
// and at most maxStartDelay.
const (
	smallCluster  = 20
	delayPerNode  = 10 * time.Millisecond
	maxStartDelay = 10 * time.Second
)

// maxQueryDelay returns the upper bound of the random delay before a query to the given number of
// nodes.
func maxQueryDelay(nodes int) time.Duration {
	return min(time.Duration(max(0, nodes-smallCluster))*delayPerNode, maxStartDelay)
}

// awaitKnown waits until the control state has reached the highest revision that other processes of
// this service have seen. If a machine that runs both NATS and this process was restored from a
// backup, NATS and the process agree on a stale control state, in which a replaced node would still
// vote. If ctx ends first, the error describes the problem.
func (p *Process) awaitKnown(ctx context.Context) error {
	longest := maxQueryDelay(len(p.members()))
	began := time.Now()
	for {
		if longest > 0 {
			if err := patience.Sleep(ctx, rand.N(longest)); err != nil {
				return err
			}
		}

		others, err := nodeapi.WhoKnows(ctx, p.Conn.NATS(), p.id.Node.Service, knownSilence)
		if err != nil {
			return err
		}

		others = slices.DeleteFunc(others, func(o nodeapi.Starting) bool { return o.ID == p.id.Node.ID })
		cluster, revision := p.Mirror.Known()
		newest := revision
		for _, o := range others {
			if o.Known.Cluster == cluster {
				newest = max(newest, o.Known.Revision)
			}
		}
		if newest > revision {
			if err := p.Mirror.WaitRevision(ctx, newest); err != nil {
				return staleStateError(revision, newest)
			}
			continue
		}

		// Peers may still be reconnecting, if NATS has restarted too.
		if len(others) > 0 || p.onlyMember() || time.Since(began) > peersWait+longest {
			return nil
		}
		if err := patience.Sleep(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// members returns the nodes of this service in the layout.
func (p *Process) members() []object.NodeID {
	l := p.Mirror.View().Layout
	if l == nil {
		return nil
	}
	return l.Ring(p.id.Node.Service).Nodes
}

// onlyMember reports whether the layout has no other node of this service.
func (p *Process) onlyMember() bool {
	return !slices.ContainsFunc(p.members(), func(n object.NodeID) bool { return n != p.id.Node.ID })
}

// staleStateError returns the error for a control state in NATS that is older than the revision
// that other processes have seen.
func staleStateError(revision, known catalog.Revision) error {
	return fmt.Errorf("NATS holds an old copy of the control state: it ends at revision %d, and others know %d; %s", revision, known, RestoreAdvice)
}

// awaitLatest waits until the in-memory mirror of the control state has every permission change
// that the metadata nodes have seen. A process without a local copy of the control state cannot
// otherwise detect that NATS holds a stale state, in which deleted access keys are still valid. If
// ctx ends first, the error describes the problem.
func (p *Process) awaitLatest(ctx context.Context) error {
	began := time.Now()
	for {
		v := p.Mirror.View()
		if v.Layout == nil || len(v.Layout.Meta.Nodes) == 0 {
			return nil
		}

		newest, agreed := uint64(0), 0
		for _, behind := range askAccess(ctx, p.Conn, &v.Layout.Meta, v.Revision) {
			newest = max(newest, behind)
			if behind == 0 {
				agreed++
			}
		}

		switch {
		case newest > 0: // keep waiting: a recent change arrives soon, but a change that NATS has lost never arrives
		case agreed > len(v.Layout.Meta.Nodes)/2, time.Since(began) > metaNodesWait:
			return nil
		}

		var wrong error
		if newest > 0 {
			wrong = staleStateError(v.Revision, newest)
			p.Telemetry.Health.Register("ready", func(context.Context) error { return wrong })
		}
		if patience.Sleep(ctx, pollInterval) != nil {
			return errors.Join(wrong, ctx.Err())
		}
	}
}

// askAccess asks the nodes of a ring whether permissions have changed since the given control state
// revision. For each node that answers, the result holds the revision of the last permission
// change, or 0 if there was none.
func askAccess(ctx context.Context, c rpc.Caller, ring *layout.Ring, admitted uint64) map[object.NodeID]uint64 {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	// The scan names no bucket. Its only purpose is to learn whether the node refuses the given
	// revision as outdated.
	q := metaapi.ScanRequest{Epoch: ring.Epoch, Admitted: admitted, Table: metaapi.Objects, Limit: 1, MaxBytes: 1}
	var mu sync.Mutex // guards answers
	var wg sync.WaitGroup
	answers := map[object.NodeID]uint64{}

	for _, id := range ring.Nodes {
		wg.Go(func() {
			r, err := metarpc.At(c, id).Scan(ctx, &q)
			mu.Lock()
			defer mu.Unlock()
			if err == nil {
				answers[id] = r.Behind
			}
		})
	}
	wg.Wait()
	return answers
}
