package migrate

import (
	"context"
	"net/url"
	"slices"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// Catalog holds Hangar's buckets and keys with their notes, as of the start of an import.
type Catalog struct {
	API       *adminclient.Client
	ClusterID string
	Buckets   []*NotedBucket
	Keys      map[string]*Notes
}

// NotedBucket is a bucket of Hangar.
type NotedBucket struct {
	adminv2.BucketInfo
	Notes *Notes
}

// ReadCatalog reads the buckets and keys of Hangar.
func ReadCatalog(ctx context.Context, hangar *adminclient.Client) (*Catalog, error) {
	state, err := adminclient.GetApplyState(adminv2.ApplyStateRequest{}).Fetch(ctx, hangar)
	if err != nil {
		return nil, err
	}
	c := &Catalog{API: hangar, ClusterID: state.ClusterID, Keys: map[string]*Notes{}}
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
			info, err := adminclient.GetBucketInfo.WithQuery(url.Values{"globalAlias": b.GlobalAliases}).Fetch(ctx, c.API)
			if err != nil {
				return err
			}
			b.BucketInfo = info
		}
		change.BucketID = string(b.ID)
		return adminclient.MarkApplied(change).Send(ctx, c.API)
	})
	c.Buckets = append(c.Buckets, b)
	return b
}

// AddKey adds an access key to c.
func (c *Catalog) AddKey(id string, applied map[string]string) {
	c.Keys[id] = storedNotes(applied, func(ctx context.Context, change adminv2.AppliedChange) error {
		change.AccessKeyID = id
		return adminclient.MarkApplied(change).Send(ctx, c.API)
	})
}

// Find returns the first bucket that matches, or nil.
func (c *Catalog) Find(matches func(*NotedBucket) bool) *NotedBucket {
	if i := slices.IndexFunc(c.Buckets, matches); i >= 0 {
		return c.Buckets[i]
	}
	return nil
}

// Notes returns the notes of the bucket with a global alias, which need not exist yet.
func (c *Catalog) Notes(name string) *Notes {
	b := c.Find(func(b *NotedBucket) bool { return slices.Contains(b.GlobalAliases, name) })
	if b == nil {
		b = c.AddBucket(adminv2.ApplyBucket{Info: adminv2.BucketInfo{GlobalAliases: []string{name}}})
	}
	return b.Notes
}
