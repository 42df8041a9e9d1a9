package requestlog

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/failednodes"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/activity"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/audit"
)

const (
	// slowBytesPerSecond is the speed of a transfer that adds nothing to a request's slowness.
	slowBytesPerSecond = 10 << 20
	// maxFailedObjects bounds the failed objects of one request. Only a tar archive can have more.
	maxFailedObjects = 1000
	// statusClientLeft is the status of a request whose client disconnected.
	statusClientLeft = 499
)

// verdict says why a request belongs in the request record.
type verdict struct{ failed, denied, slow, deleted bool }

func (r *Recorder) judge(o *webapi.Outcome) (v verdict) {
	a := &o.About
	failures := 0
	for i := range a.Batch {
		if a.Batch[i].Error != "" {
			failures++
		}
	}

	refused := o.Status >= http.StatusBadRequest || a.Error != ""
	v.denied = a.From.Denial != nil
	v.failed = refused || v.denied || failures > 0 || a.From.Failure != nil
	v.deleted = !refused && a.Writes && strings.HasPrefix(o.Op, "Delete") && (failures == 0 || failures < len(a.Batch))
	if limit := r.o.Slow; limit > 0 && o.Took >= limit && !o.Waits() {
		transfer := time.Duration(float64(o.In+o.Out) / slowBytesPerSecond * float64(time.Second))
		v.slow = o.Took >= limit+transfer || a.From.Timing.Longest() >= limit
	}
	return v
}

// kinds returns the values of audit.Entry.Kinds.
func (v verdict) kinds() (all []string) {
	if v.deleted {
		all = append(all, audit.KindDeleted)
	}
	if v.failed {
		all = append(all, audit.KindFailed)
	}
	if v.denied {
		all = append(all, audit.KindDenied)
	}
	if v.slow {
		all = append(all, audit.KindSlow)
	}
	return all
}

// Record adds a request to the request record if it failed, was slow or deleted something, and
// passes it to the live views. Observe includes it.
func (r *Recorder) Record(o *webapi.Outcome) {
	if o.About.From == nil {
		return
	}
	v := r.judge(o)
	watched := r.Watchers.Active()
	if v == (verdict{}) && !watched {
		return
	}

	// The wall clock also made the request's id, by which a search finds the time.
	began := time.Now().Add(-o.Took)
	if watched {
		r.Watchers.Add(r.explain(began, o, v, true))
	}

	// A batch that partly failed is in two sections, each with its own objects.
	if v.deleted {
		r.add(activity.Deleted, began, o, v)
	}
	if v.failed {
		r.add(failureSection(o, v), began, o, v)
	}
	if v.slow && !v.failed && !v.deleted {
		r.add(activity.Slow, began, o, v)
	}
}

func (r *Recorder) add(s activity.Section, began time.Time, o *webapi.Outcome, v verdict) {
	r.Requests.Add(s, func() audit.Entry {
		e := r.explain(began, o, v, v.failed || v.slow)
		if len(o.About.Batch) == 0 {
			return e
		}

		if v.failed && e.Error == "" {
			e.Objects = slices.DeleteFunc(slices.Clone(e.Objects), func(one audit.Object) bool { return (one.Error == "") != (s == activity.Deleted) })
		}
		if s != activity.Deleted {
			e.Objects = e.Objects[:min(len(e.Objects), maxFailedObjects)]
		}
		return e
	})
}

// failureSection returns the section for a failed request.
func failureSection(o *webapi.Outcome, v verdict) activity.Section {
	from := o.About.From
	if o.About.Key == nil && (from.Denial == nil || from.Denial.ClaimedKey == "") {
		return activity.Anonymous
	}

	var routine bool
	switch o.Status {
	case http.StatusNotFound, http.StatusConflict, http.StatusPreconditionFailed, http.StatusRequestedRangeNotSatisfiable, statusClientLeft:
		routine = true
	default:
		routine = from.Failure != nil && from.Failure.Answer == nil && !storageFailed(from.Failure.Cause)
	}

	switch {
	case !routine || v.denied:
		return activity.Failed
	case v.slow:
		return activity.Slow
	}
	return activity.Routine
}

// storageFailed reports whether a response was aborted by the store, and not by its client.
func storageFailed(err error) bool {
	_, ours := errors.AsType[*fault.Error](err)
	return ours && fault.KindOf(err) != fault.Canceled
}

// explain describes a request for the record. Without details it leaves out the parameters and the
// timing, which would double the cost of recording an ordinary deletion.
func (r *Recorder) explain(began time.Time, o *webapi.Outcome, v verdict, details bool) audit.Entry {
	from := o.About.From
	e := entryOf(began, o)
	e.Kinds, e.Gateway = v.kinds(), r.o.Host
	if o.Span.IsSampled() {
		e.TraceID = o.Span.TraceID().String()
	}
	if !details {
		return e
	}

	e.Timing = timingOf(o)
	if parameters := parametersOf(from); len(parameters) > 0 {
		e.Input = parameters
	}
	if from.Denial != nil {
		e.Key = cmp.Or(e.Key, from.Denial.ClaimedKey)
	}
	if from.Failure != nil {
		explainFailure(&e, from.Failure)
	}
	if v.failed && len(o.About.Batch) == 0 {
		hideSignatures(&e)
	}
	return e
}

// signatureParameter matches the secret parameters of a presigned URL.
var signatureParameter = regexp.MustCompile(`(?i)((?:signature|security-token)(?:=|%3D))[^&\s"]+`)

// hideSignatures is for a presigned URL that was escaped once too often. Its query becomes a part of
// the object's key, and a reader of the record could restore the URL from that.
func hideSignatures(e *audit.Entry) {
	texts := []*string{&e.Source, &e.Message, &e.Reason, &e.Cause}
	for i := range e.Objects {
		texts = append(texts, &e.Objects[i].Key)
	}
	for _, text := range texts {
		if strings.ContainsAny(*text, "=%") { // much cheaper than the pattern
			*text = signatureParameter.ReplaceAllString(*text, "${1}XXXX")
		}
	}
}

// explainFailure adds the error. The internal error of a client's mistake is left out, because it may
// quote a secret that was sent in the wrong place.
func explainFailure(e *audit.Entry, f *httpd.Failure) {
	answer, answered := errors.AsType[*webapi.Error](f.Answer)
	switch {
	case answered:
		e.Message = answer.Text()
	case storageFailed(f.Cause):
		e.Error, e.Message = "ResponseAborted", "The store failed after the response had begun."
	default:
		e.Error, e.Message = "ResponseAborted", "The client disconnected or stalled before the end of the response."
	}

	if f.Cause != nil && (!answered || answer.Status >= http.StatusInternalServerError) {
		e.Cause, e.FailedNodes = f.Cause.Error(), failednodes.Of(f.Cause)
	}
}

// recordedParameters are the query parameters that describe a request, and hold no secret.
var recordedParameters = []string{"prefix", "delimiter", "max-keys", "uploadId", "partNumber"}

func parametersOf(r *httpd.Request) map[string]string {
	all := map[string]string{}
	set := func(name, value string) {
		if value != "" {
			all[name] = audit.Clip(value)
		}
	}

	set("host", r.Host)
	set("range", r.Header("Range"))
	query, _ := url.ParseQuery(r.RawQuery) // the result has the parameters that are well-formed
	for _, name := range recordedParameters {
		set(name, query.Get(name))
	}
	return all
}

func timingOf(o *webapi.Outcome) *audit.Timing {
	from := o.About.From
	if from.Timing == nil {
		return nil
	}

	waited, nodes := from.Timing.Nodes()
	t := &audit.Timing{QueueMicros: from.Queued().Microseconds(), BodyMicros: from.Body.Waited().Microseconds(), NodesMicros: waited.Microseconds()}
	if o.Responded > 0 {
		t.ResponseMicros = max(o.Took-o.Responded, 0).Microseconds()
	}
	for _, n := range nodes {
		t.Nodes = append(t.Nodes, audit.NodeTime{
			Node: n.Node.String(), Service: n.Service, Calls: n.Calls, Failed: n.Failed, Unanswered: n.Unanswered,
			Micros: n.Total.Microseconds(), LongestMicros: n.Longest.Microseconds(), Operation: n.Operation,
		})
	}
	slices.SortStableFunc(t.Nodes, func(a, b audit.NodeTime) int { return cmp.Compare(b.LongestMicros, a.LongestMicros) })
	return t
}
