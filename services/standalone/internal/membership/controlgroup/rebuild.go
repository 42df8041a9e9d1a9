package controlgroup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Corrupt files on one NATS server can make the replicas of the control state diverge, or leave
// them without a leader. NATS does not repair either condition. A machine that detects the problem
// abandons the current NATS servers, and restores the best copy that any machine has into a new
// server. The control state then moves from the new server to three hosts again.

const (
	// replicaCheckInterval is the time between two checks of the control state's replicas. The check
	// causes no traffic while the replicas are healthy.
	replicaCheckInterval = 2 * time.Second
	// wrongFor is how long a NATS leader may serve a wrong control state before the NATS servers are
	// rebuilt. The time is short, because machines that missed the lost changes continue to write.
	// stalledFor is how long NATS may stay unresponsive, with all hosts connected, before the servers
	// are rebuilt.
	wrongFor, stalledFor = 10 * time.Second, time.Minute
)

// replicaCheck detects unusable replicas of the control state. Only the goroutine that calls run
// may access the fields.
type replicaCheck struct {
	*Host
	mirror  *control.Mirror
	conn    *rpc.Conn
	edition uint64
	// verified is the number of machines at the last complete comparison of the mirror with a
	// replica, or 0 before the first comparison. A joining machine reads the whole control state from
	// a replica, so the comparison is repeated after each join.
	verified int
	// The times since which the control state has been wrong and NATS has been unresponsive; zero
	// while the condition does not hold.
	wrong, stalled time.Time
}

// run rebuilds the NATS servers of the control state if they stay unusable, until ctx ends.
func (c *replicaCheck) run(ctx context.Context) error {
	return c.t.Jobs.Repeat(ctx, "control-replicas", work.Schedule{Period: replicaCheckInterval}, func(ctx context.Context) error {
		err := c.step(ctx)
		if err != nil && ctx.Err() == nil {
			c.t.Logger.WarnContext(ctx, "the NATS servers of the control state are not rebuilt yet", "error", err)
		}
		return err
	})
}

func (c *replicaCheck) step(ctx context.Context) error {
	group := c.Group()
	if group.Edition != c.edition {
		*c = replicaCheck{Host: c.Host, mirror: c.mirror, conn: c.conn, edition: group.Edition}
	}
	if len(group.Hosts) < 2 || !group.Has(c.net.Self()) {
		return nil
	}

	why := c.diagnose(ctx)
	// Without a leader, a replica that merely lags also looks wrong, and this machine may be
	// partitioned.
	wrong := (fault.Is(why, fault.Corrupt) || fault.Is(why, fault.Conflict) || fault.Is(why, fault.NotFound)) && c.hasLeader(ctx)
	wrongSince := heldFor(&c.wrong, wrong)
	stalledSince := heldFor(&c.stalled, why != nil && c.allConnected(ctx, group))
	if wrongSince < wrongFor && stalledSince < stalledFor {
		return nil
	}
	c.t.Logger.WarnContext(ctx, "rebuilt the NATS servers of the control state from the machines' local copies", "because", why)
	return c.rebuild(ctx, group)
}

// heldFor returns how long a condition has been true, and stores the start time through the given
// pointer.
func heldFor(since *time.Time, holds bool) time.Duration {
	if !holds {
		*since = time.Time{}
		return 0
	}
	if since.IsZero() {
		*since = time.Now()
	}
	return time.Since(*since)
}

// diagnose returns why the control state is not usable on this machine, or nil.
func (c *replicaCheck) diagnose(ctx context.Context) error {
	members := len(c.net.Machines())
	if err := c.mirror.Stalled(); err != nil {
		return err
	}
	mismatch, err := c.mirror.VerifyLeader(ctx)
	if mismatch == nil && err == nil && c.verified != members {
		mismatch, err = c.mirror.Verify(ctx)
	}
	if err != nil { // a failed check is no evidence of corruption
		c.t.Logger.DebugContext(ctx, "the replica of the control state is not verified yet", "error", err)
		return nil
	}
	if mismatch == nil {
		c.verified = members
	}
	return mismatch
}

func (c *replicaCheck) hasLeader(ctx context.Context) bool {
	_, err := queryReplicas(ctx, c.conn)
	return err == nil
}

// allConnected reports whether every host runs its NATS server, with routes to the other hosts.
func (c *replicaCheck) allConnected(ctx context.Context, group machines.Group) bool {
	if c.HostedEdition() != group.Edition {
		return false
	}
	up := c.net.Survey(ctx)
	return !slices.ContainsFunc(group.Hosts, func(id machines.ID) bool { return up[id].HostedEdition != group.Edition })
}

// rebuild moves the control state to a new NATS server on this machine, unless another machine has
// already replaced the control group.
func (c *replicaCheck) rebuild(ctx context.Context, group machines.Group) error {
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()

	c.changing.Lock()
	defer c.changing.Unlock()

	if c.Group().Edition != group.Edition {
		return nil
	}
	return c.replaceGroup(ctx, group, func(store *control.Store) error {
		export, err := NewerExport(ctx, c.net, c.net.Survey(ctx), c.mirror.Precedes)
		switch {
		case err != nil:
		case export != nil:
			_, err = store.Restore(ctx, bytes.NewReader(export), true)
		default:
			_, err = store.RestoreKnown(ctx, c.mirror)
		}
		return err
	})
}

// NewerExport fetches the copies of the control state from the other machines of a survey. It returns
// the newest one that isSuccessor accepts, or nil.
func NewerExport(ctx context.Context, n *machines.Network, up machines.Survey, isSuccessor func(*control.Copy) bool) (newest []byte, err error) {
	var revision uint64
	for id := range up {
		if id == n.Self() {
			continue
		}
		export, err := fetchExport(ctx, n, id)
		if err != nil {
			return nil, fmt.Errorf("copy of the control state on machine %s: %w", id, err)
		}
		// Skip a machine that has lost its copy of the control state or has a corrupt copy.
		if other, err := control.DecodeCopy(bytes.NewReader(export)); err == nil && other.Revision > revision && isSuccessor(other) {
			newest, revision = export, other.Revision
		}
	}
	return newest, nil
}

func fetchExport(ctx context.Context, n *machines.Network, from machines.ID) ([]byte, error) {
	conn, err := n.Dial(ctx, from, exportService)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	return io.ReadAll(conn)
}

// serveExport sends this machine's copy of the control state. The copy includes checksums.
func (h *Host) serveExport(ctx context.Context, c net.Conn) {
	defer c.Close()
	export, err := os.ReadFile(filepath.Join(h.o.Dir, process.ControlCopy))
	if err == nil {
		_, err = c.Write(export)
	}
	if err != nil {
		h.t.Logger.WarnContext(ctx, "cannot send the copy of the control state to another machine", "error", err)
	}
}

// RecoverQuorum restores the control state from the given mirror into a new NATS server on this
// machine, if at least half of the hosts were removed. The old control group can then never reach a
// quorum again.
func (h *Host) RecoverQuorum(ctx context.Context, known *control.Mirror) error {
	h.changing.Lock()
	defer h.changing.Unlock()
	group := h.Group()
	left := h.remainingHosts(group)
	if 2*len(left) > len(group.Hosts) {
		return nil
	}
	err := h.replaceGroup(ctx, group, func(store *control.Store) error {
		_, err := store.RestoreKnown(ctx, known)
		return err
	})
	if err != nil {
		return err
	}

	// The next change of the control state would be refused until the mirror has reconnected and read
	// the new stream.
	return patience.Retry{Delay: retryInterval}.Do(ctx, func() error { return known.Fresh(ctx) })
}

// replaceGroup replaces a control group by a single new NATS server on this machine. The callback
// writes the control state to the new server before the change is committed. The caller holds
// h.changing.
func (h *Host) replaceGroup(ctx context.Context, group machines.Group, fill func(*control.Store) error) error {
	next := machines.Group{Edition: group.Edition + 1, Hosts: []machines.ID{h.net.Self()}}
	if err := h.prepare(ctx, next); err != nil {
		return err
	}

	store, end, err := h.openNext(ctx, next)
	if err != nil {
		return err
	}
	defer end()

	if err := fill(store); err != nil {
		return err
	}
	h.t.Logger.WarnContext(ctx, "this machine is now the only host of the control state, which it has restored from a copy")
	return h.net.SetGroup(next)
}

// Restore creates the NATS directory for a control group with a single host, from a copy of the
// control state. The machine that owns the data directory must not be running. The changes in the
// undone copies are never merged.
func Restore(ctx context.Context, dir string, group machines.Group, from io.Reader, undone ...*control.Copy) error {
	dir = serverDir(dir, group.Generation())
	if err := os.RemoveAll(dir); err != nil {
		return err
	}

	s, err := natsd.Start(natsd.Options{Dir: dir})
	if err != nil {
		return err
	}
	defer s.Shutdown()

	store, end, err := openStore(ctx, rpc.Options{InProcess: s.InProcess(), Name: "hangar control"}, control.StoreOptions{})
	if err != nil {
		return err
	}
	defer end()
	_, err = store.Supersede(ctx, from, undone...)
	return err
}
