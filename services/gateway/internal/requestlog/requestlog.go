// Package requestlog records completed requests. Each request counts towards the usage of its
// access key and bucket, and is written to the audit log and the bucket's server access log if
// these are enabled. Failed, denied, slow and deleting requests also enter the request record.
// Requests never wait for the log writes.
package requestlog

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"

	"hangar.example/hangar.git/services/gateway/internal/trail"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/activity"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/forward"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/usage"
)

// Options configure a Recorder.
type Options struct {
	Rows    metaapi.Rows
	View    func() *control.View
	Audited trail.Audited
	// Targets are the event targets that receive the audit log.
	Targets []string
	// DeliverAfter is how long lines are buffered before their log object is stored.
	DeliverAfter time.Duration
	// Slow is the duration from which a request is recorded as slow; 0 records none.
	Slow time.Duration
	// Host is the gateway's host name.
	Host string
	Now  func() time.Time
	Log  *slog.Logger
}

// Recorder records the requests of one gateway. Safe for concurrent use.
type Recorder struct {
	activity.Gateway
	Traffic Traffic

	o       Options
	meter   *usage.Meter
	audit   *audit.Writer
	buckets *bucketLogs
	// refusals writes sign-ins and denied configuration changes to the audit log of administrative changes.
	refusals *audit.Attempts
}

// refusalLimits bound the audit entries for refused changes, per access key and in total.
var refusalLimits = audit.AttemptLimits{PerCaller: 100, Total: 1000}

// New returns a Recorder.
func New(o Options) *Recorder {
	if o.Now == nil {
		o.Now = time.Now
	}
	changes := audit.NewWriter(audit.Options{Rows: o.Rows, Log: audit.Changes, Targets: o.Targets, Logger: o.Log})
	r := &Recorder{
		refusals: audit.NewAttempts(changes, refusalLimits, o.Now),
		o:        o, meter: usage.NewMeter(o.Rows, o.Log), buckets: newBucketLogs(o),
		audit: audit.NewWriter(audit.Options{Rows: o.Rows, Log: audit.Requests, Targets: o.Targets, Logger: o.Log}),
	}
	r.Traffic.view, r.Traffic.buckets = o.View, map[object.BucketID]*bucketCounts{}
	r.Requests = activity.NewRecord(o.Rows, o.Log)
	r.meter.AfterFlush = func(ctx context.Context, now time.Time) error {
		r.Requests.StoreSoon()
		return r.Keys.Flush(ctx, o.Rows, o.View().Key, now)
	}
	return r
}

// KeyUsed implements access.Source.Used.
func (r *Recorder) KeyUsed(id string, generation int64) { r.Keys.Record(id, generation, r.o.Now()) }

// Run stores buffered records until ctx ends, and then flushes the rest. Run stores access log
// objects with the given Put function.
func (r *Recorder) Run(ctx context.Context, put Put) error {
	var all errgroup.Group
	all.Go(func() error { return r.meter.Run(ctx, r.o.Now) })
	all.Go(func() error { return r.audit.Run(ctx) })
	all.Go(func() error { return r.Requests.Run(ctx) })
	all.Go(func() error { return r.refusals.Run(ctx) })
	all.Go(func() error { return r.buckets.run(ctx, put) })
	return all.Wait()
}

// Observe records a completed request.
func (r *Recorder) Observe(o *webapi.Outcome) {
	r.Record(o)
	if o.Op == "AssumeRoleWithWebIdentity" && o.About.User.Subject != "" { // sign-ins are audited even if requests are not
		r.refusals.Add(o.About.User.Subject, entryOf(r.o.Now(), o))
	}

	audited := r.o.Audited == trail.All || r.o.Audited == trail.Writes && o.About.Writes || byAdministrator(&o.About)
	// Anonymous requests without a bucket come from health checks and scanners, and do not count as
	// usage.
	if o.About.Key == nil && o.About.Bucket == nil && !audited {
		return
	}

	now := r.o.Now()
	r.count(now, o)
	if audited {
		r.audit.Add(entryOf(now.Add(-o.Took), o))
	}
	if o.About.RefusedChange {
		r.Refused(o)
	}
	if b := o.About.Bucket; b != nil && b.Logging != nil && o.About.Via != audit.ViaK2V {
		r.buckets.add(now, o)
	}

	if from := o.About.CopiedFrom; from != nil && from.Bucket.Logging != nil {
		read := *o
		read.About.Bucket = from.Bucket
		read.About.BucketName = from.BucketName
		read.About.Object = from.Object
		read.Op = o.Op + sourceSuffix
		r.buckets.add(now, &read)
	}
}

// byAdministrator reports whether an administrator sent the request from the web console.
// Administrators' console requests are always audited.
func byAdministrator(a *webapi.About) bool {
	return a.Key != nil && a.Key.Token != nil && a.From.Header(forward.Header) != ""
}

// Refused adds a signed call that the gateway refused to the audit log of administrative changes.
// Calls that reach the admin service are recorded by that service.
func (r *Recorder) Refused(o *webapi.Outcome) { r.refusals.Add(o.About.Key.ID, entryOf(r.o.Now(), o)) }

func (r *Recorder) count(now time.Time, o *webapi.Outcome) {
	a := &o.About
	if a.Key == nil && a.Bucket == nil {
		return
	}

	l := usage.Line{Requests: 1, BytesIn: o.In, BytesOut: o.Out}
	if a.Key != nil {
		l.Key = a.Key.ID
		if a.Identity.Token == "" { // a service account has its own usage; temporary credentials count for their parent
			l.Key = a.Identity.KeyID
		}
	}

	if a.Bucket != nil {
		l.Bucket, l.Name = a.Bucket.ID, a.BucketName
		r.Traffic.count(a.Bucket.ID, o)
	}
	if o.Status >= http.StatusBadRequest {
		l.Failed = 1
	} else if a.Writes {
		l.Writes = 1
	}
	r.meter.Count(now, l)
}

func entryOf(began time.Time, o *webapi.Outcome) audit.Entry {
	a := &o.About
	e := audit.Entry{
		Time: began, ID: a.From.ID, Via: a.Via, Operation: o.Op, Bucket: a.BucketName, Objects: a.Batch, Source: a.Source,
		Status: o.Status, Error: a.Error, BytesIn: o.In, BytesOut: o.Out, Millis: o.Took.Milliseconds(),
	}
	e.Agent = a.From.Header("User-Agent")
	if a.Address.IsValid() {
		e.Address = a.Address.String()
	}
	if a.From.Denial != nil {
		e.Reason = a.From.Denial.Reason
	}

	user := a.User
	if user.Subject == "" && a.Identity != nil {
		user = session.UserOf(a.Identity.Token)
	}

	e.Subject, e.Person = user.Subject, user.Person
	if byAdministrator(a) {
		e.Via = audit.ViaConsole
	}

	if a.Key != nil && a.Key.Token != nil {
		e.Token, e.Name = a.Key.Token.ID, a.Key.Name
	} else if a.Key != nil {
		e.Key, e.Name = a.Identity.KeyID, a.Key.Name
		if e.Key != a.Key.ID {
			e.Parent = a.Key.ID
		}
	}

	if a.Bucket != nil {
		e.BucketID = a.Bucket.ID.String()
	}
	if len(a.Batch) == 0 && a.Object.Key != "" {
		e.Objects = []audit.Object{a.Object}
	}
	return e
}

// Lost returns the number of requests missing from the audit log and from access logs, because a
// queue overflowed or the target bucket refused a log object.
func (r *Recorder) Lost() (entries, lines int64) {
	entries, _ = r.audit.State()
	return entries, r.buckets.lost.Load()
}

// Warnings returns warnings for the logs that currently cannot be written.
func (r *Recorder) Warnings() []string {
	all := r.buckets.warnings()
	if _, err := r.audit.State(); err != nil {
		all = append(all, fmt.Sprintf("requests wait in memory for the audit log: %v", err))
	}
	return all
}
