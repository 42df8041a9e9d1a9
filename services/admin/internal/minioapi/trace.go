package minioapi

import (
	"hangar.example/hangar.git/services/internal/activity"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/audit"
)

// trace is one poll of the gateway that serves `mc admin trace`, for the requests of the other gateways. It
// returns only the fields that a trace shows.
func trace(c *call) (any, error) {
	watched := c.Ops.Reports.WatchRequests(c.ctx, activity.Watch{ID: c.in.Query.Get("watch"), Except: c.in.Query.Get("except")})
	out := adminv2.WatchedRequests{Watch: watched.Watch}
	for _, e := range watched.Entries {
		shown := audit.Entry{
			Time: e.Time, Operation: e.Operation, Actor: audit.Actor{Address: e.Address}, Bucket: e.Bucket,
			Status: e.Status, BytesIn: e.BytesIn, BytesOut: e.BytesOut, Millis: e.Millis, Gateway: e.Gateway,
		}
		if len(e.Objects) == 1 {
			shown.Objects = e.Objects
		}
		out.Entries = append(out.Entries, shown)
	}
	return out, nil
}
