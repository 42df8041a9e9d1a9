// Package controlrestore restores the control state when NATS has lost it or holds a stale copy.
package controlrestore

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// NATS may have lost the control state, or hold a stale copy. The admin process then restores its
// own copy of the control state, or a newer copy from a storage node. A copy is restored only if it
// is certainly the latest: every storage node in the layout must answer, and no node may have seen
// a later revision. If the admin process cannot be certain, the operator has to restore the newest
// copy. A new cluster is created only if no process remembers an existing cluster.

const (
	recoveryPollInterval = 200 * time.Millisecond
	// newClusterWait is how long to wait, before creating a cluster, for storage nodes that might
	// remember an existing cluster.
	newClusterWait = 5 * time.Second
	// knownClusterWait is how long to wait for the storage nodes of an existing cluster.
	knownClusterWait = 15 * time.Second
	// recoveryDelay is how long the control state must be lost or stale before a running process
	// restores it, because an operator may already be fixing the problem.
	recoveryDelay = 2 * time.Second
	// lateNodesWait is how long after its start a process keeps querying storage nodes that have not
	// reported their control state revision.
	lateNodesWait = time.Minute
)

// Restorer checks and restores the control state for one admin process.
type Restorer struct {
	Conn   *rpc.Conn
	Store  *control.Store
	Mirror *control.Mirror
	Fleet  *fleet.Monitor
	Log    *slog.Logger
	Jobs   *work.Set
}

// survey holds the facts from which a process decides whether NATS has the latest control state.
type survey struct {
	self       object.NodeID
	doubt      error // the result of Mirror.Doubt
	hasCluster bool  // NATS holds a cluster
	revision   catalog.Revision
	cluster    string
	others     []nodeapi.Starting
	members    []object.NodeID // storage nodes in the last known layout
	expected   int             // metadata nodes that a new cluster needs
	waited     time.Duration
}

// verdict is the action that a process takes after checking whether NATS has the latest control
// state.
type verdict uint8

const (
	proceed verdict = iota
	wait
	restore
	refuse // comes with a reason
)

// decide chooses an action from the collected facts about the control state, and returns the
// reason. It does no I/O.
func (f *survey) decide() (v verdict, why string) {
	newest := nodeapi.Starting{Known: nodeapi.Known{Revision: f.revision}}
	informed, metadata := f.others[:0:0], 0
	for _, o := range f.others {
		if o.Service == "meta" {
			metadata++
		}
		if o.Known.Cluster == "" {
			continue
		}
		informed = append(informed, o)
		if o.Known.Cluster == f.cluster && o.Known.Revision > newest.Known.Revision {
			newest = o
		}
	}

	newerSeen := fmt.Sprintf("%s node %s has seen revision %d, this process %d", newest.Service, newest.ID, newest.Known.Revision, f.revision)
	switch {
	case f.doubt == nil && f.hasCluster && newest.ID.IsZero():
		return proceed, ""
	case f.doubt == nil && f.hasCluster:
		return after(f.waited, newClusterWait, refuse), "NATS holds an old copy of the control state: " + newerSeen
	case f.doubt == nil && f.cluster != "":
		return wait, "" // the mirror has not yet noticed that its cluster is gone
	case f.doubt == nil && len(informed) > 0:
		return refuse, fmt.Sprintf("NATS has lost the control state: %s node %s belongs to cluster %s", informed[0].Service, informed[0].ID, informed[0].Known.Cluster)
	case f.doubt == nil:
		if metadata >= f.expected {
			return proceed, ""
		}
		return after(f.waited, newClusterWait, proceed), ""
	case fault.Is(f.doubt, fault.Unavailable):
		return wait, control.Reason(f.doubt)
	case fault.Is(f.doubt, fault.Invalid) || len(f.members) == 0:
		return refuse, control.Reason(f.doubt)
	case !newest.ID.IsZero():
		return after(f.waited, knownClusterWait, refuse), control.Reason(f.doubt) + ", and the copy here is not the newest: " + newerSeen
	}

	for _, m := range f.members {
		if !f.answered(m) {
			return after(f.waited, knownClusterWait, refuse), fmt.Sprintf("%s, and storage node %s is unreachable and may have a newer copy", control.Reason(f.doubt), m)
		}
	}

	if slices.ContainsFunc(informed, f.precedes) {
		return wait, control.Reason(f.doubt)
	}
	return restore, control.Reason(f.doubt)
}

// precedes reports whether o is another admin process that takes precedence in restoring the
// control state. Two concurrent restores would overwrite each other.
func (f *survey) precedes(o nodeapi.Starting) bool {
	return o.Service == "admin" && o.Known.Cluster == f.cluster && o.Known.Revision >= f.revision && slices.Compare(o.ID[:], f.self[:]) < 0
}

// after returns the verdict v if the elapsed time has reached the given limit. Before the limit, it
// returns the verdict `wait`.
func after(waited, patience time.Duration, v verdict) verdict {
	if waited < patience {
		return wait
	}
	return v
}

// takeSurvey asks all processes which control state they have seen.
func (s *Restorer) takeSurvey(ctx context.Context) (f survey, err error) {
	f.self = s.Conn.Node()
	if f.others, err = nodeapi.WhoKnows(ctx, s.Conn.NATS(), "", s.Fleet.Silence()); err != nil {
		return f, err
	}
	if f.hasCluster, err = s.Store.Born(ctx); err != nil {
		return f, err
	}
	if f.hasCluster && s.Mirror.Doubt() == nil {
		if err := s.Mirror.WaitSynced(ctx); err != nil {
			return f, err
		}
	}

	f.doubt = s.Mirror.Doubt() // read last, so that the mirror has had time to catch up with the other processes
	f.cluster, f.revision = s.Mirror.Known()
	if l := s.Mirror.View().Layout; l != nil {
		for _, r := range l.Roles {
			f.members = append(f.members, r.Node)
		}
	}
	return f, nil
}

// Recall waits until NATS holds the latest control state, or until it is clear that no cluster
// exists yet. The parameter `copies` is the replication factor of a new cluster. If Recall cannot
// tell whether NATS has the latest control state, the error tells the operator how to recover.
func (s *Restorer) Recall(ctx context.Context, copies int) error {
	began := time.Now()
	for {
		f, err := s.takeSurvey(ctx)
		if err != nil {
			return err
		}

		f.expected = copies
		f.waited = time.Since(began)
		v, why := f.decide()
		switch v {
		case proceed:
			return nil
		case refuse:
			if err := s.restoreFromStorageNode(ctx, &f); err != nil {
				return fmt.Errorf("%s: %s (%w)", why, process.RestoreAdvice, err)
			}
		case restore:
			s.restore(ctx, why)
		}

		if err := patience.Sleep(ctx, recoveryPollInterval); err != nil {
			return fmt.Errorf("waiting for the control state (%s): %w", why, err)
		}
	}
}

// restore writes this process's copy of the control state to NATS. The next call of takeSurvey
// shows whether the write succeeded.
func (s *Restorer) restore(ctx context.Context, why string) {
	rev, err := s.Store.RestoreKnown(ctx, s.Mirror)
	if err != nil {
		s.Log.WarnContext(ctx, "the control state is not restored yet", "error", err)
		return
	}
	s.Log.WarnContext(ctx, "the control state is restored from this process's copy", "because", why, "revision", rev)
	if err := s.Mirror.WaitRevision(ctx, rev); err != nil {
		s.Log.WarnContext(ctx, "the restored control state is not visible yet", "error", err)
	}
}

// askLateNodes repeats the check of Recall for storage nodes that were offline at startup. After a
// restart of NATS, storage nodes may connect later than this process. askLateNodes reports whether
// all storage nodes have answered and no node has seen a later revision than NATS holds.
func (s *Restorer) askLateNodes(ctx context.Context, waited time.Duration) (agreed bool) {
	f, err := s.takeSurvey(ctx)
	if err != nil {
		s.Log.DebugContext(ctx, "cannot query the storage nodes for their control state yet", "error", err)
		return false
	}
	f.waited = waited
	v, why := f.decide()
	if v == refuse {
		if err := s.restoreFromStorageNode(ctx, &f); err != nil {
			s.Log.DebugContext(ctx, "the control state is not restored", "because", why, "error", err) // the nodes have logged a warning
		}
	}
	return v == proceed && !slices.ContainsFunc(f.members, func(m object.NodeID) bool { return !f.answered(m) })
}

// doubtPersists reports whether the control state is in doubt both now and after recoveryDelay.
func (s *Restorer) doubtPersists(ctx context.Context) bool {
	return s.Mirror.Doubt() != nil && patience.Sleep(ctx, recoveryDelay) == nil && s.Mirror.Doubt() != nil
}

// Run restores the control state when NATS loses it while this process runs.
func (s *Restorer) Run(ctx context.Context) error {
	began := time.Now()
	agreed := false
	lastInSync := began
	return s.Jobs.Repeat(ctx, "control-recovery", work.Schedule{Period: recoveryDelay}, func(ctx context.Context) error {
		if waited := time.Since(began); !agreed && waited < lateNodesWait && s.Mirror.Doubt() == nil {
			agreed = s.askLateNodes(ctx, waited)
		}
		if !s.doubtPersists(ctx) {
			lastInSync = time.Now()
			return nil
		}

		f, err := s.takeSurvey(ctx)
		if err != nil {
			s.Log.WarnContext(ctx, "the control state is not restored yet", "error", err)
			return err
		}

		f.waited = time.Since(lastInSync)
		switch v, why := f.decide(); v {
		case restore:
			s.restore(ctx, why)
		case refuse:
			if err := s.restoreFromStorageNode(ctx, &f); err != nil {
				return fmt.Errorf("%s: %w", why, err) // the mirror has logged a warning
			}
		}
		return nil
	})
}
