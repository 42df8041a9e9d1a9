package consistency

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// K2V's part of TestBehind and TestBehindBites.

const (
	readPartition  = "read"
	sweptPartition = "swept"
	waited         = "waited for"
)

// items is a client of K2V that never tries again by itself.
func (r *behind) items(endpoint, bucket, key, secret string) *k2v.Client {
	r.t.Helper()
	c, err := k2v.New(k2v.Options{Endpoint: endpoint, Region: harness.Region, Bucket: bucket, AccessKeyID: key, SecretAccessKey: secret,
		Attempts: 1})
	require.NoError(r.t, err)
	return c
}

// validItems is a client of a gateway that hears of everything.
func (r *behind) validItems() *k2v.Client {
	return r.items(r.c.K2V[0], harness.Bucket, harness.AccessKey, harness.SecretKey)
}

// prepareItems writes what is asked for later, and has a poll wait by the key
// that is to be deleted.
func (r *behind) prepareItems() {
	r.t.Helper()
	c := r.items(r.k2v, harness.Bucket, r.revoked.ID, r.revoked.Secret)
	for _, partition := range []string{readPartition, sweptPartition} {
		require.NoError(r.t, c.InsertItem(r.ctx, partition, "before", k2v.Unseen, []byte("before")))
	}
	require.NoError(r.t, c.InsertItem(r.ctx, readPartition, waited, k2v.Unseen, []byte("before")))
	seen, err := c.ReadItem(r.ctx, readPartition, waited)
	require.NoError(r.t, err)
	r.polled = make(chan error, 1)
	go func() {
		_, _, err := c.PollItem(r.ctx, readPartition, waited, seen.Token, 2*time.Minute)
		r.polled <- err
	}()
}

// wakePoll writes what the deleted key waits for, at another gateway, and returns
// what that poll came to.
func (r *behind) wakePoll(ctx context.Context) error {
	if err := r.validItems().InsertItem(ctx, readPartition, waited, k2v.Unseen, []byte("after")); err != nil {
		return err
	}
	select {
	case err := <-r.polled:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// itemAttempts are those of attempts that are about K2V.
func (r *behind) itemAttempts() map[string]func(context.Context) error {
	revoked := r.items(r.k2v, harness.Bucket, r.revoked.ID, r.revoked.Secret)
	gone := r.items(r.k2v, doomed, harness.AccessKey, harness.SecretKey)
	return map[string]func(context.Context) error{
		"an insert of an item by the deleted key": func(ctx context.Context) error {
			return revoked.InsertItem(ctx, readPartition, "after", k2v.Unseen, []byte("after"))
		},
		"an insert of a batch by the deleted key": func(ctx context.Context) error {
			return revoked.InsertBatch(ctx, []k2v.Insert{{PartitionKey: readPartition, SortKey: "after", Value: []byte("after")}})
		},
		"a read of an item by the deleted key": func(ctx context.Context) error {
			_, err := revoked.ReadItem(ctx, readPartition, "before")
			return err
		},
		"a search of items by the deleted key": func(ctx context.Context) error {
			_, err := revoked.ReadBatch(ctx, k2v.Query{PartitionKey: readPartition})
			return err
		},
		"the index for the deleted key": func(ctx context.Context) error {
			_, err := revoked.ReadIndex(ctx, k2v.IndexQuery{})
			return err
		},
		"a poll of a range by the deleted key": func(ctx context.Context) error {
			_, _, err := revoked.PollRange(ctx, k2v.Query{PartitionKey: readPartition}, "", time.Second)
			return err
		},
		"a deletion of a batch by the deleted key": func(ctx context.Context) error {
			_, err := revoked.DeleteBatch(ctx, k2v.Query{PartitionKey: sweptPartition})
			return err
		},
		"an insert of an item into the deleted bucket": func(ctx context.Context) error {
			return gone.InsertItem(ctx, readPartition, "after", k2v.Unseen, []byte("after"))
		},
	}
}

// itemsAsBefore says whether anything came of what was not allowed.
func (r *behind) itemsAsBefore() {
	r.t.Helper()
	c := r.validItems()
	for _, partition := range []string{readPartition, sweptPartition} {
		item, err := c.ReadItem(r.ctx, partition, "before")
		if err != nil || len(item.Values) != 1 || string(item.Values[0]) != "before" {
			r.t.Errorf("item before of %s: %q, %v", partition, item.Values, err)
		}
	}
	if item, err := c.ReadItem(r.ctx, readPartition, "after"); !errors.Is(err, k2v.ErrNotFound) {
		r.t.Errorf("item after: %q, %v", item.Values, err)
	}
}
