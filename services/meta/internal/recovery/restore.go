package recovery

import (
	"path/filepath"

	"hangar.example/hangar.git/services/meta/internal/snapshot"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Restore makes a data directory of a snapshot: the node as it was then, with its
// id. format is the newest format of the data directory that the caller reads.
// lastCopy says that no other node holds newer rows of it. Where others do, a
// node that went back in time would break what the others rest on: it must come
// back as a new one, which they fill. So without lastCopy only a snapshot of a
// cluster without copies is taken. Errors: Precondition (that), NotFound (from is
// no snapshot), Invalid (of a newer format), AlreadyExists (to is not empty),
// StorageFull.
func Restore(from, to string, format int, lastCopy bool) (snapshot.About, error) {
	about, err := snapshot.Read(from)
	if err != nil {
		return about, err
	}
	if about.DataFormat > format {
		return about, fault.New(fault.Invalid, "the snapshot has format %d, but this version supports %d", about.DataFormat, format)
	}
	if about.ReplicationFactor > 1 && !lastCopy {
		return about, fault.New(fault.Precondition,
			"the cluster keeps %d copies of each row: replace the node by a new one, which the others fill", about.ReplicationFactor)
	}
	if err := snapshot.Restore(from, to); err != nil {
		return about, err
	}
	if err := datadir.WriteOwner(filepath.Join(to, snapshot.RowsDir), datadir.Owner{Cluster: about.Cluster, Node: about.Node}); err != nil {
		return about, err
	}
	return about, datadir.Restore(to, "meta", about.DataFormat, about.Node)
}

// RestoreEmpty makes the data directory of a node that held the last copy of its rows
// and lost them: the others go on with it, and everything else is to come from a
// backup. Errors: Invalid, AlreadyExists (to is not empty), Denied, StorageFull.
func RestoreEmpty(to string, format int, node object.NodeID) error {
	if node.IsZero() {
		return fault.New(fault.Invalid, "the node id is all zeros: give the id of the node that has lost its rows")
	}
	if err := snapshot.Empty(to); err != nil {
		return err
	}
	return datadir.Restore(to, "meta", format, node)
}
