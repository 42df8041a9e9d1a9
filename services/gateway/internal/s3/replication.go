package s3

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/replication"
)

// ReplicationStatus returns the progress and backlog of one replication target of a bucket.
type ReplicationStatus func(context.Context, metaapi.Scope, *catalog.Bucket, *catalog.Remote) (replication.Status, error)

// replicationMetrics is MinIO's JSON format for `mc replicate status`.
type replicationMetrics struct {
	// Uptime is the period that the replication counters cover, in seconds.
	Uptime  int64 `json:"uptime"`
	Current struct {
		replicationStats
		Targets map[string]replicationStats `json:"Stats"`
		Queued  struct {
			Now amount `json:"curr"`
		} `json:"queued"`
	} `json:"currStats"`
}

type replicationStats struct {
	Versions int64 `json:"replicationCount"`
	Bytes    int64 `json:"completedReplicationSize"`
	// Limit is in bytes per second, despite its JSON name.
	Limit  int64 `json:"limitInBits,omitempty"`
	Failed struct {
		Totals amount `json:"totals"`
	} `json:"failed"`
}

type amount struct {
	Count int64 `json:"count"`
	Bytes int64 `json:"bytes"`
}

func (f *replicationStats) add(s *replication.Status) {
	f.Versions, f.Bytes = f.Versions+s.Versions, f.Bytes+s.Bytes
	f.Failed.Totals.Count, f.Failed.Totals.Bytes = f.Failed.Totals.Count+s.Refused.Changes, f.Failed.Totals.Bytes+s.Refused.Bytes
}

// removalStatus returns the HTTP status for the removal of a bucket setting. MinIO's clients treat
// S3's status 204 as a failure of DeleteBucketReplication.
func (c *call) removalStatus() int {
	if c.route.op == "DeleteBucketReplication" && strings.HasPrefix(c.header("User-Agent"), "MinIO") {
		return http.StatusOK
	}
	return http.StatusNoContent
}

func (a *API) getReplicationMetrics(c *call) (*httpd.Response, error) {
	if len(c.bucket.Replication) == 0 {
		return nil, fail(configurations["replication"].Code, "")
	}

	var m replicationMetrics
	m.Current.Targets = map[string]replicationStats{}
	for i := range c.bucket.Remotes {
		r := &c.bucket.Remotes[i]
		s, err := a.Replication(c.ctx, c.scope(), c.bucket, r)
		if err != nil {
			return nil, err
		}

		var own replicationStats
		if rate := r.Limit.Sends(a.Now()); rate != nil {
			own.Limit = *rate / 8
		}

		own.add(&s)
		m.Current.add(&s)
		m.Current.Targets[r.ARN()] = own
		m.Current.Queued.Now.Count += s.Waiting.Changes
		m.Current.Queued.Now.Bytes += s.Waiting.Bytes
		m.Uptime = max(m.Uptime, int64(a.Now().Sub(r.Created).Seconds()))
	}

	body, err := json.Marshal(&m)
	if err != nil {
		return nil, err
	}
	return c.respondBody("application/json", body), nil
}
