package bucketmodel

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/aws/smithy-go"
)

// partSize is the size of all parts of a multipart upload but the last.
const partSize = 5 << 20

// Client sends requests for one bucket, and describes the answers as versions. It records nothing.
type Client struct {
	S3     *s3.Client
	Bucket string
	// Metadata is stored with each upload.
	Metadata map[string]string
}

func (v Version) withIdentity(id, etag *string) Version {
	v.ID = cmp.Or(aws.ToString(id), Null)
	v.ETag = aws.ToString(etag)
	return v
}

// Write deletes a key or stores an object, as a multipart upload if it is larger than 5 MiB. Like the
// other writes, it returns the key and the content also with an error.
func (c Client) Write(ctx context.Context, key string, content Content) (Version, error) {
	switch {
	case content == Deletion:
		return c.Delete(ctx, key)
	case content.Len() > partSize:
		return c.PutMultipart(ctx, key, content)
	}
	return c.Put(ctx, key, content)
}

// Delete deletes the current object.
func (c Client) Delete(ctx context.Context, key string) (Version, error) {
	v := Version{Key: key}
	out, err := c.S3.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &c.Bucket, Key: &key})
	if err != nil {
		return v, err
	}
	return v.withIdentity(out.VersionId, nil), nil
}

// Put stores an object with one request.
func (c Client) Put(ctx context.Context, key string, content Content) (Version, error) {
	v := Version{Key: key, Content: content}
	out, err := c.S3.PutObject(ctx, &s3.PutObjectInput{Bucket: &c.Bucket, Key: &key, Body: bytes.NewReader(content.Bytes()), Metadata: c.Metadata})
	if err != nil {
		return v, err
	}
	return v.withIdentity(out.VersionId, out.ETag), nil
}

// PutMultipart stores an object that is not empty as a multipart upload. It does not abort a failed upload.
func (c Client) PutMultipart(ctx context.Context, key string, content Content) (Version, error) {
	v := Version{Key: key, Content: content}
	upload, err := c.S3.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: &c.Bucket, Key: &key, Metadata: c.Metadata})
	if err != nil {
		return v, err
	}

	var parts []types.CompletedPart
	for data := range slices.Chunk(content.Bytes(), partSize) {
		number := new(int32(len(parts) + 1))
		part, err := c.S3.UploadPart(ctx, &s3.UploadPartInput{
			Bucket: &c.Bucket, Key: &key, UploadId: upload.UploadId, PartNumber: number, Body: bytes.NewReader(data),
		})
		if err != nil {
			return v, err
		}
		parts = append(parts, types.CompletedPart{PartNumber: number, ETag: part.ETag})
	}

	out, err := c.S3.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: &c.Bucket, Key: &key, UploadId: upload.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	})
	if err != nil {
		return v, err
	}
	return v.withIdentity(out.VersionId, out.ETag), nil
}

// Get downloads a version, or the current object if id is nil. It also returns the headers.
func (c Client) Get(ctx context.Context, key string, id *string) ([]byte, *s3.GetObjectOutput, error) {
	out, err := c.S3.GetObject(ctx, &s3.GetObjectInput{Bucket: &c.Bucket, Key: &key, VersionId: id})
	if err != nil {
		return nil, nil, fmt.Errorf("%s/%s: %w", c.Bucket, key, err)
	}
	defer out.Body.Close()

	body, err := io.ReadAll(out.Body)
	if err != nil {
		return nil, nil, fmt.Errorf("%s/%s: %w", c.Bucket, key, err)
	}
	return body, out, nil
}

// Read is like Get, and returns the allowed content that the version has. Other content is ErrWrong.
func (c Client) Read(ctx context.Context, key string, id *string, allowed ...Content) (Content, error) {
	body, _, err := c.Get(ctx, key, id)
	if err != nil {
		return nil, err
	}
	return identify(c.Bucket+"/"+key, body, allowed...)
}

// List returns all delete markers and versions, without their content.
func (c Client) List(ctx context.Context) ([]Version, error) {
	var all []Version
	pages := s3.NewListObjectVersionsPaginator(c.S3, &s3.ListObjectVersionsInput{Bucket: &c.Bucket})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}

		for _, m := range page.DeleteMarkers {
			all = append(all, Version{Key: *m.Key, Latest: *m.IsLatest}.withIdentity(m.VersionId, nil))
		}
		for _, v := range page.Versions {
			all = append(all, Version{Key: *v.Key, Latest: *v.IsLatest}.withIdentity(v.VersionId, v.ETag))
		}
	}
	return all, nil
}

// Keys returns the keys of the current objects in the order of the listing.
func (c Client) Keys(ctx context.Context) ([]string, error) {
	var keys []string
	pages := s3.NewListObjectsV2Paginator(c.S3, &s3.ListObjectsV2Input{Bucket: &c.Bucket})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}

		for _, o := range page.Contents {
			keys = append(keys, *o.Key)
		}
	}
	return keys, nil
}

// ErrorCode returns the S3 error code in err, or "" if it has none.
func ErrorCode(err error) string {
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		return api.ErrorCode()
	}
	return ""
}

// Denied reports whether err says that the bucket, the access key or its permission does not exist.
func Denied(err error) bool {
	return slices.Contains([]string{"NoSuchBucket", "InvalidAccessKeyId", "AccessDenied"}, ErrorCode(err))
}
