package fleet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// Node is the latest announcement of a process. Its Addr is the address for clients, if it has one.
type Node struct {
	nodeapi.Node
	Up       bool
	LastSeen time.Time
	// AvailableBytes, TotalBytes and FileSystem are those of Disk, or zero if it is unknown.
	AvailableBytes, TotalBytes int64
	FileSystem                 string
	// Twin describes another process that claims the same node id; empty if there is none.
	Twin string
}

// WritableBytes returns the free space of a storage node above its reserve.
func (n Node) WritableBytes() int64 {
	if n.Disk == nil {
		return n.AvailableBytes
	}
	return max(n.AvailableBytes-n.ReserveBytes, 0)
}

// Cached is the last known state of the processes, sorted by service and id. It may be a minute old,
// so it can show a dead process as up, and lack a new one. It is for display, and for choices in which
// a mistake only costs another attempt.
type Cached []Node

// Up returns the set of nodes that count as up.
func (c Cached) Up() map[object.NodeID]bool {
	up := map[object.NodeID]bool{}
	for _, n := range c {
		if n.Up {
			up[n.ID] = true
		}
	}
	return up
}

// processKey identifies an operating system process, which may run several services.
type processKey struct {
	host string
	pid  int
}

func processOf(n nodeapi.Node) processKey { return processKey{n.Hostname, n.PID} }

// Cached returns the cached view, which includes this process. It sends no request.
func (f *Monitor) Cached() Cached {
	f.mu.Lock()
	defer f.mu.Unlock()

	// A storage node beside an embedded NATS server has no address, and shows that of its process.
	addrs := map[processKey]string{}
	for _, s := range f.seen {
		addrs[processOf(s.node)] = cmp.Or(s.node.S3Addr, s.node.AdminAddr, addrs[processOf(s.node)])
	}

	now := time.Now()
	out := make(Cached, 0, len(f.seen))
	for _, s := range f.seen {
		if f.retired(s, now) {
			continue
		}
		n := Node{Node: s.node, Up: s.up(now), LastSeen: s.at}
		n.Addr = cmp.Or(n.S3Addr, n.AdminAddr, n.Addr, addrs[processOf(s.node)])
		if d := s.node.Disk; d != nil {
			n.AvailableBytes, n.TotalBytes, n.FileSystem = d.FreeBytes, d.TotalBytes, d.FileSystem
		}
		if t := s.twin; t != nil {
			n.Twin = fmt.Sprintf("process %d on %s in %s", t.PID, t.Hostname, t.Dir)
		}
		out = append(out, n)
	}
	for _, s := range f.refusing {
		out = append(out, Node{Node: s.node, LastSeen: s.at})
	}

	slices.SortFunc(out, func(a, b Node) int {
		return cmp.Or(cmp.Compare(a.Service, b.Service), slices.Compare(a.ID[:], b.ID[:]))
	})
	return out
}

// NATSServers returns the last known state of the NATS servers, which Cached omits.
func (f *Monitor) NATSServers() (servers []Node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	now := time.Now()
	for _, s := range f.servers {
		servers = append(servers, Node{Node: s.node, Up: s.up(now), LastSeen: s.at})
	}
	return servers
}

// Refresh updates the cached view if it is older than maxAge. With 0, the view then shows every change
// of status that preceded the call. Just after a crash, Refresh waits until the process counts as
// down. It returns no error, because display must work during an outage.
func (f *Monitor) Refresh(ctx context.Context, maxAge time.Duration) {
	if maxAge == 0 {
		// This survey is not shared. After a crash it takes five seconds, and would delay every probe.
		f.refresh(ctx)
		return
	}

	oldest := time.Now().Add(-maxAge)
	if f.listedSince(oldest) && !f.anyUnresponsive() {
		return
	}

	// A running survey may be about to find that a process is down.
	select {
	case f.refreshing <- struct{}{}:
		defer func() { <-f.refreshing }()
	case <-ctx.Done():
		return
	}

	if !f.listedSince(oldest) {
		f.refresh(ctx)
	}
}

func (f *Monitor) refresh(ctx context.Context) {
	_, _ = f.survey(ctx, nodeapi.Quiet, sighting.up) // health reports an unreachable NATS itself
}

func (f *Monitor) listedSince(t time.Time) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.lastAsked.After(t)
}
