package metaclient

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metafar"
	"hangar.example/hangar.git/shared/rows/metaapi/metarpc"
	"hangar.example/hangar.git/shared/wire/outage"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// An operation without a context deadline may exceed operationTimeout while its requests make
// progress on a slow link. Such an operation is limited to slowTimeout, because new blocks are kept
// for only a minute without a row that references them (blockapi.MinGrace). K2V items reference no
// blocks and can be 1 MiB large, so operations on items are limited to slowItemTimeout.
const slowTimeout, slowItemTimeout = 40 * time.Second, 15 * time.Minute

// opDeadline is the extensible deadline of an operation. All operations of a batch share one
// deadline.
type opDeadline struct {
	began time.Time
	// timeout is the time from the start of the operation to the deadline. While requests make
	// progress, the timeout grows up to the field `limit`.
	timeout atomic.Int64
	limit   time.Duration
}

func newOpDeadline(ctx context.Context, table metaapi.Table) *opDeadline {
	t := &opDeadline{began: time.Now(), limit: slowTimeout}
	if table == metaapi.Items {
		t.limit = slowItemTimeout
	}
	t.timeout.Store(int64(operationTimeout))
	if deadline, ok := ctx.Deadline(); ok {
		t.limit = deadline.Sub(t.began)
		t.timeout.Store(int64(t.limit))
	}
	return t
}

// left returns the time until the deadline.
func (t *opDeadline) left() time.Duration {
	return time.Duration(t.timeout.Load()) - time.Since(t.began)
}

// extend postpones the deadline because a request has made progress. It is safe for concurrent use.
func (t *opDeadline) extend() {
	if later := min(time.Since(t.began)+operationTimeout, t.limit); later > time.Duration(t.timeout.Load()) {
		t.timeout.Store(int64(later))
	}
}

var _ metaapi.Queued = (*Client)(nil)

// Turn implements metaapi.Queued.
func (c *Client) Turn(ctx context.Context, key metaapi.RowKey, bytes int) (done func(), err error) {
	if c.links == nil {
		return func() {}, nil
	}

	nodes := c.place().slot(&key).target.Nodes
	if !c.links.Cross(nodes) {
		return func() {}, nil
	}

	ctx, stop := c.While(ctx, key)
	defer stop()

	done, err = c.links.Turn(ctx, nodes, bytes)
	if cause := context.Cause(ctx); err != nil && outage.Of(cause) != nil {
		return nil, cause
	}
	return done, err
}

// askPage calls the given function with the timeout and the maximum page size that suit the link to
// node n. The function fetches one listing page, and returns the page's approximate size in bytes.
func (c *Client) askPage(ctx context.Context, n object.NodeID, ask func(ctx context.Context, maxBytes int) (int, error)) error {
	if c.links != nil && c.links.Far(n) {
		return c.links.Page(ctx, n, metaapi.MaxScanBytes, c.nodeTimeout(), ask)
	}
	ctx, cancel := context.WithTimeout(ctx, c.nodeTimeout())
	defer cancel()
	_, err := ask(ctx, metaapi.MaxScanBytes)
	return err
}

// scanAt fetches one page of a listing from node n. It sets q.MaxBytes.
func (c *Client) scanAt(ctx context.Context, n object.NodeID, q *metaapi.ScanRequest) (reply metaapi.ScanReply, err error) {
	err = c.askPage(ctx, n, func(ctx context.Context, maxBytes int) (bytes int, err error) {
		q.MaxBytes = maxBytes
		reply, err = metarpc.At(c.caller, n).Scan(ctx, q)
		for i := range reply.Rows {
			row := &reply.Rows[i]
			bytes += len(row.Key) + len(row.Sub) + len(row.Head) + len(row.Body)
		}
		return bytes, err
	})
	return reply, err
}

// whilePaging returns the context for a listing. The context ends after operationTimeout, but is
// extended up to slowTimeout while pages keep arriving from other zones.
func (c *Client) whilePaging(ctx context.Context) (context.Context, context.CancelFunc) {
	if ring := c.place().ring; ring == nil || !c.links.Cross(ring.Nodes) {
		return context.WithTimeout(ctx, operationTimeout)
	}
	ctx, cancel := context.WithTimeout(ctx, slowTimeout)
	ctx, stop := patience.While(ctx, operationTimeout, func() bool { return c.links.Paged(operationTimeout / 2) })
	return ctx, func() { stop(); cancel() }
}

// exchange is one request to the replicas of a partition, on behalf of one or more operations.
type exchange struct {
	target  rpc.Target
	message rpc.Message
	bytes   int
	within  time.Duration
	// cancel points to a variable that receives the function that ends the exchange early. The
	// variable is set before onAnswer is first called.
	cancel   *context.CancelFunc
	onAnswer func(rpc.Answer) bool
	// batch is nil for a request about one row.
	batch *batch
}

// exchange sends a request to the replicas of the operation's row, like rpc.Caller.Gather. Requests
// that leave the zone go through package metafar.
func (o *operation) exchange(ctx context.Context, x exchange) error {
	if o.without != nil {
		// A message to all replicas may need a NATS server beyond the failed link. A replica in this
		// process is reached without one.
		if local := o.reachable(x.target); !o.links.Cross(local.Nodes) {
			x.target = local
		}
	}

	if !o.links.Cross(x.target.Nodes) {
		ctx, *x.cancel = o.within(ctx, x.within)
		defer (*x.cancel)()
		return o.caller.Gather(ctx, x.target, x.message, x.onAnswer)
	}

	ctx, *x.cancel = context.WithDeadline(ctx, o.deadline.began.Add(o.deadline.limit))
	defer (*x.cancel)()

	r := metafar.Round{
		Target: x.target, Message: x.message, Bytes: x.bytes, Silence: min(x.within, o.deadline.left()), Moves: o.deadline.extend,
		Doors: func() []string { return memberSubjects(x.target.Subject, o.slot.target) }, Need: len(x.target.Nodes)/2 + 1,
	}
	if x.batch != nil {
		r.PartlyFailed = x.batch.partlyFailed
	}
	if len(o.slot.sets) > 1 {
		r.Need = len(x.target.Nodes) // during a layout change a quorum is not a simple count, so ask all replicas
	}

	// A large body is fetched from another zone only if the local replica is out of date.
	from := o.sent.BodyFrom
	bodyIsFar := x.target.Doors != nil && from >= 0 && o.links.Far(x.target.Nodes[from])
	switch {
	case !o.with.IsZero():
		r.For, r.Fetches = []object.NodeID{o.from, o.with}, bodyIsFar
	case bodyIsFar && o.key.Table == metaapi.Items && slices.ContainsFunc(x.target.Nodes, o.near):
		r.For, r.Fetches = x.target.Nodes[from:from+1], true
	}
	return o.links.Gather(ctx, r, x.onAnswer)
}

// memberSubjects returns the subject on which each replica of a row serves a request. The parameter
// `subject` selects between single-row and batch requests.
func memberSubjects(subject string, row rpc.Target) []string {
	if subject == row.Subject {
		return row.Doors
	}
	one := strings.TrimSuffix(metarpc.RowSubject(0), "0")
	many := strings.TrimSuffix(metarpc.RowsSubject(0), "0")
	doors := make([]string, len(row.Doors))
	for i, door := range row.Doors {
		doors[i] = many + strings.TrimPrefix(door, one)
	}
	return doors
}

// valueBytes returns the size of the value in a request.
func valueBytes(q *register.Request) int {
	if v := q.Row.Value; v != nil {
		return len(v.Head) + len(v.Body)
	}
	return 0
}
