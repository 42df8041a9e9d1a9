package controlrestore

import (
	"bytes"
	"context"
	"slices"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// If the machine that runs NATS and the admin process is rolled back to a snapshot, both have a
// stale control state. Only storage nodes on other machines then have the latest control state.

// fetchAttempts bounds the attempts to fetch a node's copy of the control state. Several attempts
// may be needed, because a node writes a change to its export file shortly after it has seen the
// change.
const fetchAttempts = 10

// restoreFromStorageNode restores the control state from the storage node with the newest copy, if
// that copy is certainly the latest.
func (s *Restorer) restoreFromStorageNode(ctx context.Context, f *survey) (err error) {
	from, err := f.bestSource()
	if err != nil {
		return err
	}

	retry := patience.Retry{Delay: recoveryPollInterval, Attempts: fetchAttempts}
	rev, err := patience.RetryValue(ctx, retry, func() (catalog.Revision, error) { return s.restoreCopyOf(ctx, f, from) })
	if err != nil {
		return err
	}

	s.Log.WarnContext(ctx, "NATS held an old control state: the latest one is restored from the copy of a storage node",
		"node", from.ID.String(), "service", from.Service, "revision", rev)
	return s.Mirror.WaitRevision(ctx, rev)
}

// bestSource returns a storage node that has seen the highest control state revision, if that
// revision is higher than this process's revision. If another admin process has a higher revision
// or a lower id, bestSource fails, which leaves the restore to that process.
func (f *survey) bestSource() (from nodeapi.Starting, err error) {
	cluster, newest := f.cluster, f.revision
	for _, o := range f.others {
		if o.Known.Cluster == cluster {
			newest = max(newest, o.Known.Revision)
		}
	}

	for _, o := range f.others {
		switch {
		case o.Known.Cluster != cluster || cluster == "":
		case o.Service == "admin" && (o.Known.Revision > f.revision || slices.Compare(o.ID[:], f.self[:]) < 0):
			return from, fault.New(fault.Conflict, "admin process %s is responsible for restoring the control state", o.ID)
		case o.Known.Revision == newest && newest > f.revision && slices.Contains(catalog.StorageServices, o.Service):
			from = o
		}
	}

	if from.ID.IsZero() {
		return from, fault.New(fault.NotFound, "no storage node has the latest state")
	}
	return from, nil
}

// restoreCopyOf restores a node's copy of the control state, unless another process may have seen a
// later revision.
func (s *Restorer) restoreCopyOf(ctx context.Context, f *survey, from nodeapi.Starting) (catalog.Revision, error) {
	export, err := nodeapi.Remote{Caller: s.Conn, Service: from.Service, Node: from.ID}.ControlCopy(ctx)
	if err != nil {
		return 0, err
	}

	c, err := control.DecodeCopy(bytes.NewReader(export))
	if err != nil {
		return 0, err
	}
	if c.Cluster != f.cluster || c.Revision < from.Known.Revision {
		return 0, fault.New(fault.Unavailable, "the copy of storage node %s ends at revision %d, and %d is known", from.ID, c.Revision, from.Known.Revision)
	}

	for _, m := range c.Members() {
		if !f.answered(m) {
			return 0, fault.New(fault.Unavailable, "storage node %s is unreachable and may have a newer copy", m)
		}
	}
	return s.Store.Restore(ctx, bytes.NewReader(export), false)
}

// answered reports whether a node has reported its revision of this cluster's control state.
func (f *survey) answered(node object.NodeID) bool {
	return slices.ContainsFunc(f.others, func(o nodeapi.Starting) bool { return o.ID == node && o.Known.Cluster == f.cluster })
}
