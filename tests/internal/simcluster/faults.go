package simcluster

import (
	"net/netip"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/simdisk"
	"hangar.example/hangar.git/tests/internal/simnet"
)

// Crash cuts the power of the node. Unsynced writes are lost, and peers get no notice.
func (n *Node) Crash() { n.cluster.Crash(n) }

// Kill ends the node's process as SIGKILL does. Its writes stay, and its connections are closed.
func (n *Node) Kill() { n.cluster.Kill(n) }

// Crash cuts the power of several nodes at the same instant.
func (c *Cluster) Crash(nodes ...*Node) {
	c.abort(nodes, death{"power cut", (*simdisk.Disk).AfterPowerCut, (*simnet.Interface).PowerOff, (*simdisk.Disk).Restore})
}

// Kill kills the processes of several nodes at the same instant.
func (c *Cluster) Kill(nodes ...*Node) {
	c.abort(nodes, death{"kill", (*simdisk.Disk).Snapshot, (*simnet.Interface).Close, (*simdisk.Disk).Rewind})
}

// death is a way to end a process without a shutdown.
type death struct {
	name    string
	capture func(*simdisk.Disk) (simdisk.Image, error)
	detach  func(*simnet.Interface)
	restore func(*simdisk.Disk, simdisk.Image) error
}

// abort ends processes. Goroutines cannot be killed, so it copies each disk, disconnects the process,
// lets it unwind, and puts the copy back. Nothing that the process does after the copy has an effect.
func (c *Cluster) abort(nodes []*Node, d death) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool { return n.boot == nil })
	if len(nodes) == 0 {
		return
	}

	images := map[*Node]simdisk.Image{}
	c.freeze(func() {
		c.Logf("%s: %v", d.name, nodes)
		for _, n := range nodes {
			images[n] = require.Value(d.capture(n.Disk))(c.t)
			n.boot.log.muted.Store(true)
		}
		for _, n := range nodes {
			d.detach(n.boot.network)
			n.boot.mount.Close()
			n.boot.cancel()
			n.setDown(nil)
		}
	})

	for _, n := range nodes {
		if n.Service != Gateway { // which stores nothing
			<-n.boot.ended
			require.NoError(c.t, d.restore(n.Disk, images[n]))
		}
		n.boot = nil
	}
}

// Snapshot copies the node's disk at one instant. The node may be running.
func (n *Node) Snapshot() (image simdisk.Image) {
	n.cluster.freeze(func() {
		n.cluster.Logf("snapshot of %s", n)
		image = require.Value(n.Disk.Snapshot())(n.cluster.t)
	})
	return image
}

// Restore crashes the node and puts a snapshot back, which makes the node stale. It stays down.
func (n *Node) Restore(image simdisk.Image) {
	n.Crash()
	n.cluster.Logf("%s is restored from a snapshot", n)
	require.NoError(n.cluster.t, n.Disk.Restore(image))
}

// Wipe crashes the node and empties its disk. It stays down.
func (n *Node) Wipe() {
	n.Crash()
	n.cluster.Logf("%s is wiped", n)
	require.NoError(n.cluster.t, n.Disk.Restore(nil))
}

// Patterns for Corrupt.
const (
	// Segments hold a block node's blocks, or a metadata node's journal and large rows.
	Segments = "*/*.seg"
	// Tables are Badger's. A small store has none before its first restart.
	Tables = "*/*.sst"
)

// Corrupt inverts eight bytes in each matching file, and returns the number of files. The node may
// be running.
func (n *Node) Corrupt(pattern string) (files int) {
	n.cluster.freeze(func() {
		offsets := require.Value(n.Disk.Corrupt(pattern))(n.cluster.t)
		n.cluster.Logf("bit rot on %s: %v", n, offsets)
		files = len(offsets)
	})
	return files
}

// SetClock makes the node's wall clock jump, so that it is ahead of the true time by offset. The clock
// keeps that offset across restarts. Clients and timers follow the true time.
func (n *Node) SetClock(offset time.Duration) { n.clockError.Store(int64(offset)) }

func (n *Node) now() time.Time { return time.Now().Add(time.Duration(n.clockError.Load())) }

// Others returns all nodes except the given ones.
func (c *Cluster) Others(nodes ...*Node) []*Node {
	return slices.DeleteFunc(c.Nodes(), func(n *Node) bool { return slices.Contains(nodes, n) })
}

// Isolate partitions some nodes from all others. Clients still reach both sides.
func (c *Cluster) Isolate(nodes ...*Node) (heal func()) {
	return c.Partition(nodes, c.Others(nodes...))
}

// Partition silently holds back all packets between two groups.
func (c *Cluster) Partition(some, others []*Node) (heal func()) {
	c.Logf("partition between %v and %v", some, others)
	healOut := c.Net.Inject(simnet.Fault{From: IPs(some...), To: IPs(others...), Cut: true})
	healIn := c.Net.Inject(simnet.Fault{From: IPs(others...), To: IPs(some...), Cut: true})
	return func() {
		c.Logf("the partition of %v ends", some)
		healOut()
		healIn()
	}
}

// IPs returns the addresses of nodes, for the methods of Cluster.Net.
func IPs(nodes ...*Node) (all []netip.Addr) {
	for _, n := range nodes {
		all = append(all, n.IP)
	}
	return all
}
