package minioadmin

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/rows/audit"
)

// remoteTrace reports the requests of the other gateways until ctx ends.
type remoteTrace func(ctx context.Context, report func(*audit.Entry))

// otherGateways polls an admin process on behalf of an access key. That process paces the polls.
func (a *API) otherGateways(keyID string) remoteTrace {
	return func(ctx context.Context, report func(*audit.Entry)) {
		if a.NodeID == "" {
			return
		}
		retry := patience.Retry{Delay: time.Second, MaxDelay: time.Minute, Notify: func(err error, _ time.Duration) {
			a.Log.WarnContext(ctx, "mc admin trace lacks the requests of other gateways", "error", err)
		}}

		var last watched
		for ctx.Err() == nil {
			next, err := patience.RetryValue(ctx, retry, func() (watched, error) { return a.pollTrace(ctx, keyID, last.Watch) })
			if err != nil {
				return // ctx has ended
			}
			last = next
			for i := range last.Entries {
				report(&last.Entries[i])
			}
		}
	}
}

// watched is the response to a poll. Watch identifies the live view in the next poll.
type watched struct {
	Watch   string        `json:"watch"`
	Entries []audit.Entry `json:"entries"`
}

func (a *API) pollTrace(ctx context.Context, keyID, watch string) (w watched, err error) {
	answer, err := a.Management.Manage(ctx, adminapi.ManagementCall{
		KeyID: keyID, Method: http.MethodGet, Command: "trace", Query: url.Values{"watch": {watch}, "except": {a.NodeID}},
	})
	if err != nil {
		return w, err
	}
	if answer.Status != http.StatusOK {
		return w, fmt.Errorf("the admin process, which may be of an earlier release, responded with status %d", answer.Status)
	}
	err = json.Unmarshal(answer.Body, &w)
	return w, err
}

// offerRemote queues a request of another gateway, which reports no method, query or headers.
func (f *follower) offerRemote(e *audit.Entry) {
	path := "/" + e.Bucket
	if len(e.Objects) > 0 {
		path += "/" + e.Objects[0].Key
	}
	path = (&url.URL{Path: path}).EscapedPath()
	took := time.Duration(e.Millis) * time.Millisecond

	out := traceEntry{Type: traceTypeS3, Node: e.Gateway, Function: "s3." + e.Operation, Time: e.Time, Path: path, Took: took}
	out.HTTP.Request.Time = e.Time
	out.HTTP.Request.Path = path
	out.HTTP.Request.Client = e.Address
	out.HTTP.Request.Headers = http.Header{"Host": {e.Gateway}}
	out.HTTP.Response.Time, out.HTTP.Response.Status = e.Time.Add(took), e.Status
	out.HTTP.Stats.In, out.HTTP.Stats.Out, out.HTTP.Stats.Latency = e.BytesIn, e.BytesOut, took
	line, err := json.Marshal(out)
	if err != nil {
		return // only for a time that JSON cannot represent
	}

	f.trace.mu.Lock()
	defer f.trace.mu.Unlock()
	if _, follows := f.trace.followers[f]; follows {
		f.offer(line, e.Status, took)
	}
}
