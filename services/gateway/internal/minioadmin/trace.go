package minioadmin

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// maxFollowers bounds the concurrent trace clients, because each occupies a request slot.
	maxFollowers = 8
	// backlog is the number of trace entries queued for a slow client. Further entries are dropped.
	backlog = 1024
	// heartbeat is the interval of the keep-alive writes, which detect a disconnected client.
	heartbeat = time.Second
	// traceTypeS3 is MinIO's trace type for S3 requests.
	traceTypeS3 = 1 << 2
	// redacted replaces values that may be secret.
	redacted = "*REDACTED*"
)

// Trace streams finished requests to `mc admin trace` clients. The zero value is ready to use.
type Trace struct {
	// Node is the name of this machine.
	Node string

	count     atomic.Int32 // number of connected trace clients
	mu        sync.Mutex
	followers map[*follower]struct{} // guarded by mu
	ended     bool                   // guarded by mu
}

// traceEntry is MinIO's JSON format for a traced request.
type traceEntry struct {
	Type     int           `json:"type"`
	Node     string        `json:"nodename"`
	Function string        `json:"funcname"`
	Time     time.Time     `json:"time"`
	Path     string        `json:"path"`
	Took     time.Duration `json:"dur"`
	HTTP     exchange      `json:"http"`
}

type exchange struct {
	Request struct {
		Time     time.Time   `json:"time"`
		Proto    string      `json:"proto"`
		Method   string      `json:"method"`
		Path     string      `json:"path"`
		RawQuery string      `json:"rawquery"`
		Headers  http.Header `json:"headers"`
		Client   string      `json:"client"`
	} `json:"request"`
	Response struct {
		Time   time.Time `json:"time"`
		Status int       `json:"statuscode"`
	} `json:"response"`
	Stats struct {
		In      int64         `json:"inputbytes"`
		Out     int64         `json:"outputbytes"`
		Latency time.Duration `json:"latency"`
	} `json:"stats"`
}

// Observe sends a finished request to the trace clients whose filters match it.
func (t *Trace) Observe(o webapi.Outcome) {
	if t.count.Load() == 0 || o.Request == nil {
		return
	}

	line, err := json.Marshal(t.describe(&o))
	if err != nil {
		return // only for a time that JSON cannot represent
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	for f := range t.followers {
		f.offer(line, o.Status, o.Took)
	}
}

// offer queues the line of a request that matches the client's filters. The caller must hold the trace's
// mu, and the client must be registered.
func (f *follower) offer(line []byte, status int, took time.Duration) {
	if f.errors && status < http.StatusBadRequest || took < f.threshold {
		return
	}
	select {
	case f.lines <- append(line, '\n'):
	default:
	}
}

func (t *Trace) describe(o *webapi.Outcome) traceEntry {
	r := o.Request
	end := time.Now()
	begin := end.Add(-o.Took)
	out := traceEntry{Type: traceTypeS3, Node: t.Node, Function: "s3." + o.Op, Time: begin, Path: r.RawPath, Took: o.Took}
	in := &out.HTTP.Request
	in.Time, in.Proto, in.Method, in.Path, in.Client = begin, "HTTP/1.1", r.Method, r.RawPath, cmp.Or(o.About.Address, r.Remote.Addr()).String()
	in.RawQuery = redactQuery(r.RawQuery)
	in.Headers = http.Header{"Host": {r.Host}}

	for _, f := range r.Headers {
		value := f.Value
		if !isSafe(f.Name) {
			value = redacted
		}
		in.Headers.Add(f.Name, value)
	}

	out.HTTP.Response.Time, out.HTTP.Response.Status = end, o.Status
	out.HTTP.Stats.In, out.HTTP.Stats.Out, out.HTTP.Stats.Latency = o.In, o.Out, o.Took
	return out
}

// safeNames are the headers and query parameters whose values a trace shows. Other headers and
// parameters may contain signatures, SSE-C keys, cookies or passwords.
var safeNames = strings.Fields(`accept accept-encoding cache-control connection content-disposition content-encoding content-language
	content-length content-md5 content-type date expect expires host if-match if-modified-since if-none-match if-unmodified-since
	origin range transfer-encoding user-agent
	acl attributes continuation-token cors delete delimiter encoding-type fetch-owner key-marker lifecycle list-type location marker
	max-keys max-parts max-uploads object-lock partnumber part-number-marker policy policystatus prefix retention start-after tagging
	upload-id-marker uploadid uploads version-id-marker versionid versioning versions website
	x-amz-acl x-amz-content-sha256 x-amz-copy-source x-amz-date x-amz-decoded-content-length x-amz-expires x-amz-metadata-directive
	x-amz-sdk-checksum-algorithm x-amz-storage-class x-amz-tagging-directive x-amz-trailer x-amz-version-id x-id`)

func isSafe(name string) bool { return slices.Contains(safeNames, strings.ToLower(name)) }

// redactQuery hides the values of all parameters that are not in safeNames.
func redactQuery(raw string) string {
	parts := strings.Split(raw, "&")
	for i, part := range parts {
		name, _, valued := strings.Cut(part, "=")
		if known, err := url.QueryUnescape(name); valued && (err != nil || !isSafe(known)) {
			parts[i] = name + "=" + redacted
		}
	}
	return strings.Join(parts, "&")
}

// follower is the response body of one trace client. The body ends when the client disconnects or
// the gateway stops.
type follower struct {
	trace     *Trace
	ctx       context.Context
	lines     chan []byte
	rest      []byte
	errors    bool
	threshold time.Duration
	// allowed authorizes the trace client again before each line and heartbeat.
	allowed func() bool

	// polling is the goroutine that fetches the requests of other gateways, and stopPolling ends it.
	polling     sync.WaitGroup
	stopPolling context.CancelFunc
}

func (t *Trace) follow(ctx context.Context, r *httpd.Request, query url.Values, allowed func() bool, others remoteTrace) (*httpd.Response, error) {
	if !r.Chunks {
		return nil, fault.New(fault.Invalid, "the trace needs HTTP/1.1")
	}
	if query.Get("s3") != "true" {
		return nil, fault.New(fault.NotImplemented, "Hangar traces calls of S3 only: mc admin trace --call s3. To trace a request through all processes, see docs/reference/observe.md.")
	}

	f := &follower{trace: t, ctx: ctx, allowed: allowed, lines: make(chan []byte, backlog), errors: query.Get("err") == "true"}
	if text := query.Get("threshold"); text != "" {
		var err error
		if f.threshold, err = time.ParseDuration(text); err != nil {
			return nil, fault.New(fault.Invalid, "%q is not a duration", text)
		}
	}

	t.mu.Lock()
	defer t.mu.Unlock()

	if t.ended || len(t.followers) == maxFollowers {
		return nil, fault.New(fault.Unavailable, "the trace already has %d clients, or the gateway is stopping", len(t.followers))
	}
	if t.followers == nil {
		t.followers = map[*follower]struct{}{}
	}

	t.followers[f] = struct{}{}
	t.count.Add(1)

	polling, stop := context.WithCancel(ctx)
	f.stopPolling = stop
	f.polling.Go(func() { others(polling, f.offerRemote) })
	return &httpd.Response{Status: http.StatusOK, Stream: f, Length: -1, Header: []httpd.Field{{Name: "Content-Type", Value: "application/json"}}}, nil
}

// End disconnects all trace clients and rejects new ones.
func (t *Trace) End() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.ended = true
	for f := range t.followers {
		t.remove(f)
	}
}

// remove unregisters a trace client. The caller must hold mu.
func (t *Trace) remove(f *follower) {
	if _, follows := t.followers[f]; follows {
		delete(t.followers, f)
		t.count.Add(-1)
		close(f.lines)
	}
}

// Read implements io.Reader.
func (f *follower) Read(p []byte) (int, error) {
	if len(f.rest) == 0 {
		select {
		case line, ok := <-f.lines:
			if !ok {
				return 0, io.EOF
			}
			f.rest = line
		case <-time.After(heartbeat):
			f.rest = []byte(" ") // JSON parsers skip white space
		case <-f.ctx.Done():
			return 0, io.EOF
		}
		if !f.allowed() {
			return 0, io.EOF
		}
	}

	n := copy(p, f.rest)
	f.rest = f.rest[n:]
	return n, nil
}

// Close implements io.Closer.
func (f *follower) Close() error {
	f.stopPolling()
	f.polling.Wait()

	f.trace.mu.Lock()
	defer f.trace.mu.Unlock()
	f.trace.remove(f)
	return nil
}
