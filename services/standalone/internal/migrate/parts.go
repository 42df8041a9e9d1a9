package migrate

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"golang.org/x/sync/errgroup"
)

// piece is how objects are cut where nobody says how they were.
const piece = 1 << 30

// describe reads how an object was uploaded. parts is 0 where nobody says.
func (c *copying) describe(ctx context.Context) (parts int32, err error) {
	in := &s3.HeadObjectInput{Bucket: c.bucket, Key: &c.key, VersionId: c.versionID(), PartNumber: aws.Int32(1)}
	head, err := c.from.HeadObject(ctx, in)
	if err != nil && status(err) != http.StatusNotFound { // not every store knows parts of objects
		in.PartNumber = nil
		head, err = c.from.HeadObject(ctx, in)
	}
	if status(err) == http.StatusNotFound {
		return 0, c.missed(ctx)
	}
	if err != nil {
		return 0, err
	}
	if err := c.metadata(head.MissingMeta); err != nil {
		return 0, err
	}
	if c.head = head; aws.ToString(head.ETag) != c.etag { // replaced since it was listed
		in.PartNumber = nil
		whole, err := c.from.HeadObject(ctx, in)
		if err != nil {
			return 0, err
		}
		c.etag, c.modified, c.size = aws.ToString(head.ETag), aws.ToTime(head.LastModified), aws.ToInt64(whole.ContentLength)
	}
	if !strings.Contains(c.etag, "-") { // some stores count one part of what was uploaded at once
		return 0, nil
	}
	return aws.ToInt32(head.PartsCount), nil
}

// inParts copies an object part by part, cut as it was, so that the ETag is the same. An
// upload that an earlier run began goes on.
func (c *copying) inParts(ctx context.Context) (etag string, err error) {
	parts, err := c.describe(ctx)
	if err != nil {
		return "", err
	}
	c.blind = parts == 0 || !isMD5(c.etag) || ownETag(string(c.head.ServerSideEncryption), aws.ToString(c.head.SSECustomerAlgorithm))
	upload, have, err := c.upload(ctx)
	if err != nil {
		return "", err
	}
	count, size := parts, int64(0)
	if parts == 0 {
		const most = 10_000
		size = max(piece, (c.size/most>>20+1)<<20)
		count = int32((c.size + size - 1) / size)
	}
	done := make([]types.CompletedPart, count)
	var work errgroup.Group
	work.SetLimit(c.o.Beside)
	for i := range count {
		work.Go(func() error {
			n, span := i+1, ""
			if parts == 0 {
				span = fmt.Sprintf("bytes=%d-%d", int64(i)*size, min(int64(i+1)*size, c.size)-1)
			}
			var err error
			done[i], err = again(ctx, func() (types.CompletedPart, error) { return c.part(ctx, upload, n, span, have[n]) })
			if err != nil {
				return fmt.Errorf("part %d: %w", n, err)
			}
			return nil
		})
	}
	if err := work.Wait(); err != nil {
		if !errors.Is(err, errChanged) && !errors.Is(err, errGone) {
			return "", err // what is there is of use for the next attempt
		}
		return "", errors.Join(err, c.abort(ctx, upload))
	}
	in := &s3.CompleteMultipartUploadInput{Bucket: c.bucket, Key: &c.key, UploadId: upload, MultipartUpload: &types.CompletedMultipartUpload{Parts: done}}
	in.IfNoneMatch, in.IfMatch = c.guard()
	out, err := c.to.CompleteMultipartUpload(ctx, in, at(c.modified), underID(c.version))
	if err != nil {
		if s := status(err); s >= http.StatusBadRequest && s < http.StatusInternalServerError {
			err = errors.Join(err, c.abort(ctx, upload))
		}
		return "", err
	}
	c.blind = c.blind || ownETag(string(out.ServerSideEncryption), "")
	c.decrypted = c.head.ServerSideEncryption != "" && out.ServerSideEncryption == ""
	return aws.ToString(out.ETag), nil
}

func (c *copying) abort(ctx context.Context, upload *string) error {
	clean, done := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer done()
	_, err := c.to.AbortMultipartUpload(clean, &s3.AbortMultipartUploadInput{Bucket: c.bucket, Key: &c.key, UploadId: upload})
	return err
}

// upload finds the upload that an earlier run began after the original was last changed,
// with the parts that are there, or begins one.
func (c *copying) upload(ctx context.Context) (id *string, have map[int32]types.Part, err error) {
	if c.o.KeyID != "" {
		out, err := c.to.ListMultipartUploads(ctx, &s3.ListMultipartUploadsInput{Bucket: c.bucket, Prefix: &c.key})
		if err != nil {
			return nil, nil, err
		}
		for _, u := range out.Uploads {
			if aws.ToString(u.Key) != c.key || u.Initiator == nil || aws.ToString(u.Initiator.ID) != c.o.KeyID {
				continue
			}
			// Stores tell whole seconds. Where the ETag shows a part of another state that is
			// exact enough.
			if begun := aws.ToTime(u.Initiated); !begun.Before(c.modified.Truncate(time.Second)) && (!c.blind || since(begun, c.modified, -c.ahead)) {
				have, err := c.partsOf(ctx, u.UploadId)
				return u.UploadId, have, err
			}
			if err := c.abort(ctx, u.UploadId); err != nil {
				return nil, nil, err
			}
		}
	}
	tags, err := c.tags(ctx, c.head.TagCount)
	if err = errors.Join(err, c.locks(ctx)); err != nil {
		return nil, nil, err
	}
	create := &s3.CreateMultipartUploadInput{
		Bucket: c.bucket, Key: &c.key, Tagging: tags, Metadata: c.head.Metadata,
		ContentType: c.head.ContentType, CacheControl: c.head.CacheControl, ContentDisposition: c.head.ContentDisposition,
		ContentEncoding: c.head.ContentEncoding, ContentLanguage: c.head.ContentLanguage, WebsiteRedirectLocation: c.head.WebsiteRedirectLocation,
	}
	create.ObjectLockMode, create.ObjectLockRetainUntilDate, create.ObjectLockLegalHoldStatus = lock(c.head)
	out, err := c.to.CreateMultipartUpload(ctx, create, underID(c.version), expires(c.head.ExpiresString))
	if err != nil {
		return nil, nil, err
	}
	return out.UploadId, nil, nil
}

func (c *copying) partsOf(ctx context.Context, upload *string) (map[int32]types.Part, error) {
	have := map[int32]types.Part{}
	pages := s3.NewListPartsPaginator(c.to, &s3.ListPartsInput{Bucket: c.bucket, Key: &c.key, UploadId: upload})
	for pages.HasMorePages() {
		out, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		for _, p := range out.Parts {
			have[aws.ToInt32(p.PartNumber)] = p
		}
	}
	return have, nil
}

// part copies a part, or the bytes of a span where nobody says how an object was cut. One
// that is there and has the right size is taken: the ETag of the whole shows whether it
// was right.
func (c *copying) part(ctx context.Context, upload *string, n int32, span string, have types.Part) (done types.CompletedPart, err error) {
	defer c.slot()()
	of, bytes := &n, (*string)(nil)
	if span != "" {
		of, bytes = nil, &span
	}
	in, err := c.read(ctx, of, bytes)
	if err != nil {
		return done, err
	}
	defer in.Body.Close()
	if have.ETag != nil && aws.ToInt64(have.Size) == aws.ToInt64(in.ContentLength) {
		return types.CompletedPart{PartNumber: &n, ETag: have.ETag}, nil
	}
	body, ctx, end := c.pass(ctx, in.Body)
	defer end()
	out, err := c.to.UploadPart(ctx, &s3.UploadPartInput{
		Bucket: c.bucket, Key: &c.key, UploadId: upload, PartNumber: &n, Body: body, ContentLength: in.ContentLength,
	}, streaming)
	if err != nil {
		return done, because(ctx, err)
	}
	done = types.CompletedPart{PartNumber: &n, ETag: out.ETag}
	if ownETag(string(out.ServerSideEncryption), "") {
		return done, nil
	}
	return done, body.arrived(out.ETag)
}
