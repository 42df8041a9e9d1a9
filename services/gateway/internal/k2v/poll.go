package k2v

import (
	"context"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/services/gateway/internal/requesttrace"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/session"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/rows/audit"
)

// How long a poll waits, in seconds.
const (
	defaultTimeout = 300
	maxTimeout     = 600
)

func (a *API) pollItem(c *call) (*httpd.Response, error) {
	name, err := c.name()
	if err != nil {
		return nil, err
	}
	f, err := c.accepted()
	if err != nil {
		return nil, err
	}
	seen, err := parseToken(c.query.Get("causality_token"))
	if err != nil {
		return nil, err
	}
	timeout := uint64(defaultTimeout)
	if text := c.optional("timeout"); text != nil {
		if timeout, err = strconv.ParseUint(*text, 10, 64); err != nil {
			return nil, fail(invalidRequest, "timeout must be a number of seconds.")
		}
	}
	poll, err := c.items.PollItem(name, seen)
	if err != nil {
		return nil, err
	}
	return wait(a, c, poll, timeout, func(r *httpd.Request, item *items.Item) *httpd.Response {
		return itemResponse(r, f, item)
	})
}

func (a *API) pollRange(c *call) (*httpd.Response, error) {
	body, err := c.body(maxPollBytes)
	if err != nil {
		return nil, err
	}
	var in pollRequest
	if err := decodeOne(body, &in); err != nil {
		return nil, err
	}
	timeout := uint64(defaultTimeout)
	if in.Timeout != nil {
		timeout = *in.Timeout
	}
	poll, err := c.items.PollRange(items.Range{Bucket: c.at.ID, Partition: c.key, Prefix: in.Prefix, Start: in.Start, End: in.End, Seen: in.Seen})
	if err != nil {
		return nil, err
	}
	return wait(a, c, poll, timeout, func(r *httpd.Request, n *items.News) *httpd.Response {
		return encodedResponse(r, encodePolled(n.Items, n.Seen))
	})
}

// wait answers with the news of a poll: at once if there are any, else when
// there are, or with 304 when the time is up.
func wait[T any](a *API, c *call, poll *items.Poll[T], seconds uint64, word func(*httpd.Request, *T) *httpd.Response) (*httpd.Response, error) {
	until := a.Now().Add(time.Duration(min(seconds, maxTimeout)) * time.Second)
	news, err := poll.News(c.ctx, c.memory)
	switch {
	case err != nil:
		poll.Close()
		return nil, err
	case news != nil:
		poll.Close()
		return word(c.req, news), nil
	case seconds == 0:
		poll.Close()
		return response(c.req, http.StatusNotModified), nil
	}
	c.facts.Detach()
	c.root.SetAccessKey(c.id.KeyID)
	c.root.Pause(attribute.String(attrRequestID, c.req.ID))
	return &httpd.Response{Park: &waiting[T]{api: a, poller: pollerOf(a.about(c, nil)), poll: poll, word: word, op: c.route.op, cors: c.cors(),
		in: c.req.Body.Count(), start: c.start, until: until, trace: trace.SpanContextFromContext(c.ctx)}}, nil
}

// waiting is a poll that waits, an httpd.Park. There are thousands: it keeps
// alive what an answer takes and nothing else of its request.
type waiting[T any] struct {
	api          *API
	poll         *items.Poll[T]
	word         func(*httpd.Request, *T) *httpd.Response
	poller       poller
	op           string
	cors         []httpd.Field
	in           int64
	start, until time.Time
	trace        trace.SpanContext // of the request
}

// poller is the little that a poll keeps for usage and logs while it waits.
type poller struct {
	request, signer, bucketName, partition string
	user                                   session.User
	temporary                              bool
	address                                netip.Addr
	key                                    *catalog.Key
	bucket                                 *catalog.Bucket
}

func pollerOf(a webapi.About) poller {
	return poller{
		request: a.From.ID, signer: strings.Clone(a.Identity.KeyID), bucketName: strings.Clone(a.BucketName), partition: a.Object.Key,
		temporary: a.Identity.Token != "", user: session.UserOf(a.Identity.Token), address: a.Address, key: a.Key, bucket: a.Bucket,
	}
}

func (p *poller) about() webapi.About {
	a := webapi.About{
		Via: audit.ViaK2V, From: &httpd.Request{ID: p.request}, Address: p.address, Identity: &sigv4.Identity{KeyID: p.signer}, Key: p.key,
		User: p.user, Bucket: p.bucket, BucketName: p.bucketName, Object: audit.Object{Key: p.partition},
	}
	if p.temporary {
		a.Identity.Token = "not kept"
	}
	return a
}

func (w *waiting[T]) Until() time.Time { return w.until }

func (w *waiting[T]) Start(wake func()) { w.poll.OnChange(wake) }

func (w *waiting[T]) Resume(ctx context.Context, r *httpd.Request, over bool) *httpd.Response {
	ctx, root := requesttrace.Resume(ctx, w.api.Tracer, "k2v", w.op, w.trace)
	memory := w.api.Items.Memory()
	resp, err := w.look(ctx, r, over, memory)
	if err != nil {
		resp = w.api.answer(ctx, r, err)
	}
	if resp == nil {
		root.Pause(attribute.String(attrRequestID, r.ID))
		return nil
	}
	resp.Header = append(resp.Header, w.cors...)
	out := webapi.Outcome{Op: w.op, Status: resp.Status, In: w.in, About: w.poller.about()}
	out.About.From.Denial, out.About.From.Failure = r.Denial, r.Failure
	resp.Done = func(sent int64, err error) {
		memory.Release()
		if out.Out = sent; err != nil {
			out.Status = statusGone
		}
		w.api.account(root, r.ID, w.start, out)
	}
	return resp
}

// look looks for an answer; nil waits on.
func (w *waiting[T]) look(ctx context.Context, r *httpd.Request, over bool, m *items.Memory) (*httpd.Response, error) {
	if over && w.api.Now().Before(w.until) {
		// The server stops, and who waited polls again elsewhere: thousands that
		// look now would take longer than they have.
		return response(r, http.StatusNotModified), nil
	}
	news, err := w.poll.News(ctx, m)
	switch {
	case err != nil:
		return nil, err
	case news != nil:
		return w.word(r, news), nil
	case over:
		return response(r, http.StatusNotModified), nil
	}
	return nil, nil
}

func (w *waiting[T]) End(gone bool) {
	w.poll.Close()
	if gone {
		w.api.Observe(webapi.Outcome{Op: w.op, Status: statusGone, In: w.in, Took: w.api.Now().Sub(w.start), About: w.poller.about()})
	}
}
