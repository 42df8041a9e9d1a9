// Package lease selects the process that runs a cluster-wide job. A lease belongs to one of the
// live processes that are eligible for the job. The holder is computed from the list of live
// processes and is never stored, so a lease costs no writes and needs no quorum.
//
// Processes with different lists of live processes, as during a partition, select different
// holders. A job that runs under a lease must therefore be safe to run twice. See docs/adr/0060.
package lease

import (
	"bytes"
	"slices"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// Lease is the right to run one job. The eligible process that started first holds the lease, so
// starting another process does not move the job.
type Lease struct {
	service string
	// eligible, unless nil, is an additional condition that a process of the service must meet to
	// hold the lease.
	eligible func(nodeapi.Node) bool
	// byID ranks processes by id alone, as released versions do for some jobs. If an old and a new
	// process ranked the candidates differently, each could leave the job to the other.
	byID bool
}

// Lifecycle is the lease for aborting multipart uploads by lifecycle rules.
func Lifecycle() Lease { return Lease{service: "admin", byID: true} }

// Keyring is the lease for assigning re-encryption and purging plaintext revisions of the control
// state. The holder needs one of the root keys with the given ids.
func Keyring(rootKeys []string) Lease {
	return Lease{service: "admin", byID: true, eligible: func(n nodeapi.Node) bool { return overlap(n.Seals, rootKeys) }}
}

// Events is the lease for sending event notifications. The holder must know one of the given
// notification targets.
func Events(targets []string) Lease {
	return Lease{service: "admin", eligible: func(n nodeapi.Node) bool { return overlap(n.Targets, targets) }}
}

// Alerts is the lease for sending alerts to the destination with the given id.
func Alerts(destination string) Lease {
	return Lease{service: "admin", eligible: func(n nodeapi.Node) bool { return slices.Contains(n.Alerts, destination) }}
}

// Reencryption is the lease for encrypting data that was stored in plaintext. The holder needs one
// of the root keys with the given ids.
func Reencryption(rootKeys []string) Lease {
	return Lease{service: "gateway", eligible: func(n nodeapi.Node) bool { return overlap(n.Seals, rootKeys) }}
}

// Sweep is the lease for removing orphaned block lists.
func Sweep() Lease { return Lease{service: "gateway"} }

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(s string) bool { return slices.Contains(b, s) })
}

// Candidates returns the ids of the live processes that are eligible for the lease, starting with
// the holder.
func (l Lease) Candidates(live []nodeapi.Node) (ids []object.NodeID) {
	eligible := slices.DeleteFunc(slices.Clone(live), func(n nodeapi.Node) bool {
		return n.Service != l.service || n.RequestsOnly || l.eligible != nil && !l.eligible(n)
	})
	slices.SortFunc(eligible, func(a, b nodeapi.Node) int {
		if age := a.Started.Compare(b.Started); age != 0 && !l.byID {
			return age
		}
		return bytes.Compare(a.ID[:], b.ID[:])
	})
	for _, n := range eligible {
		ids = append(ids, n.ID)
	}
	return ids
}

// Holder returns the lease holder as seen by the calling process, which must be able to run the
// job. If the caller is not yet in the list of live processes, as just after a start, the caller
// counts as the newest candidate.
func (l Lease) Holder(self object.NodeID, live []nodeapi.Node) object.NodeID {
	ids := l.Candidates(live)
	if len(ids) == 0 || l.byID && bytes.Compare(self[:], ids[0][:]) < 0 {
		return self
	}
	return ids[0]
}
