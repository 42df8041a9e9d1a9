package drills

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"

	"hangar.example/hangar.git/tests/harness"
)

// ErrWrong marks an answer that contradicts an acknowledged change, as opposed to a failed request.
var ErrWrong = errors.New("wrong answer")

// Facts records the changes that a store has acknowledged. The objects are in harness.Bucket. The
// zero value is ready for use.
type Facts struct {
	Objects map[string]string
	Deleted []string
	Buckets []string
}

// Put stores an object.
func (f *Facts) Put(ctx context.Context, c *s3.Client, key, body string) error {
	if _, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: &key, Body: strings.NewReader(body)}); err != nil {
		return err
	}
	if f.Objects == nil {
		f.Objects = map[string]string{}
	}
	f.Objects[key] = body
	return nil
}

// Delete deletes an object.
func (f *Facts) Delete(ctx context.Context, c *s3.Client, key string) error {
	if _, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: aws.String(harness.Bucket), Key: &key}); err != nil {
		return err
	}
	delete(f.Objects, key)
	f.Deleted = append(f.Deleted, key)
	return nil
}

// CreateBucket creates a bucket. The call may be repeated after an error.
func (f *Facts) CreateBucket(ctx context.Context, c *s3.Client, name string) error {
	if _, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &name}); err != nil && ErrorCode(err) != "BucketAlreadyOwnedByYou" {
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

	list, err := c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: aws.String(harness.Bucket)})
	if err != nil {
		return err
	}

	var listed []string
	for _, o := range list.Contents {
		listed = append(listed, *o.Key)
	}

	if want := slices.Sorted(maps.Keys(f.Objects)); !slices.Equal(listed, want) {
		return fmt.Errorf("%w: the listing is %q, want %q", ErrWrong, listed, want)
	}
	buckets, err := c.ListBuckets(ctx, &s3.ListBucketsInput{})
	if err != nil {
		return err
	}

	for _, name := range f.Buckets {
		if !slices.ContainsFunc(buckets.Buckets, func(b types.Bucket) bool { return *b.Name == name }) {
			return fmt.Errorf("%w: bucket %s is gone", ErrWrong, name)
		}
	}
	return nil
}

// CheckObjects reads every object that was stored or deleted, and returns the first error.
func (f *Facts) CheckObjects(ctx context.Context, c *s3.Client) error {
	for key, body := range f.Objects {
		if err := Expect(ctx, c, key, body, ""); err != nil {
			return err
		}
	}
	for _, key := range f.Deleted {
		if err := Expect(ctx, c, key, "", "NoSuchKey"); err != nil {
			return err
		}
	}
	return nil
}

// Expect reads an object, and compares the answer with a body or with an S3 error code.
func Expect(ctx context.Context, c *s3.Client, key, body, code string) error {
	got, err := Get(ctx, c, key)
	if err != nil && !slices.Contains([]string{"NoSuchKey", "NoSuchBucket", "InvalidAccessKeyId", "AccessDenied"}, ErrorCode(err)) {
		return fmt.Errorf("%s: %w", key, err)
	}
	if got != body || ErrorCode(err) != code {
		return fmt.Errorf("%w: %s has %d bytes and error %q, want %d bytes and error %q", ErrWrong, key, len(got), ErrorCode(err), len(body), code)
	}
	return nil
}

// Get reads an object.
func Get(ctx context.Context, c *s3.Client, key string) (string, error) {
	out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: &key})
	if err != nil {
		return "", err
	}
	b, err := io.ReadAll(out.Body)
	return string(b), errors.Join(err, out.Body.Close())
}

// ErrorCode returns the S3 error code in err, or "" if err has no such code.
func ErrorCode(err error) string {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return api.ErrorCode()
	}
	return ""
}
