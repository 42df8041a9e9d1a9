package drills

import (
	"context"
	"fmt"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// Facts records the buckets that a store has acknowledged, and the objects in harness.Bucket. A failed
// write must have no effect, unless it is repeated. The zero value is ready for use.
type Facts struct {
	Buckets []string
	model   *bucketmodel.Bucket
}

func (f *Facts) bucket() *bucketmodel.Bucket {
	if f.model == nil {
		f.model = &bucketmodel.Bucket{Name: harness.Bucket}
	}
	return f.model
}

// Put stores an object.
func (f *Facts) Put(ctx context.Context, c *s3.Client, key, body string) error {
	return f.record(f.bucket().Via(c).Put(ctx, key, bucketmodel.Text(body)))
}

// Delete deletes an object.
func (f *Facts) Delete(ctx context.Context, c *s3.Client, key string) error {
	return f.record(f.bucket().Via(c).Delete(ctx, key))
}

func (f *Facts) record(v bucketmodel.Version, err error) error {
	if err == nil {
		f.bucket().Record(v)
	}
	return err
}

// Restored records an object that has returned without a client's request.
func (f *Facts) Restored(key, body string) {
	f.bucket().Record(bucketmodel.Version{Key: key, Content: bucketmodel.Text(body)})
}

// Forget gives up an object. It is no longer read, and must not be listed.
func (f *Facts) Forget(key string) { f.bucket().Forget(key) }

// Objects returns a new map with the content of each object.
func (f *Facts) Objects() map[string]string {
	all := map[string]string{}
	for key, content := range f.bucket().Current() {
		all[key] = string(content.(bucketmodel.Text))
	}
	return all
}

// CreateBucket creates a bucket. The call may be repeated after an error.
func (f *Facts) CreateBucket(ctx context.Context, c *s3.Client, name string) error {
	if _, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &name}); err != nil && bucketmodel.ErrorCode(err) != "BucketAlreadyOwnedByYou" {
		return err
	}
	f.Buckets = append(f.Buckets, name)
	return nil
}

// Check compares the objects, the object listing and the buckets with the acknowledged changes, and
// returns the first error.
func (f *Facts) Check(ctx context.Context, c *s3.Client) error {
	if err := f.CheckObjects(ctx, c); err != nil {
		return err
	}
	if err := f.bucket().CheckListing(ctx, c); err != nil {
		return err
	}

	buckets, err := c.ListBuckets(ctx, &s3.ListBucketsInput{})
	if err != nil {
		return err
	}

	for _, name := range f.Buckets {
		if !slices.ContainsFunc(buckets.Buckets, func(b types.Bucket) bool { return *b.Name == name }) {
			return fmt.Errorf("%w: bucket %s is gone", bucketmodel.ErrWrong, name)
		}
	}
	return nil
}

// CheckObjects reads every object that was stored or deleted, and returns the first error.
func (f *Facts) CheckObjects(ctx context.Context, c *s3.Client) error {
	return f.bucket().CheckObjects(ctx, c)
}

// Expect reads an object, and compares the answer with a body or with an S3 error code.
func Expect(ctx context.Context, c *s3.Client, key, body, code string) error {
	got, err := Get(ctx, c, key)
	if err != nil && bucketmodel.ErrorCode(err) != "NoSuchKey" && !bucketmodel.Denied(err) {
		return err
	}
	if got != body || bucketmodel.ErrorCode(err) != code {
		return fmt.Errorf("%w: %s has %d bytes and error %q, want %d bytes and error %q", bucketmodel.ErrWrong, key, len(got), bucketmodel.ErrorCode(err), len(body), code)
	}
	return nil
}

// Get reads an object.
func Get(ctx context.Context, c *s3.Client, key string) (string, error) {
	body, _, err := bucketmodel.Client{S3: c, Bucket: harness.Bucket}.Get(ctx, key, nil)
	return string(body), err
}
