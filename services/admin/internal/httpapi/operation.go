package httpapi

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/gofiber/fiber/v2"

	"hangar.example/hangar.git/internal/connlimit"
	"hangar.example/hangar.git/internal/jsonerr"
	"hangar.example/hangar.git/services/admin/internal/auditor"
	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/openapi"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/object"
)

// operation is an entry of the table of operations: what the document says of
// it, and what serves it.
type operation struct {
	openapi.Operation
	// timeout bounds the whole request, maxBody its body.
	timeout time.Duration
	maxBody int
	// unchecked accepts unknown fields in the body.
	unchecked bool
	// audited gives each request an audit entry, and auditsBody adds the request body to it.
	audited, auditsBody bool
	serve               func(call) (any, error)
	// changesNothing is set by read and query. See readOnlyOperations.
	changesNothing bool
	// newest and synced make the mirror catch up before the operation runs. If it cannot, an operation
	// with newest answers from the cached state, and one with synced fails.
	newest, synced bool
	// skipsSurvey marks a periodic request, which must not make an idle cluster list its processes.
	skipsSurvey bool
}

// nothing is a body that is not there.
type nothing struct{}

// read is an operation that only looks.
func read[Out any](name, tag, summary string, do func(call) (Out, error), params ...openapi.Parameter) operation {
	return operation{
		Operation: openapi.Operation{
			Name: name, Method: http.MethodGet, Path: "/v2/" + name, Tag: tag, Summary: summary,
			Parameters: params, Out: typeOf[Out](), Failures: failures(params),
		},
		timeout: requestTimeout, changesNothing: true,
		serve: func(c call) (any, error) { return do(c) },
	}
}

// write is an operation that takes a body.
func write[In, Out any](name, tag, summary string, do func(call, In) (Out, error), params ...openapi.Parameter) operation {
	s := shapeOf("/v2/"+name, typeOf[In](), typeOf[Out]())
	return operation{
		Operation: openapi.Operation{
			Name: name, Method: http.MethodPost, Path: "/v2/" + name, Tag: tag, Summary: summary,
			Parameters: params, In: typeOf[In](), Out: typeOf[Out](), Failures: failures(params),
		},
		timeout: requestTimeout, maxBody: maxBody, audited: true,
		serve: func(c call) (any, error) {
			in, err := body[In](c, s)
			if err != nil {
				return nil, err
			}
			c.recordBody(in)
			return do(c, in)
		},
	}
}

// query is an operation that takes a body, and changes nothing.
func query[In, Out any](name, tag, summary string, do func(call, In) (Out, error), params ...openapi.Parameter) operation {
	o := unaudited(write(name, tag, summary, do, params...))
	o.changesNothing = true
	return o
}

// slow gives an operation the time that nodes may take for it.
func slow(o operation) operation {
	o.timeout = ops.SlowAnswer + requestTimeout/3
	return o
}

// newest makes an operation wait for the changes that were complete when its request arrived. While the
// control state is unreachable, the operation answers from the cached state, but never with "not found".
func newest(o operation) operation {
	o.newest = true
	return o
}

// synced makes a read wait until the mirror has caught up, even while the mirror reconnects after a move
// of the control state. Clients can then send the response's revision as the precondition of a change.
func synced(o operation) operation {
	o.synced = true
	return o
}

// large lets an operation take a body as large as a batch of rows or a block.
func large(o operation) operation {
	o.unchecked = true // such a body is a copy of records
	return largeChecked(o)
}

// largeChecked is large for an operation that refuses unknown fields.
func largeChecked(o operation) operation {
	o.maxBody = maxLargeBody
	return o
}

// auditBody declares that the request body contains no secret, and adds it to the audit entry.
// Otherwise the entry shows only the resulting changes of the control state.
func auditBody(o operation) operation {
	o.auditsBody = true
	return o
}

// unaudited omits the audit entry of an operation that changes nothing, or that is a step of an
// audited operation.
func unaudited(o operation) operation {
	o.audited = false
	return o
}

func typeOf[T any]() reflect.Type {
	if t := reflect.TypeFor[T](); t != reflect.TypeFor[nothing]() {
		return t
	}
	return nil
}

// failures are the usual errors of an operation with such parameters.
func failures(params []openapi.Parameter) []int {
	for _, p := range params {
		if p.Name == "id" || p.Name == "bucketId" {
			return []int{http.StatusBadRequest, http.StatusNotFound}
		}
	}
	return []int{http.StatusBadRequest}
}

// call is one request to an operation.
type call struct {
	*fiber.Ctx
	ctx context.Context
	s   *Server
	// token is who asks, nil for the holder of the configured token, who may
	// everything.
	token *catalog.Token
	// maxBody is the most bytes that the body may have.
	maxBody int
	op      *operation
	// entry is the request's entry in the audit log; nil if it has none.
	entry *auditor.Request
}

// applied passes on the error of a change, and marks the response if the change succeeded but has
// not reached every process yet.
func (c call) applied(r ops.Receipt, err error) error {
	if err == nil && !r.Everywhere {
		c.Set(HeaderBarrier, "timeout")
	}
	return err
}

// handler serves one operation of the API: token, deadline, JSON, errors.
func (s *Server) handler(o operation) fiber.Handler {
	return func(c *fiber.Ctx) error {
		began := time.Now()
		err := s.run(c, o)
		if err != nil {
			err = s.fail(c, err)
		}
		s.requests.WithLabelValues(o.Name, strconv.Itoa(c.Response().StatusCode())).Inc()
		s.seconds.WithLabelValues(o.Name).Observe(time.Since(began).Seconds())
		return err
	}
}

func (s *Server) run(c *fiber.Ctx, o operation) error {
	ctx, cancel := context.WithTimeout(context.Background(), o.timeout)
	defer cancel()
	var token *catalog.Token
	if !o.Open {
		var err error
		if token, err = s.admit(c, o.Name); err != nil {
			return err
		}
		defer connlimit.Protect(c.Context().Conn())()
	}
	if err := checkParameters(c, o.Parameters); err != nil {
		return err
	}
	if o.changesControl() || o.synced {
		if err := s.ops.Machines.CheckControl(ctx, c.Context().Time()); err != nil {
			return err
		}
	}
	if !o.skipsSurvey {
		s.ops.Fleet.Refresh(ctx, fleet.Recent)
	}
	ctx, entry := s.beginEntry(ctx, c, &o, token)
	answer, err := serveOnBase(call{Ctx: c, ctx: ctx, s: s, token: token, maxBody: o.maxBody, op: &o, entry: entry})
	if endEntry(ctx, entry, err); err != nil {
		return err
	}
	c.Set(fiber.HeaderCacheControl, "no-store")
	if o.Out == nil {
		return c.JSON(nil) // as Garage: clients may read JSON from every answer
	}
	if raw, ok := answer.(openapi.Octets); ok {
		c.Set(fiber.HeaderContentType, fiber.MIMEOctetStream)
		return c.Send(raw)
	}
	if forGarage(c) {
		if answer, err = asGarage(o.Path, answer); err != nil {
			return err
		}
	}
	return c.JSON(answer)
}

// changesControl reports whether an operation writes to the control state.
func (o *operation) changesControl() bool {
	return o.audited && o.Method == http.MethodPost && slices.Contains([]string{tagLayout, tagKey, tagBucket, tagAlias, tagRights}, o.Tag)
}

// checkParameters refuses a request that says something twice, or not at all that it has to.
func checkParameters(c *fiber.Ctx, all []openapi.Parameter) error {
	for _, p := range all {
		switch given := c.Context().QueryArgs().PeekMulti(p.Name); {
		case len(given) > 1:
			return invalid("the parameter " + p.Name + " is given more than once")
		case p.Required && (len(given) == 0 || len(given[0]) == 0):
			return invalid("the parameter " + p.Name + " is missing")
		}
	}
	return nil
}

// sent is the body of a request as it was sent: no Content-Encoding is undone.
func (c call) sent() ([]byte, error) {
	stream, length := c.Context().RequestBodyStream(), c.Request().Header.ContentLength()
	if stream == nil {
		return nil, nil
	}
	if length > c.maxBody {
		return nil, tooLarge(c.maxBody)
	}
	b, err := io.ReadAll(io.LimitReader(stream, int64(c.maxBody)+1))
	switch {
	case len(b) > c.maxBody:
		return nil, tooLarge(c.maxBody)
	case err != nil || length >= 0 && len(b) != length: // a client that goes away looks like an end
		return nil, invalid("the request body is truncated")
	}
	return b, nil
}

func tooLarge(most int) error {
	return &apiError{http.StatusRequestEntityTooLarge, "InvalidRequest", fmt.Sprintf("a body has at most %d MiB", most>>20)}
}

// body reads the JSON body of a request of a shape.
func body[T any](c call, s shape) (v T, err error) {
	if typeOf[T]() == nil {
		return v, nil
	}
	b, err := c.sent()
	if err != nil {
		return v, err
	}
	if raw, ok := any(&v).(*openapi.Octets); ok {
		*raw = b
		return v, nil
	}
	if err = decode(b, &v); err == nil && !c.op.unchecked {
		err = s.checkFields(b)
	}
	if err != nil {
		return v, invalid("invalid JSON body for this operation: " + cmp.Or(jsonerr.Check(b), err).Error())
	}
	return v, nil
}

// one returns the only one of several parameters that is given. names are what
// to give.
func one(c call, names ...string) (name, value string, err error) {
	for _, n := range names {
		v := c.Query(n)
		switch {
		case v == "":
		case name != "":
			return "", "", invalid("specify only one of " + name + " and " + n)
		default:
			name, value = n, v
		}
	}
	if name == "" {
		return "", "", invalid("specify " + names[0] + " or another selector: see /v2/openapi.json")
	}
	return name, value, nil
}

// wellFormed is what an id of a bucket or a node looks like: see object.BucketID.Long.
var wellFormed = regexp.MustCompile(`^[0-9a-fA-F]{64}$`)

// parseBucket reads the id of a bucket. One of Garage's is that of a bucket which is not
// there.
func parseBucket(text string) (object.BucketID, error) {
	b, err := object.ParseBucketID(text)
	switch {
	case err == nil:
		return b, nil
	case wellFormed.MatchString(text):
		return b, catalog.NoSuchBucket(text)
	}
	return b, invalid(fmt.Sprintf("%.100q is not a bucket id: expected 64 hexadecimal digits", text))
}
