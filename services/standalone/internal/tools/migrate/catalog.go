package migrate

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"hangar.example/hangar.git/services/standalone/internal/tools/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// Admin calls the Admin API of Hangar or of Garage.
type Admin struct{ *adminclient.Client }

// Get calls an operation with GET, and decodes the response.
func (a Admin) Get(ctx context.Context, operation string, query url.Values, out any) error {
	return a.do(ctx, adminclient.Request{Method: http.MethodGet, Operation: operation, Query: query}, out)
}

// Post calls an operation with POST. The id and the destination of the response are optional.
func (a Admin) Post(ctx context.Context, operation, id string, in, out any) error {
	r := adminclient.Request{Method: http.MethodPost, Operation: operation, Body: in}
	if id != "" {
		r.Query = url.Values{"id": {id}}
	}
	return a.do(ctx, r, out)
}

func (a Admin) do(ctx context.Context, r adminclient.Request, out any) error {
	answer, err := a.Call(ctx, r)
	if err != nil || out == nil {
		return err
	}
	return answer.Decode(out)
}

// Allow grants a key permissions on a bucket.
func (a Admin) Allow(ctx context.Context, bucket adminv2.BucketID, key string, p adminv2.BucketPermChange) error {
	return a.Post(ctx, "AllowBucketKey", "", adminv2.PermissionChange{BucketID: string(bucket), AccessKeyID: key, Permissions: &p}, nil)
}

// Catalog holds Hangar's buckets and keys with their notes, as of the start of an import.
type Catalog struct {
	Admin
	Buckets []*NotedBucket
	Keys    map[string]*Notes
}

// NotedBucket is a bucket of Hangar.
type NotedBucket struct {
	adminv2.BucketInfo
	Notes *Notes
}

// ReadCatalog reads the buckets and keys of Hangar.
func ReadCatalog(ctx context.Context, hangar Admin) (*Catalog, error) {
	var state adminv2.ApplyState
	if err := hangar.Post(ctx, "GetApplyState", "", adminv2.ApplyStateRequest{}, &state); err != nil {
		return nil, err
	}
	c := &Catalog{Admin: hangar, Keys: map[string]*Notes{}}
	for _, b := range state.Buckets {
		c.AddBucket(b)
	}
	for _, k := range state.Keys {
		c.AddKey(k.Info.AccessKeyID, k.Applied)
	}
	return c, nil
}

// AddBucket adds a bucket to c. A bucket without an id is looked up by name when a note is saved.
func (c *Catalog) AddBucket(stored adminv2.ApplyBucket) *NotedBucket {
	b := &NotedBucket{BucketInfo: stored.Info}
	b.Notes = storedNotes(stored.Applied, func(ctx context.Context, change adminv2.AppliedChange) error {
		if b.ID == "" {
			if err := c.Get(ctx, "GetBucketInfo", url.Values{"globalAlias": b.GlobalAliases}, &b.BucketInfo); err != nil {
				return err
			}
		}
		change.BucketID = string(b.ID)
		return c.Post(ctx, "MarkApplied", "", change, nil)
	})
	c.Buckets = append(c.Buckets, b)
	return b
}

// AddKey adds an access key to c.
func (c *Catalog) AddKey(id string, applied map[string]string) {
	c.Keys[id] = storedNotes(applied, func(ctx context.Context, change adminv2.AppliedChange) error {
		change.AccessKeyID = id
		return c.Post(ctx, "MarkApplied", "", change, nil)
	})
}

// Find returns the first bucket that matches, or nil.
func (c *Catalog) Find(matches func(*NotedBucket) bool) *NotedBucket {
	if i := slices.IndexFunc(c.Buckets, matches); i >= 0 {
		return c.Buckets[i]
	}
	return nil
}

// Notes returns the notes of the bucket with a global alias, which need not exist yet. c may be nil.
func (c *Catalog) Notes(name string) *Notes {
	if c == nil {
		return nil
	}
	b := c.Find(func(b *NotedBucket) bool { return slices.Contains(b.GlobalAliases, name) })
	if b == nil {
		b = c.AddBucket(adminv2.ApplyBucket{Info: adminv2.BucketInfo{GlobalAliases: []string{name}}})
	}
	return b.Notes
}
