package problems

import (
	"strings"

	"hangar.example/hangar.git/shared/cluster/control"
)

// Standby is the problem of a restored or copied store, or a restored bucket, that has not been promoted.
const Standby Name = "standby"

// checkStandby reports a store in standby, and the buckets in standby that have something to suspend.
func (h *Health) checkStandby(v *control.View) {
	const suspended = "replication, events, lifecycle rules, heartbeats, certificate orders and the original's backups are suspended"
	switch standby := v.Cluster.Standby; {
	case standby.Copied != "":
		h.add(Standby, "", "%s, so this store is in standby: %s", standby.Copied, suspended)
		return
	case v.Cluster.InStandby():
		h.add(Standby, "", "this store was restored from cluster %s and is in standby: %s", strings.Join(standby.Originals, " and "), suspended)
		return
	}

	for _, id := range v.Cluster.Standby.Buckets {
		if b := v.Bucket(id); b != nil && len(b.Replication)+len(b.Notifications)+len(b.Lifecycle) > 0 {
			h.add(Standby, "", "bucket %s was restored from another store and is in standby: its replication, events and lifecycle rules are suspended", v.BucketLabel(id))
		}
	}
}
