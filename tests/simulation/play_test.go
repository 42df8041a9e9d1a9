package simulation

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/iolock"
	"hangar.example/hangar.git/tests/internal/simcluster"
	"hangar.example/hangar.git/tests/internal/simdisk"
	"hangar.example/hangar.git/tests/internal/simnet"
)

const (
	// lossRate is the share of packets that a lossy link loses.
	lossRate = 0.02
	// detectableAge is how old a copy of a metadata node must be for its peers to detect the rollback.
	// See docs/known-gaps.md.
	detectableAge = 30 * time.Second
)

// game is one run of a plan.
type game struct {
	plan
	t *testing.T
	c *simcluster.Cluster

	histories    *histories
	objects      *objects
	revocations  *revocations
	operator     *operator
	availability availability
	encryption   *simcluster.Encryption

	// power has a lock for each node, which an event holds while it stops or starts the node.
	power map[*simcluster.Node]*iolock.Mutex
	// snapshots are of the nodes that will be rolled back.
	snapshots map[*simcluster.Node]simdisk.Image
	// healthChecked is closed when the lasting faults may end.
	healthChecked chan struct{}
}

// play is the story of a plan.
func (p plan) play(t *testing.T, c *simcluster.Cluster) {
	c.Logf("%v", p)
	g := &game{plan: p, t: t, c: c, power: map[*simcluster.Node]*iolock.Mutex{}, healthChecked: make(chan struct{})}
	g.addSpareNodes()
	for _, n := range c.Nodes() {
		g.power[n] = new(iolock.Mutex)
	}
	g.operator = &operator{c: c}
	g.availability.g = g
	g.histories = newHistories(g)
	g.objects = newObjects(g)
	g.revocations = newRevocations(g)
	defer g.histories.check()

	g.skewClocks()
	g.takeSnapshots()
	g.objects.leaveGarbage()
	if g.has(changeKeys) {
		g.encryption = c.Encrypt() // the events hit the re-encryption
	}
	g.storm()
	g.setClocks(0)
	c.Logf("all faults have ended")
	g.checkConvergence()
	if g.has(changeKeys) {
		g.finishEncryption()
	}
	g.revocations.checkAll()
	g.histories.finish()
	g.objects.verify()
	g.availability.check()
	g.checkReplication()
	if g.empties {
		g.checkGarbage()
	}
	g.checkLog()
}

func (g *game) random(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(g.cluster.Seed, stream)) }

// violation fails the test, and names the broken promise.
func (g *game) violation(promise, format string, args ...any) {
	g.c.Logf("VIOLATION of %s: %s", promise, fmt.Sprintf(format, args...))
	g.t.Fail()
}

func (g *game) named(names []string) []*simcluster.Node {
	return slices.DeleteFunc(g.c.Nodes(), func(n *simcluster.Node) bool { return !slices.Contains(names, n.Name) })
}

// addSpareNodes starts the nodes that will join the layout, each in the zone of the node that it replaces.
func (g *game) addSpareNodes() {
	for _, e := range g.events {
		if e.kind != changeLayout {
			continue
		}
		for i, name := range e.peers {
			zone := g.c.NATS.Zone
			if i < len(e.nodes) {
				zone = g.named(e.nodes)[i].Zone
			}
			g.c.Add(strings.TrimRight(name, "0123456789"), zone)
		}
	}
}

// takeSnapshots copies the nodes that will be rolled back, with writes before and after.
func (g *game) takeSnapshots() {
	write := func(length time.Duration) {
		ctx, cancel := context.WithTimeout(g.t.Context(), length)
		defer cancel()
		g.objects.run(ctx)
	}

	g.snapshots = map[*simcluster.Node]simdisk.Image{}
	for _, e := range g.events {
		if e.kind != rollBack {
			continue
		}
		n := g.named(e.nodes)[0]
		write(2 * g.pause)
		g.snapshots[n] = n.Snapshot()
		if n.Service == simcluster.Meta {
			write(detectableAge)
		}
	}
}

// storm plays the events while clients work, and checks health before the last faults end.
func (g *game) storm() {
	ctx, stop := context.WithCancel(g.t.Context())
	var clients, passing, lasting sync.WaitGroup
	clients.Go(func() { g.histories.run(ctx) })
	clients.Go(func() { g.objects.run(ctx) })
	clients.Go(func() { g.operator.run(ctx) })

	for _, e := range g.events {
		clients.Go(func() {
			time.Sleep(e.at - burstLength/3)
			g.histories.burst()
		})
		group := &passing
		if e.lasting {
			group = &lasting
		}
		group.Go(func() { g.playEvent(e) })
	}

	time.Sleep(g.length())
	passing.Wait()
	stop()
	clients.Wait()
	g.checkHealth()
	close(g.healthChecked)
	lasting.Wait()
}

func (g *game) playEvent(e event) {
	time.Sleep(e.at)
	g.c.Logf("begin: %v", e)
	over := time.After(e.length)
	defer g.availability.begin(e)()
	end := g.begin(e)
	if end == nil {
		return
	}

	<-over
	if e.lasting {
		<-g.healthChecked
	}
	g.c.Logf("end: %v", e)
	end()
}

// begin starts an event, and returns the function that ends it, if it has an end.
func (g *game) begin(e event) (end func()) {
	nodes, peers := g.named(e.nodes), g.named(e.peers)
	from, to := simcluster.IPs(nodes...), simcluster.IPs(peers...)
	switch e.kind {
	case isolate:
		return g.c.Isolate(nodes...)
	case cut:
		return g.c.Partition(nodes, peers)
	case oneWay:
		return g.c.Net.Inject(simnet.Fault{From: from, To: to, Cut: true})
	case delay:
		return g.c.Net.Inject(simnet.Fault{From: from, To: to, Delay: e.latency})
	case lose:
		return g.c.Net.Inject(simnet.Fault{From: from, To: to, Loss: lossRate})
	case crash:
		g.switching(nodes, func() { g.c.Crash(nodes...) })
		return func() { g.launch(nodes) }
	case kill:
		g.switching(nodes, func() { g.c.Kill(nodes...) })
		return func() { g.launch(nodes) }
	case failDisk, hangDisk, fillDisk:
		return g.breakDisks(e.kind, nodes)
	case wipe, rollBack, corrupt:
		return g.destroyData(e.kind, nodes[0])
	case jumpClock:
		return g.jumpClock(nodes[0], e.jump)
	case changeLayout:
		g.operator.replace(nodes, peers)
	case revoke:
		g.revocations.revokeNext()
	case changeKeys:
		g.encryption.ChangeKeys()
	case expire:
		g.c.Logf("lifecycle run: error %v", g.operator.repair("lifecycle"))
	}
	return nil
}

// switching calls do while no other event stops or starts the nodes.
func (g *game) switching(nodes []*simcluster.Node, do func()) {
	for _, n := range nodes { // always in the cluster's order
		g.power[n].Lock()
		defer g.power[n].Unlock()
	}
	do()
}

func (g *game) launch(nodes []*simcluster.Node) {
	g.switching(nodes, func() {
		for _, n := range nodes {
			n.Launch()
		}
	})
}

func (g *game) breakDisks(k kind, nodes []*simcluster.Node) (end func()) {
	for _, n := range nodes {
		map[kind]func(){failDisk: n.Disk.Fail, hangDisk: n.Disk.Hang, fillDisk: n.Disk.Fill}[k]()
	}

	return func() {
		for _, n := range nodes {
			n.Disk.Heal()
		}
		if k == failDisk { // after a failed sync, a node refuses writes until its next start
			g.switching(nodes, func() { g.c.Crash(nodes...) })
			g.launch(nodes)
		}
	}
}

func (g *game) destroyData(k kind, n *simcluster.Node) (end func()) {
	nodes := []*simcluster.Node{n}
	whileDown := func() {}
	g.switching(nodes, func() {
		switch k {
		case wipe:
			n.Wipe()
			g.operator.replace(nodes, nodes)
		case rollBack:
			n.Restore(g.snapshots[n])
		default:
			n.Corrupt(simcluster.Segments)
			whileDown = func() {
				n.Kill()
				n.Corrupt(simcluster.Tables)
			}
		}
	})

	return func() {
		g.switching(nodes, whileDown)
		g.launch(nodes)
	}
}
