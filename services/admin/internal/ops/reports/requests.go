package reports

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/services/internal/activity"
	"hangar.example/hangar.git/services/internal/requestid"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/audit"
)

const (
	// maxDenials is the number of denials in a response.
	maxDenials = 50
	// recordTimeout bounds a search of the stored record. During an outage of the metadata nodes, the
	// entries in the gateways' memory are returned after it.
	recordTimeout = 10 * time.Second
	// watchPause is the time between two polls of a live view.
	watchPause = time.Second
	// idMargin widens the search around the minute of a request id, for clocks that were adjusted
	// and for the count of dropped requests, which is stored up to a minute later.
	idMargin = 2 * time.Minute
)

// resolve completes a filter whose bucket is a name or an id, and narrows it to the time of its
// request id. It reports false if nothing can match.
func (o *Ops) resolve(f *audit.Filter) bool {
	if id, ok := o.bucketID(f.Bucket); ok {
		f.BucketID = id.String()
	}
	if f.ID == "" {
		return true
	}

	f.ID = strings.ToUpper(f.ID)
	minute, ok := requestid.Minute(f.ID, time.Now())
	f.Since = minute.Add(-idMargin)
	if end := minute.Add(time.Minute + idMargin); f.Until.IsZero() || f.Until.After(end) {
		f.Until = end
	}
	return ok
}

// Requests searches the request record, newest first. Failures become warnings, so that the record
// explains an outage while it lasts.
func (o *Ops) Requests(ctx context.Context, s activity.Search) adminv2.Requests {
	out := adminv2.Requests{Entries: []audit.Entry{}}
	if !o.resolve(&s.Filter) {
		return out
	}

	var found audit.Found
	reports, warnings := o.queryGateways(ctx, activity.Query{Search: &s})
	for _, r := range reports {
		found = audit.Merge(s.Limit, found, *r.Found)
	}

	ctx, cancel := context.WithTimeout(ctx, recordTimeout)
	defer cancel()
	stored, err := o.storedRequests(ctx, s)
	found = audit.Merge(s.Limit, found, stored)
	gaps := s.Dropped(found)
	if err == nil {
		gaps, err = s.Gaps(ctx, o.Rows, found)
	}
	if err != nil {
		warnings = append(warnings, fmt.Sprintf("the stored record cannot be read, so only the requests in the gateways' memory are certain to be shown: %v", err))
	}

	out.Entries = append(out.Entries, found.Entries...)
	out.Next, out.Hosts, out.Warnings = found.Next, o.hostsOf(found.Entries), warnings
	for _, g := range gaps {
		out.Gaps = append(out.Gaps, adminv2.RequestGap(g))
	}
	return out
}

// storedRequests searches the rows of the record. For a request id that the record lacks, it also
// searches the audit log of requests, which may have ordinary requests.
func (o *Ops) storedRequests(ctx context.Context, s activity.Search) (audit.Found, error) {
	if err := ops.NeedRows(o.Rows); err != nil {
		return audit.Found{}, err
	}
	found, err := s.Stored(ctx, o.Rows)
	if err != nil || s.Filter.ID == "" || s.Filter.Kind != "" || len(found.Entries) > 0 {
		return found, err
	}
	audited, err := audit.Latest(ctx, o.Rows, []audit.Log{audit.Requests}, s.Filter, s.Limit)
	return audit.Merge(s.Limit, found, audited), err
}

// Denials returns the latest denied requests, oldest first, or the one with the given id.
func (o *Ops) Denials(ctx context.Context, requestID string) adminv2.Denials {
	out := adminv2.Denials{Entries: []audit.Entry{}}
	s := activity.Search{Filter: audit.Filter{ID: requestID, Kind: audit.KindDenied}, Limit: maxDenials}
	for s.Limit > 0 && len(out.Warnings) == 0 {
		found := o.Requests(ctx, s)
		out.Entries, out.Warnings = append(out.Entries, found.Entries...), found.Warnings
		if found.Next.IsZero() {
			break
		}
		s.Filter.Until, s.Limit = found.Next, maxDenials-len(out.Entries)
	}

	slices.Reverse(out.Entries)
	for i := range out.Entries { // a batch is shown with the object that its reason is about
		e := &out.Entries[i]
		first := max(slices.IndexFunc(e.Objects, func(one audit.Object) bool { return one.Error == "AccessDenied" }), 0)
		e.Objects = e.Objects[first:min(first+1, len(e.Objects))]
	}
	return out
}

// WatchRequests returns the requests that have ended since the previous call with the same watch
// id, after a pause that paces the client. Without an id it starts a live view.
func (o *Ops) WatchRequests(ctx context.Context, w activity.Watch) adminv2.WatchedRequests {
	continued := w.ID != ""
	if continued {
		patience.Doze(ctx, watchPause, nil)
	}
	w.ID = cmp.Or(w.ID, rand.Text())
	o.resolve(&w.Filter)
	reports, warnings := o.queryGateways(ctx, activity.Query{Watch: &w})

	out := adminv2.WatchedRequests{Watch: w.ID, Entries: []audit.Entry{}, Warnings: warnings}
	for _, r := range reports {
		out.Entries = append(out.Entries, r.Watched.Entries...)
		out.Skipped += r.Watched.Skipped
		if continued && r.Watched.Started {
			out.Warnings = append(out.Warnings, "a gateway has joined the live view only now, so its earlier requests are missing")
		}
	}
	slices.SortStableFunc(out.Entries, func(a, b audit.Entry) int { return a.Time.Compare(b.Time) })
	out.Hosts = o.hostsOf(out.Entries)
	return out
}

// hostsOf returns the host names of the nodes in the entries, by node id.
func (o *Ops) hostsOf(entries []audit.Entry) map[string]string {
	named := map[string]bool{}
	for i := range entries {
		for _, id := range entries[i].FailedNodes {
			named[id] = true
		}
		if t := entries[i].Timing; t != nil {
			for _, n := range t.Nodes {
				named[n.Node] = true
			}
		}
	}

	hosts := map[string]string{}
	for _, n := range o.Fleet.Cached() {
		if id := n.ID.String(); named[id] {
			hosts[id] = n.Hostname
		}
	}
	return hosts
}
