package problems

import (
	"strings"

	"hangar.example/hangar.git/shared/cluster/control"
)

// Standby is the problem of a restored store or bucket that has not been promoted.
const Standby Name = "standby"

// checkStandby reports a store in standby, and the buckets in standby that have something to suspend.
func (h *Health) checkStandby(v *control.View) {
	if v.Cluster.InStandby() {
		h.add(Standby, "", "this store was restored from cluster %s and is in standby: replication, events, lifecycle rules, heartbeats, certificate orders and the original's backups are suspended",
			strings.Join(v.Cluster.Standby.Originals, " and "))
		return
	}

	for _, id := range v.Cluster.Standby.Buckets {
		if b := v.Bucket(id); b != nil && len(b.Replication)+len(b.Notifications)+len(b.Lifecycle) > 0 {
			h.add(Standby, "", "bucket %s was restored from another store and is in standby: its replication, events and lifecycle rules are suspended", v.BucketLabel(id))
		}
	}
}
