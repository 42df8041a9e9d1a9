package simcluster

import (
	"context"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/tests/internal/simdisk"
	"hangar.example/hangar.git/tests/internal/simnet"
)

const (
	// restartDelay is how soon a process that has exited is started again, as by systemd.
	restartDelay = 5 * time.Second
	startTimeout = 5 * time.Minute
)

// Node is a host that runs one service. Only one goroutine at a time may start or stop it.
type Node struct {
	Service, Name, Zone string
	IP                  netip.Addr
	Dir                 string
	// Disk holds Dir. Only metadata and block nodes notice that it fails, hangs or is full.
	Disk *simdisk.Disk
	// Env overrides Options.Env from the next start on.
	Env []string

	cluster    *Cluster
	boot       *boot        // nil while the node is down
	clockError atomic.Int64 // see SetClock

	mu      sync.Mutex // guards the rest
	id      object.NodeID
	health  *telemetry.Health
	serving bool
	exit    error
}

// boot is the time from Launch to a stop or a crash.
type boot struct {
	network *simnet.Interface
	mount   *simdisk.Mount
	log     *nodeLog
	cancel  context.CancelFunc
	ended   chan struct{}
}

// String returns the name, such as meta0 for Cluster.Meta[0].
func (n *Node) String() string { return n.Name }

// ID returns the id with which the node last served. A wiped or refilled node gets a new one.
func (n *Node) ID() object.NodeID {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.id
}

// Serving reports whether the node's process has finished its start, and has not ended.
func (n *Node) Serving() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.serving
}

// Health returns the checks and warnings of the process that last served.
func (n *Node) Health() *telemetry.Health {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.health
}

// Err returns the error with which the process last exited by itself since Launch, or nil.
func (n *Node) Err() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.exit
}

// Start is Launch, and returns once the node serves.
func (n *Node) Start() {
	n.Launch()
	require.Eventually(n.cluster.t, n.Name+" serves", func() error {
		return require.That(n.Serving(), "its last error: %v", n.Err())
	}, require.Within(startTimeout))
}

// Launch boots a node that is down. A process that exits by itself is started again.
func (n *Node) Launch() {
	if n.boot != nil {
		return
	}

	c := n.cluster
	c.Logf("%s starts", n)
	ctx, cancel := context.WithCancel(context.Background())
	b := &boot{
		network: c.Net.Attach(n.IP), mount: require.Value(n.Disk.Mount())(c.t), log: &nodeLog{name: n.Name, to: c.log},
		cancel: cancel, ended: make(chan struct{}),
	}
	n.boot = b
	n.setDown(nil)
	go func() {
		defer close(b.ended)
		n.supervise(ctx, host.Host{Name: n.Name, Network: b.network, Disk: b.mount, Log: b.log, Now: n.now})
	}()
}

func (n *Node) supervise(ctx context.Context, h host.Host) {
	for {
		err := n.run(ctx, h)
		if ctx.Err() != nil {
			return
		}

		if n.Err() == nil {
			n.cluster.Logf("%s exits: %v", n, err)
		}
		n.setDown(err)
		if patience.Sleep(ctx, restartDelay) != nil {
			return
		}
	}
}

func (n *Node) setDown(exit error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.serving = false
	n.exit = exit
}

// setServing records a finished start, unless the boot of ctx is over.
func (n *Node) setServing(ctx context.Context, id object.NodeID, health *telemetry.Health) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if ctx.Err() == nil {
		n.serving = true
		n.id = id
		n.health = health
	}
}

// Stop shuts the node down cleanly, as SIGTERM does.
func (n *Node) Stop() {
	b := n.boot
	if b == nil {
		return
	}

	n.cluster.Logf("%s stops", n)
	b.cancel()
	n.setDown(nil)
	<-b.ended
	b.network.Close()
	b.mount.Close()
	n.boot = nil
}
