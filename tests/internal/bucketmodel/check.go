package bucketmodel

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// Verify runs Reconcile and all checks. No client may write meanwhile.
func (b *Bucket) Verify(ctx context.Context, c *s3.Client, since time.Time) error {
	if err := b.Reconcile(ctx, c, since); err != nil {
		return err
	}
	if err := b.CheckListing(ctx, c); err != nil {
		return err
	}
	if err := b.CheckObjects(ctx, c); err != nil {
		return err
	}
	if !b.Versioned {
		return nil
	}

	for _, key := range b.keys() {
		o := b.object(key)
		for _, v := range slices.Concat(o.versions, o.deleted) {
			if err := b.CheckVersion(ctx, c, v); err != nil {
				return err
			}
		}
	}
	return nil
}

// CheckVersion reads a version by its id. It skips a delete marker.
func (b *Bucket) CheckVersion(ctx context.Context, c *s3.Client, v Version) error {
	if v.Content == Deletion {
		return nil
	}

	body, _, err := b.Via(c).Get(ctx, v.Key, &v.ID)
	switch code := ErrorCode(err); {
	case err == nil:
		return v.CheckFound(body)
	case code != "NoSuchVersion" && code != "NoSuchKey":
		return classify(err)
	case b.expired(v):
		return nil
	}
	return v.CheckMissing()
}

// CheckObjects runs CheckObject for every key that was written or deleted, and returns the first error.
func (b *Bucket) CheckObjects(ctx context.Context, c *s3.Client) error {
	for _, key := range b.keys() {
		if err := b.CheckObject(ctx, c, key); err != nil {
			return err
		}
	}
	return nil
}

// CheckObject reads a key, and expects the last acknowledged write or one with an unknown outcome.
func (b *Bucket) CheckObject(ctx context.Context, c *s3.Client, key string) error {
	_, err := b.Via(c).Read(ctx, key, nil, b.possible(key)...)
	if ErrorCode(err) == "NoSuchKey" {
		return b.checkAbsent(key)
	}
	return classify(err)
}

// CheckListing checks the keys that ListObjectsV2 returns, and their order.
func (b *Bucket) CheckListing(ctx context.Context, c *s3.Client) error {
	listed, err := b.Via(c).Keys(ctx)
	if err != nil {
		return classify(err)
	}

	for i, key := range listed {
		if i > 0 && listed[i-1] >= key {
			return fmt.Errorf("%w: %s lists %s after %s", ErrWrong, b.Name, key, listed[i-1])
		}
		if !slices.ContainsFunc(b.possible(key), func(c Content) bool { return c != Deletion }) {
			return fmt.Errorf("%w: %s lists %s, want no such object", ErrWrong, b.Name, key)
		}
	}

	for _, key := range b.keys() {
		if _, found := slices.BinarySearch(listed, key); found {
			continue
		}
		if err := b.checkAbsent(key); err != nil {
			return fmt.Errorf("listing: %w", err)
		}
	}
	return nil
}

// possible returns the contents that a read of the key may find.
func (b *Bucket) possible(key string) []Content {
	o := b.object(key)
	return append([]Content{o.current().Content}, o.pending...)
}

func (b *Bucket) checkAbsent(key string) error {
	current := b.object(key).current()
	if slices.Contains(b.possible(key), Deletion) || b.expired(current) {
		return nil
	}
	return current.CheckMissing()
}

// classify turns a denial into ErrWrong, because the bucket and the access key were acknowledged too.
func classify(err error) error {
	if Denied(err) {
		return fmt.Errorf("%w: %w", ErrWrong, err)
	}
	return err
}
