package remote

import (
	"context"
	"encoding/base64"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/shared/wire/patience"
)

// Content is an object or a part on its way. The store refuses content with another MD5.
type Content struct {
	io.Reader
	Size int64
	MD5  []byte
}

const (
	// stallTimeout is how long a transfer may stand still, completeTimeout how long a store may
	// take to join parts.
	stallTimeout    = 5 * time.Minute
	completeTimeout = 15 * time.Minute
)

// moving notes when content was last read.
type moving struct {
	io.Reader
	began time.Time
	moved atomic.Int64 // a duration since began
}

func (m *moving) Read(p []byte) (int, error) {
	n, err := m.Reader.Read(p)
	m.moved.Store(int64(time.Since(m.began)))
	return n, err
}

// watch returns the body for content, and a context that ends if the body stands still.
func (c Content) watch(ctx context.Context) (io.Reader, context.Context, context.CancelFunc) {
	m := &moving{Reader: c.Reader, began: time.Now()}
	ctx, cancel := patience.While(ctx, stallTimeout, func() bool { return time.Since(m.began)-time.Duration(m.moved.Load()) < stallTimeout })
	if c.Size == 0 {
		return strings.NewReader(""), ctx, cancel
	}
	return m, ctx, cancel
}

func (c Content) digest() *string { return aws.String(base64.StdEncoding.EncodeToString(c.MD5)) }

// streaming signs the digest in place of the content, which is then read only once.
func streaming(o *s3.Options) {
	o.APIOptions = append(o.APIOptions, v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware)
}

// Put sends an object in one piece.
func (b *Bucket) Put(ctx context.Context, o *Object, c Content) error {
	body, ctx, done := c.watch(ctx)
	defer done()
	h := o.header()
	maps.Copy(h, o.Checksum)
	in := &s3.PutObjectInput{Bucket: b.name, Key: &o.Key, Body: body, ContentLength: &c.Size, ContentMD5: c.digest()}
	_, err := b.client.PutObject(ctx, in, streaming, with(h, b.spell(o.Replica.id())))
	return explain(err)
}

// WrongDigest reports whether a store got other content than the MD5 says.
func WrongDigest(err error) bool { return answered(err).Code == "BadDigest" }

// Begin begins an upload in parts and returns its id.
func (b *Bucket) Begin(ctx context.Context, o *Object) (string, error) {
	out, err := ask(ctx, b.client.CreateMultipartUpload, &s3.CreateMultipartUploadInput{Bucket: b.name, Key: &o.Key}, with(o.header(), b.spell(o.Replica.id())))
	if err != nil {
		return "", err
	}
	return aws.ToString(out.UploadId), nil
}

// Parts returns the ETags of the parts that an upload has, by number; nil if the upload is gone.
func (b *Bucket) Parts(ctx context.Context, key, upload string) (map[int]string, error) {
	const mostPages = 100
	have := map[int]string{}
	in := &s3.ListPartsInput{Bucket: b.name, Key: &key, UploadId: &upload}
	for range mostPages {
		out, err := ask(ctx, b.client.ListParts, in)
		if absent(err) {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		for _, p := range out.Parts {
			have[int(aws.ToInt32(p.PartNumber))] = bare(p.ETag)
		}
		if in.PartNumberMarker = out.NextPartNumberMarker; !aws.ToBool(out.IsTruncated) {
			break
		}
	}
	return have, nil
}

// PutPart sends a part and returns its ETag.
func (b *Bucket) PutPart(ctx context.Context, key, upload string, number int, c Content) (string, error) {
	body, ctx, done := c.watch(ctx)
	defer done()
	out, err := b.client.UploadPart(ctx, &s3.UploadPartInput{
		Bucket: b.name, Key: &key, UploadId: &upload, PartNumber: aws.Int32(int32(number)), Body: body, ContentLength: &c.Size, ContentMD5: c.digest(),
	}, streaming)
	if err != nil {
		return "", explain(err)
	}
	return bare(out.ETag), nil
}

// Complete joins the parts with these ETags, numbered from 1.
func (b *Bucket) Complete(ctx context.Context, o *Object, upload string, etags []string) error {
	ctx, cancel := context.WithTimeout(ctx, completeTimeout)
	defer cancel()
	parts := make([]types.CompletedPart, len(etags))
	for i, etag := range etags {
		parts[i] = types.CompletedPart{PartNumber: aws.Int32(int32(i + 1)), ETag: aws.String(`"` + etag + `"`)}
	}
	_, err := b.client.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
		Bucket: b.name, Key: &o.Key, UploadId: &upload, MultipartUpload: &types.CompletedMultipartUpload{Parts: parts},
	}, with(o.Replica.header(), ""))
	return explain(err)
}

// Abort throws an upload away; an upload that is gone is no error.
func (b *Bucket) Abort(ctx context.Context, key, upload string) error {
	_, err := ask(ctx, b.client.AbortMultipartUpload, &s3.AbortMultipartUploadInput{Bucket: b.name, Key: &key, UploadId: &upload})
	if absent(err) {
		return nil
	}
	return err
}

// Delete removes a version for good. Without an id Delete deletes the object, as any client does.
func (b *Bucket) Delete(ctx context.Context, key, versionID string) error {
	return b.delete(ctx, key, versionID, nil)
}

// DeleteReplica removes a version for good, so that the store does not pass the deletion back.
func (b *Bucket) DeleteReplica(ctx context.Context, key, versionID string) error {
	return b.delete(ctx, key, versionID, (&Replica{}).header())
}

// Mark adds the replica of a delete marker. MinIO removes a marker that is sent twice.
func (b *Bucket) Mark(ctx context.Context, key string, r *Replica) error {
	h := r.header()
	h.Set("X-Minio-Source-Deletemarker", "true")
	return b.delete(ctx, key, r.ID, h)
}

func (b *Bucket) delete(ctx context.Context, key, versionID string, h http.Header) error {
	_, err := ask(ctx, b.client.DeleteObject, &s3.DeleteObjectInput{Bucket: b.name, Key: &key, VersionId: b.version(versionID)}, with(h, ""))
	if absent(err) {
		return nil
	}
	return err
}

// AlterReplica offers a replica the tags and locks of o. The store keeps what it changed later.
func (b *Bucket) AlterReplica(ctx context.Context, o *Object) error {
	source := *b.name + "/" + strings.ReplaceAll(url.QueryEscape(o.Key), "+", "%20") + "?versionId=" + url.QueryEscape(b.spell(o.Replica.ID))
	in := &s3.CopyObjectInput{Bucket: b.name, Key: &o.Key, CopySource: &source, TaggingDirective: types.TaggingDirectiveReplace}
	_, err := ask(ctx, b.client.CopyObject, in, with(o.header(), b.spell(o.Replica.ID)))
	return err
}

// SetTags replaces the tags of a version.
func (b *Bucket) SetTags(ctx context.Context, key, versionID string, tags map[string]string) error {
	if len(tags) == 0 {
		_, err := ask(ctx, b.client.DeleteObjectTagging, &s3.DeleteObjectTaggingInput{Bucket: b.name, Key: &key, VersionId: b.version(versionID)})
		return err
	}
	set := &types.Tagging{}
	for name, value := range tags {
		set.TagSet = append(set.TagSet, types.Tag{Key: &name, Value: &value})
	}
	_, err := ask(ctx, b.client.PutObjectTagging, &s3.PutObjectTaggingInput{Bucket: b.name, Key: &key, VersionId: b.version(versionID), Tagging: set})
	return err
}

// SetLock sets those fields of the lock of a version that are not empty.
func (b *Bucket) SetLock(ctx context.Context, key, versionID string, l Lock) (err error) {
	if l.Mode != "" {
		_, err = ask(ctx, b.client.PutObjectRetention, &s3.PutObjectRetentionInput{
			Bucket: b.name, Key: &key, VersionId: b.version(versionID),
			Retention: &types.ObjectLockRetention{Mode: types.ObjectLockRetentionMode(l.Mode), RetainUntilDate: &l.Until},
		})
	}
	if l.Hold != "" && err == nil {
		_, err = ask(ctx, b.client.PutObjectLegalHold, &s3.PutObjectLegalHoldInput{
			Bucket: b.name, Key: &key, VersionId: b.version(versionID), LegalHold: &types.ObjectLockLegalHold{Status: types.ObjectLockLegalHoldStatus(l.Hold)},
		})
	}
	return err
}
