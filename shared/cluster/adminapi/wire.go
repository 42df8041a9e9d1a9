package adminapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// The messages are JSON: they are small and rare. Fields are only ever added.
type (
	createRequest struct {
		KeyID string `json:"keyId"`
		Name  string `json:"name"`
		origin
	}
	createAnswer struct {
		Bucket object.BucketID `json:"bucket"`
	}
	deleteRequest struct {
		KeyID  string          `json:"keyId"`
		Bucket object.BucketID `json:"bucket"`
		origin
	}
	// setRequest changes settings of a bucket, or creates one that has them.
	setRequest struct {
		KeyID  string          `json:"keyId"`
		Bucket object.BucketID `json:"bucket"`
		// Name is that of a bucket to create.
		Name     string           `json:"name,omitempty"`
		Settings []setting.Change `json:"settings,omitempty"`
		// Rules replaces Settings in a gateway of release 1.3, for plain CORS and lifecycle rules. The
		// subject names the setting.
		Rules json.RawMessage `json:"rules,omitempty"`
		// Call, if set, is all that is asked for.
		Call *ManagementCall `json:"call,omitempty"`
		origin
	}
	// origin is the client's request, for the audit log.
	origin struct {
		Origin audit.Origin `json:"origin,omitzero"`
	}
	empty struct{}
)

func originOf(ctx context.Context) origin { return origin{audit.OriginOf(ctx)} }

// maxRequest bounds a request, in bytes: the longest that a bucket's lifecycle
// rules may be, and what wraps them.
const maxRequest = 260 << 10

const service = "admin"

const (
	opCreate = "create-bucket"
	opDelete = "delete-bucket"
	// opLifecycle is used only by gateways of release 1.3.
	opLifecycle = "set-lifecycle"
	// opSet carries all settings and management calls, because every existing users.conf lets gateways
	// publish on its subject.
	opSet = "set-cors"
)

var errNoSettings = fault.New(fault.Invalid, "the request changes no setting")

// Serve answers requests of gateways with b and m until stop is called. Any one of
// the admin processes that serve gets each request.
func Serve(srv rpc.Server, b Buckets, m Management) (stop func(), err error) {
	set := handler(func(ctx context.Context, q setRequest) (createAnswer, error) { return q.serve(ctx, b, "cors") })
	return rpc.HandleEach(srv.HandleQueue, map[string]rpc.Handler{
		rpc.AnySubject(service, opCreate): handler(func(ctx context.Context, q createRequest) (createAnswer, error) {
			id, err := b.Create(audit.From(ctx, q.Origin), q.KeyID, q.Name)
			return createAnswer{Bucket: id}, err
		}),
		rpc.AnySubject(service, opDelete): handler(func(ctx context.Context, q deleteRequest) (empty, error) {
			return empty{}, b.Delete(audit.From(ctx, q.Origin), q.KeyID, q.Bucket)
		}),
		rpc.AnySubject(service, opLifecycle): handler(func(ctx context.Context, q setRequest) (createAnswer, error) {
			return q.serve(ctx, b, "lifecycle")
		}),
		rpc.AnySubject(service, opSet): func(ctx context.Context, in rpc.Message) (rpc.Message, error) {
			if q, err := decode[setRequest](in.Head); err == nil && q.Call != nil {
				return manage(audit.From(ctx, q.Origin), m, *q.Call)
			}
			return set(ctx, in)
		},
	})
}

// serve does what is asked; rules names the setting that Rules is about.
func (q *setRequest) serve(ctx context.Context, b Buckets, rules string) (a createAnswer, err error) {
	ctx, settings := audit.From(ctx, q.Origin), q.Settings
	if len(settings) == 0 {
		if len(q.Rules) == 0 {
			return a, errNoSettings
		}
		settings = []setting.Change{{Name: rules, Value: q.Rules}}
	}
	if q.Name != "" {
		a.Bucket, err = b.Create(ctx, q.KeyID, q.Name, settings...)
		return a, err
	}
	return a, b.Set(ctx, q.KeyID, q.Bucket, settings...)
}

func handler[Q, A any](do func(context.Context, Q) (A, error)) rpc.Handler {
	return func(ctx context.Context, m rpc.Message) (rpc.Message, error) {
		q, err := decode[Q](m.Head)
		if err != nil {
			return rpc.Message{}, err
		}
		a, err := do(ctx, q)
		if err != nil {
			return rpc.Message{}, err
		}
		head, err := json.Marshal(a)
		return rpc.Message{Head: head}, fault.Wrap(fault.Internal, err, "encode answer")
	}
}

func decode[T any](b []byte) (v T, err error) {
	if len(b) > maxRequest {
		return v, fault.New(fault.Invalid, "admin message of %d bytes", len(b))
	}
	d := json.NewDecoder(bytes.NewReader(b))
	if err := d.Decode(&v); err != nil {
		return v, fault.Wrap(fault.Invalid, err, "admin message")
	}
	if d.More() {
		return v, fault.Wrap(fault.Invalid, errors.New("trailing data"), "admin message")
	}
	return v, nil
}

// Client is Buckets as offered by whichever admin process is free.
type Client struct{ caller rpc.Caller }

var _ Buckets = (*Client)(nil)

// NewClient makes a client. Its errors are those of Buckets, and Unavailable
// when no admin process answers, Indeterminate when one did not in time.
func NewClient(c rpc.Caller) *Client { return &Client{c} }

// Create implements Buckets.
func (c *Client) Create(ctx context.Context, keyID, name string, settings ...setting.Change) (object.BucketID, error) {
	if len(settings) > 0 {
		a, err := call[createAnswer](ctx, c.caller, opSet, setRequest{KeyID: keyID, Name: name, Settings: settings, origin: originOf(ctx)})
		return a.Bucket, err
	}
	a, err := call[createAnswer](ctx, c.caller, opCreate, createRequest{keyID, name, originOf(ctx)})
	return a.Bucket, err
}

// Delete implements Buckets.
func (c *Client) Delete(ctx context.Context, keyID string, bucket object.BucketID) error {
	_, err := call[empty](ctx, c.caller, opDelete, deleteRequest{keyID, bucket, originOf(ctx)})
	return err
}

// Set implements Buckets.
func (c *Client) Set(ctx context.Context, keyID string, bucket object.BucketID, settings ...setting.Change) error {
	if len(settings) == 0 {
		return errNoSettings // release 1.3 would delete the bucket's CORS rules
	}
	_, err := call[createAnswer](ctx, c.caller, opSet, setRequest{KeyID: keyID, Bucket: bucket, Settings: settings, origin: originOf(ctx)})
	return err
}

// callTimeout is for zones far apart: deleting a bucket takes some twenty ways
// from zone to zone, most of them in the control state.
const callTimeout = 25 * time.Second

func call[A any](ctx context.Context, c rpc.Caller, op string, request any) (a A, err error) {
	m, err := (&Client{c}).send(ctx, op, request)
	if err != nil {
		return a, err
	}
	if a, err = decode[A](m.Head); err != nil {
		return a, fault.Wrap(fault.Indeterminate, err, "answer of the admin service")
	}
	return a, nil
}

func (c *Client) send(ctx context.Context, op string, request any) (rpc.Message, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	head, err := json.Marshal(request)
	if err != nil {
		return rpc.Message{}, fault.Wrap(fault.Invalid, err, "encode request")
	}
	if len(head) > maxRequest {
		return rpc.Message{}, fault.New(fault.Invalid, "the request is too long")
	}
	return c.caller.Call(ctx, rpc.Target{Subject: rpc.AnySubject(service, op)}, rpc.Message{Head: head})
}
