package adminclient

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"

	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// Op is a request whose response has the type Out. The operations are in operations.go, which is
// generated from the server's declarations. The methods that add parameters return a copy.
type Op[Out any] struct{ Request }

func get[Out any](name string) Op[Out] {
	return Op[Out]{Request{Method: http.MethodGet, Operation: name}}
}

func post[Out any](name string) Op[Out] {
	return Op[Out]{Request{Method: http.MethodPost, Operation: name}}
}

func postBody[In, Out any](name string) func(In) Op[Out] {
	return func(in In) Op[Out] { return Op[Out]{Request{Method: http.MethodPost, Operation: name, Body: in}} }
}

// With sets a query parameter.
func (o Op[Out]) With(name, value string) Op[Out] { return o.WithQuery(url.Values{name: {value}}) }

// WithAccess asks for the effective access of buckets and keys.
func (o Op[Out]) WithAccess() Op[Out] { return o.With("access", "true") }

// WithQuery sets several query parameters.
func (o Op[Out]) WithQuery(q url.Values) Op[Out] {
	all := url.Values{}
	maps.Copy(all, o.Query)
	maps.Copy(all, q)
	o.Query = all
	return o
}

// IfUnchanged makes a change fail if its subject has changed since the answer with this Revision. An
// empty revision, as from release 1.3, sets no condition.
func (o Op[Out]) IfUnchanged(revision string) Op[Out] {
	o.IfRevision = revision
	return o
}

// Fetch sends the request and decodes the response.
func (o Op[Out]) Fetch(ctx context.Context, c *Client) (out Out, err error) {
	a, err := c.Call(ctx, o.Request)
	if err == nil {
		err = a.Decode(&out)
	}
	return out, err
}

// Send sends the request and discards the response.
func (r Request) Send(ctx context.Context, c *Client) error {
	_, err := c.Call(ctx, r)
	return err
}

// Permissions returns the body of AllowBucketKey or DenyBucketKey for one key.
func Permissions(bucket adminv2.BucketID, key string, p adminv2.BucketPermChange) adminv2.PermissionBatch {
	return adminv2.PermissionBatch{PermissionChange: adminv2.PermissionChange{BucketID: string(bucket), AccessKeyID: key, Permissions: &p}}
}

// Settings returns the body of UpdateBucket that sets the named settings. A nil value removes one.
func Settings(values map[string]any) (update adminv2.BucketUpdate, err error) {
	text, err := json.Marshal(values)
	if err == nil {
		err = json.Unmarshal(text, &update.Settings)
	}
	return update, err
}
