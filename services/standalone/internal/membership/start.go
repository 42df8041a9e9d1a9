package membership

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/process"
)

const (
	// A starting machine waits for the control state before it continues with its local copy. The
	// wait is electionWait if most hosts of the control state have answered, and partitionedWait
	// otherwise.
	electionWait, partitionedWait = 15 * time.Second, 2 * time.Second
	// probeTimeout bounds one probe of the control state. The operator is notified of the first failure.
	probeTimeout = 5 * time.Second
	// retryPause is the time between two attempts at a startup step.
	retryPause = time.Second
)

// Startup is the result of Member.Start.
type Startup struct {
	// Zone is the zone of this machine's services.
	Zone string
	// Known is the machine's copy of the control state, if Start has compared the state in NATS with
	// that copy.
	Known *control.Copy
	// Partitioned is set if the control state was unreachable. The server then continues with its
	// local copy of the control state, and calls AwaitControl in the background.
	Partitioned bool
	// StaleReads is set if the local copy of the control state has buckets that may be read during a
	// partition.
	StaleReads bool
}

// Start connects to the other machines and starts this machine's NATS server, in the lifecycle
// group g. Start then waits for the control state: briefly if the machine has a local copy, and
// otherwise indefinitely.
func (m *Member) Start(g *lifecycle.Group) (s Startup, err error) {
	ctx := g.Context()
	answered, err := m.net.Introduce(ctx)
	if err != nil {
		return s, err
	}
	g.Go("other machines", m.net.Run)
	if err := m.net.Start(ctx); err != nil {
		return s, err
	}
	m.net.AwaitLinks(ctx)
	m.o.Zone = m.o.zone(m.net)
	s.Zone = m.o.Zone
	var ready bool
	if ready, s.Known, err = m.host.Start(g); ready || err != nil {
		return s, err
	}

	known, err := control.ReadCopy(filepath.Join(m.o.Dir, process.ControlCopy))
	if err != nil || known.Cluster == "" { // the mirror reports an unreadable copy
		return s, m.awaitProbe(ctx)
	}
	s.StaleReads = known.HasStaleReads()
	hosts := m.host.Group().Hosts
	silent := slices.DeleteFunc(slices.Clone(hosts), func(id machines.ID) bool { return id == m.net.Self() || slices.Contains(answered, id) })
	wait := electionWait
	if 2*len(silent) >= len(hosts) {
		wait = partitionedWait
	}
	brief, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	if err := m.awaitProbe(brief); brief.Err() == nil || ctx.Err() != nil {
		return s, err
	}
	s.Partitioned = true
	return s, nil
}

// awaitProbe returns once the control state is reachable. Other machines may have to start first.
func (m *Member) awaitProbe(ctx context.Context) error {
	sayWaiting := func() {
		cluster, _ := m.net.Cluster()
		fmt.Fprintf(m.o.Out, "Waiting for buckets, keys and layout, which are hosted on %s. hangar status shows which machines are offline.\n", strings.Join(cluster.HostNames, ", "))
	}
	retry := patience.Retry{
		Delay:  retryPause,
		If:     func(error) bool { return m.net.Err() == nil },
		Notify: func(error, time.Duration) { m.saidWaiting.Do(sayWaiting) },
	}

	err := retry.Do(ctx, func() error {
		probe, cancel := context.WithTimeout(ctx, probeTimeout)
		defer cancel()
		return m.host.Probe(probe)
	})
	if err == nil {
		return ctx.Err()
	}
	return cmp.Or(ctx.Err(), m.net.Err(), err)
}

// AwaitControl returns once the control state is reachable and the in-memory mirror is up to date.
func (m *Member) AwaitControl(ctx context.Context) error {
	if err := m.awaitProbe(ctx); err != nil {
		return err
	}

	// NATS may hold a wrong control state until a restore has finished.
	err := patience.Retry{Delay: retryPause}.Do(ctx, func() error { return m.local.Mirror.Fresh(ctx) })
	return cmp.Or(ctx.Err(), err)
}

// AwaitCluster returns once the mirrored control state is that of the cluster that this machine has
// joined, so that a lost control state is never replaced by a new cluster. AwaitCluster fails if a
// storage node of this machine is already running elsewhere.
func (m *Member) AwaitCluster(ctx context.Context) error {
	cluster, joined := m.net.Cluster()
	if !joined || cluster.HostedHere && len(cluster.Control.Hosts) == 1 {
		return nil
	}

	mirror := m.local.Mirror
	if err := mirror.WaitSynced(ctx); err != nil {
		return err
	}

	for next := mirror.Updated(); mirror.View().Cluster.ID != cluster.ID; next = mirror.Updated() {
		if id := mirror.View().Cluster.ID; id != "" && id != cluster.ID {
			return fmt.Errorf("the control state belongs to cluster %s, but this machine belongs to %s: see docs/reference/recovery.md", id, cluster.ID)
		}
		select {
		case <-next:
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	alone := func(n Node, service string) error {
		if n.Conn == nil { // the server has several disks
			return nil
		}
		return process.Alone(ctx, n.Conn, process.Describe(service, m.o.Version, m.o.Zone, n.Conn.Node()), n.Dir)
	}

	if err := alone(m.local.Meta, machines.Meta); err != nil {
		return err
	}
	return alone(m.local.Blocks, machines.Blocks)
}
