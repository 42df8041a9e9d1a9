package requestlog

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/cputime"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/activity"
	"hangar.example/hangar.git/services/internal/requestid"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/wire/span"
)

func newRecorder() *Recorder {
	return New(Options{Rows: metatest.NewRows(), Slow: time.Second, Host: "gateway-1", Log: slog.New(slog.DiscardHandler)})
}

func TestRecordedKinds(t *testing.T) {
	deletion := func(o *webapi.Outcome, results ...string) {
		o.Op, o.Status, o.About.Writes = "DeleteObjects", 200, true
		for i, result := range results {
			o.About.Batch = append(o.About.Batch, audit.Object{Key: strconv.Itoa(i), Error: result})
		}
	}
	gigabyte := func(o *webapi.Outcome) { o.Took, o.Out = time.Minute, 1<<30 }

	for name, tc := range map[string]struct {
		change  func(*webapi.Outcome)
		kinds   string
		section activity.Section // of a failure
	}{
		"ordinary":          {change: func(*webapi.Outcome) {}},
		"not modified":      {change: func(o *webapi.Outcome) { o.Status = 304 }},
		"slow":              {change: func(o *webapi.Outcome) { o.Took = 2 * time.Second }, kinds: "slow"},
		"long poll":         {change: func(o *webapi.Outcome) { o.Op, o.Took = "PollItem", time.Minute }},
		"large download":    {change: gigabyte},
		"missing":           {func(o *webapi.Outcome) { o.Status = 404 }, "failed", activity.Routine},
		"slowly missing":    {func(o *webapi.Outcome) { o.Status, o.Took = 404, time.Minute }, "failed slow", activity.Slow},
		"unavailable":       {func(o *webapi.Outcome) { o.Status = 503 }, "failed", activity.Failed},
		"error after a 200": {func(o *webapi.Outcome) { o.About.Error = "InternalError" }, "failed", activity.Failed},
		"client left":       {func(o *webapi.Outcome) { o.About.From.Aborted(io.ErrClosedPipe) }, "failed", activity.Routine},
		"block lost":        {func(o *webapi.Outcome) { o.About.From.Aborted(fault.New(fault.Corrupt, "lost")) }, "failed", activity.Failed},
		"batch":             {change: func(o *webapi.Outcome) { deletion(o, "", "") }, kinds: "deleted"},
		"partial batch":     {func(o *webapi.Outcome) { deletion(o, "", "SlowDown") }, "deleted failed", activity.Failed},
		"failed batch":      {func(o *webapi.Outcome) { deletion(o, "SlowDown") }, "failed", activity.Failed},
		"stranger": {func(o *webapi.Outcome) {
			o.Status, o.About.Key, o.About.From.Denial = 403, nil, &httpd.Denial{}
		}, "failed denied", activity.Anonymous},
		"wrong secret": {func(o *webapi.Outcome) {
			o.Status, o.About.Key, o.About.From.Denial = 403, nil, &httpd.Denial{ClaimedKey: "GK1"}
		}, "failed denied", activity.Failed},
		"large download that stalls": {change: func(o *webapi.Outcome) {
			gigabyte(o)
			o.About.From.StartTiming(t.Context())
			o.About.From.Timing.Add(&span.NodeTime{Longest: 20 * time.Second})
		}, kinds: "slow"},
	} {
		r, o := newRecorder(), download()
		tc.change(o)
		r.Record(o)

		found := require.Value(r.Answer(activity.Query{Search: &activity.Search{Limit: 10}}))(t).Found.Entries
		if len(found) != min(len(tc.kinds), 1) {
			t.Errorf("%s: got %v, want a request as %q", name, found, tc.kinds)
		}
		for _, e := range found {
			if got := strings.Join(e.Kinds, " "); got != tc.kinds || len(e.Objects) != max(len(o.About.Batch), 1) {
				t.Errorf("%s: got %q with the objects %v, want %q with all objects", name, got, e.Objects, tc.kinds)
			}
		}
		if v := r.judge(o); v.failed && failureSection(o, v) != tc.section {
			t.Errorf("%s: got section %d, want %d", name, failureSection(o, v), tc.section)
		}
	}
}

func TestCauseIsRecordedOnlyForServerErrors(t *testing.T) {
	for status, want := range map[int]string{403: "", 503: "internal"} {
		var e audit.Entry
		explainFailure(&e, &httpd.Failure{Answer: &webapi.Error{Code: webapi.Code{Status: status}, Detail: "a hint"}, Cause: errors.New("internal")})
		if e.Cause != want || e.Message != "a hint" {
			t.Errorf("status %d: got the cause %q and the message %q, want %q and the hint", status, e.Cause, e.Message, want)
		}
	}
}

func TestEscapedPresignedURLLosesItsSignature(t *testing.T) {
	r, o := newRecorder(), download()
	o.Status, o.About.Object.Key = 403, "cat.jpg?X-Amz-Security-Token=s3cr3t&X-Amz-Expires=60&X-Amz-Signature=s3cr3t"
	r.Record(o)

	const want = "cat.jpg?X-Amz-Security-Token=XXXX&X-Amz-Expires=60&X-Amz-Signature=XXXX"
	found := require.Value(r.Answer(activity.Query{Search: &activity.Search{Limit: 10}}))(t).Found.Entries
	if len(found) != 1 || found[0].Objects[0].Key != want {
		t.Errorf("got %v, want one request for %s", found, want)
	}
}

// BenchmarkRecord measures the CPU time that the request record adds to a request with one call to a
// node, including the compression of pages.
func BenchmarkRecord(b *testing.B) {
	for _, op := range []string{"GetObject", "DeleteObject"} {
		b.Run(op, func(b *testing.B) {
			r, o := newRecorder(), download()
			o.Op, o.About.Writes = op, op == "DeleteObject"
			ctx, stop := context.WithCancel(b.Context())
			stop()

			start, n := cputime.Process(), 0
			for b.Loop() {
				o.About.From.ID = requestid.New(time.Now())
				timing := span.TimingOf(o.About.From.StartTiming(ctx))
				began := timing.BeginCall()
				now := timing.Elapsed()
				timing.Add(&span.NodeTime{Calls: 1, Longest: now - began})
				timing.EndCall(now)
				o.Responded = timing.Elapsed()
				r.Record(o)

				n++
				if n%10_000 == 0 { // Run stores what waits, and returns because ctx has ended
					require.NoError(b, r.Requests.Run(ctx))
				}
			}
			b.ReportMetric(float64(cputime.Process()-start)/float64(n), "cpu-ns/op")
		})
	}
}
