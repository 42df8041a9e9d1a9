package migrate

import (
	"context"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

const (
	// mostAtOnce is how much a store takes in one request.
	mostAtOnce = 5 << 30
	// stalled is how long a transfer may stand still.
	stalled = 5 * time.Minute
)

var (
	errGone    = errors.New("the original is gone")
	errWritten = errors.New("the target's object was written meanwhile")
)

// copying is one version on its way.
type copying struct {
	*migration
	key string
	version
	// over is what it replaces in a bucket without versions.
	over *version
	head *s3.HeadObjectOutput
	// blind says that the ETags of original and copy cannot be compared.
	blind bool
	// summed has the source tell a checksum, and the client compare it.
	summed bool
	// decrypted says that the original is encrypted, and the copy is not.
	decrypted bool
}

// copy copies a version. bySize says that only its size could be compared with the original.
func (c *copying) copy(ctx context.Context) (bySize bool, err error) {
	if c.marker {
		_, err := c.to.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: c.bucket, Key: &c.key}, at(c.modified), underID(c.version))
		return false, err
	}
	var etag string
	if c.size > mostAtOnce || strings.Contains(c.etag, "-") {
		etag, err = c.inParts(ctx)
	} else if quick, ok := c.quick(ctx); ok {
		etag = quick
	} else {
		etag, bySize, err = c.whole(ctx)
	}
	if status(err) == http.StatusPreconditionFailed {
		return c.resolve(ctx)
	}
	if err != nil || c.blind {
		return bySize || c.blind, err
	}
	if want := aws.ToString(c.head.ETag); strings.Trim(etag, `"`) != strings.Trim(want, `"`) {
		return false, c.discard(ctx, etag, fmt.Errorf("the copy has the ETag %s and the original %s: it was changed on its way", etag, want))
	}
	return false, nil
}

// discard deletes a copy that is wrong, and returns why. A copy under the original's id goes for
// good, or the right content could never follow.
func (c *copying) discard(ctx context.Context, etag string, why error) error {
	in := &s3.DeleteObjectInput{Bucket: c.bucket, Key: &c.key, IfMatch: &etag}
	if c.order != 0 {
		in.VersionId = &c.id
	}
	_, err := c.to.DeleteObject(ctx, in)
	return errors.Join(why, err)
}

// resolve finds out why a condition failed: the copy arrived and its answer was lost, or
// somebody wrote the object in the target, or the original has changed.
func (c *copying) resolve(ctx context.Context) (bySize bool, err error) {
	there, err := c.to.HeadObject(ctx, &s3.HeadObjectInput{Bucket: c.bucket, Key: &c.key})
	if status(err) == http.StatusNotFound {
		return false, errChanged
	}
	if err != nil {
		return false, err
	}
	have := version{etag: aws.ToString(there.ETag), size: aws.ToInt64(there.ContentLength), modified: aws.ToTime(there.LastModified)}
	switch {
	case c.like(have):
		return c.blind, nil
	case c.over != nil && have.etag == c.over.etag:
		return false, errChanged
	}
	return false, errWritten
}

var errChanged = errors.New("the original was changed while it was copied")

// streaming lets bodies pass that cannot be read twice: they are not hashed before. The
// ETag shows whether they arrived.
func streaming(o *s3.Options) {
	o.APIOptions = append(o.APIOptions, v4.SwapComputePayloadSHA256ForUnsignedPayloadMiddleware)
	o.RetryMaxAttempts = 1
}

// sourceTime is the header that says when the original was written.
const sourceTime = "X-Minio-Source-Mtime"

// at gives a copy the time of its original, where a store takes it: Hangar and MinIO do.
func at(t time.Time) func(*s3.Options) {
	return func(o *s3.Options) {
		if !t.IsZero() {
			o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue(sourceTime, t.UTC().Format(time.RFC3339Nano)))
		}
	}
}

// guard are the conditions that keep what somebody writes in the target meanwhile.
func (c *copying) guard() (noneMatch, match *string) {
	switch {
	case c.versioned:
		return nil, nil
	case c.over == nil:
		return aws.String("*"), nil
	}
	return nil, &c.over.etag
}

func (c *copying) versionID() *string {
	if c.id == "" {
		return nil
	}
	return &c.id
}

// tags reads the tags of an object as a header has them.
func (c *copying) tags(ctx context.Context, count *int32) (*string, error) {
	if aws.ToInt32(count) == 0 && c.told.knows(hiddenTags, c.key) {
		return nil, nil
	}
	out, err := c.from.GetObjectTagging(ctx, &s3.GetObjectTaggingInput{Bucket: c.bucket, Key: &c.key, VersionId: c.versionID()})
	if err != nil && !notSet(err) {
		return nil, c.without(hiddenTags, "s3:GetObjectTagging and s3:GetObjectVersionTagging", err)
	}
	none := err != nil || len(out.TagSet) == 0
	if none || count != nil { // else it has tags, and does not count them
		c.told.learn(hiddenTags, c.key)
	}
	if none {
		return nil, nil
	}
	tags := url.Values{}
	for _, t := range out.TagSet {
		tags.Set(aws.ToString(t.Key), aws.ToString(t.Value))
	}
	return aws.String(tags.Encode()), nil
}

// lock is what keeps a version in the source, as long as that lasts.
func lock(head *s3.HeadObjectOutput) (mode types.ObjectLockMode, until *time.Time, hold types.ObjectLockLegalHoldStatus) {
	if t := head.ObjectLockRetainUntilDate; t != nil && time.Now().Before(*t) {
		mode, until = head.ObjectLockMode, t
	}
	return mode, until, head.ObjectLockLegalHoldStatus
}

// read opens an object or a piece of it, as it was when its head was read.
func (c *copying) read(ctx context.Context, part *int32, span *string) (*s3.GetObjectOutput, error) {
	in := &s3.GetObjectInput{Bucket: c.bucket, Key: &c.key, VersionId: c.versionID(), PartNumber: part, Range: span}
	if c.head != nil {
		in.IfMatch = c.head.ETag
	}
	out, err := c.from.GetObject(ctx, in, func(o *s3.Options) {
		if c.summed {
			o.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenSupported
		}
	})
	switch status(err) {
	case http.StatusNotFound:
		return nil, c.missed(ctx)
	case http.StatusPreconditionFailed:
		return nil, errChanged
	}
	return out, err
}

// passing is the content of an object on its way. It ends a transfer that stands still.
type passing struct {
	io.Reader
	sum   hash.Hash // nil where the ETag tells as much
	timer *time.Timer
	moved func(n int)
}

func (c *copying) pass(ctx context.Context, body io.Reader) (*passing, context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	p := &passing{Reader: body, timer: time.AfterFunc(stalled, func() { cancel(fmt.Errorf("nothing has moved for %v", stalled)) }), moved: c.sent}
	if c.blind {
		p.sum = md5.New()
	}
	return p, ctx, func() { p.timer.Stop(); cancel(nil) }
}

func (m *migration) sent(n int) { m.note(func(c *Copied) { c.Sent += int64(n) }) }

func (p *passing) Read(b []byte) (int, error) {
	n, err := p.Reader.Read(b)
	if n > 0 {
		p.timer.Reset(stalled)
		p.moved(n)
		if p.sum != nil {
			p.sum.Write(b[:n])
		}
	}
	return n, err
}

// arrived compares what was read with what the target says that it got.
func (p *passing) arrived(etag *string) error {
	if p.sum == nil || !isMD5(aws.ToString(etag)) || strings.Trim(*etag, `"`) == hex.EncodeToString(p.sum.Sum(nil)) {
		return nil
	}
	return errors.New("it was changed on its way")
}

// whole copies an object that was uploaded at once.
func (c *copying) whole(ctx context.Context) (etag string, bySize bool, err error) {
	defer c.slot()()
	c.summed = !isMD5(c.etag)
	in, err := c.read(ctx, nil, nil)
	if err == nil && !c.summed && ownETag(string(in.ServerSideEncryption), aws.ToString(in.SSECustomerAlgorithm)) {
		in.Body.Close()
		c.summed = true
		in, err = c.read(ctx, nil, nil)
	}
	if err != nil {
		return "", false, err
	}
	defer in.Body.Close()
	c.head = headOf(in)
	if aws.ToString(in.ETag) != c.etag { // replaced since it was listed
		c.modified, c.etag = aws.ToTime(in.LastModified), aws.ToString(in.ETag)
	}
	c.blind = c.summed || !isMD5(c.etag)
	tags, err := c.tags(ctx, in.TagCount)
	if err = errors.Join(err, c.locks(ctx), c.metadata(in.MissingMeta)); err != nil {
		return "", false, err
	}
	body, ctx, done := c.pass(ctx, in.Body)
	defer done()
	put := &s3.PutObjectInput{
		Bucket: c.bucket, Key: &c.key, Body: body, ContentLength: in.ContentLength, Tagging: tags, Metadata: in.Metadata,
		ContentType: in.ContentType, CacheControl: in.CacheControl, ContentDisposition: in.ContentDisposition,
		ContentEncoding: in.ContentEncoding, ContentLanguage: in.ContentLanguage, WebsiteRedirectLocation: in.WebsiteRedirectLocation,
	}
	put.IfNoneMatch, put.IfMatch = c.guard()
	put.ObjectLockMode, put.ObjectLockRetainUntilDate, put.ObjectLockLegalHoldStatus = lock(c.head)
	if !c.blind && (c.order != 0 || put.ObjectLockMode != "" || put.ObjectLockLegalHoldStatus != "") {
		put.ContentMD5 = md5Of(in.ETag)
	}
	out, err := c.to.PutObject(ctx, put, streaming, at(c.modified), underID(c.version), expires(in.ExpiresString))
	if err != nil {
		return "", false, because(ctx, err)
	}
	c.decrypted = in.ServerSideEncryption != "" && out.ServerSideEncryption == ""
	if ownETag(string(out.ServerSideEncryption), "") {
		c.blind = true
		return aws.ToString(out.ETag), true, nil
	}
	told := in.ChecksumType != types.ChecksumTypeComposite &&
		(in.ChecksumCRC32 != nil || in.ChecksumCRC32C != nil || in.ChecksumCRC64NVME != nil || in.ChecksumSHA1 != nil || in.ChecksumSHA256 != nil)
	if err := body.arrived(out.ETag); err != nil && c.order != 0 {
		return "", false, c.discard(ctx, *out.ETag, err)
	} else if err != nil {
		return "", false, err
	}
	if c.blind && told { // the client has verified it
		c.head.ETag, c.blind = out.ETag, false
	}
	return aws.ToString(out.ETag), c.blind, nil
}

// expires sets the header of that name, as it was written.
func expires(value *string) func(*s3.Options) {
	return func(o *s3.Options) {
		if aws.ToString(value) != "" {
			o.APIOptions = append(o.APIOptions, smithyhttp.SetHeaderValue("Expires", *value))
		}
	}
}

// because says why a transfer was ended.
func because(ctx context.Context, err error) error {
	if why := context.Cause(ctx); why != nil && !errors.Is(why, context.Canceled) {
		return why
	}
	return err
}

// headOf is what a GET tells besides the content.
func headOf(in *s3.GetObjectOutput) *s3.HeadObjectOutput {
	return &s3.HeadObjectOutput{
		ETag: in.ETag, ObjectLockMode: in.ObjectLockMode, ObjectLockRetainUntilDate: in.ObjectLockRetainUntilDate,
		ObjectLockLegalHoldStatus: in.ObjectLockLegalHoldStatus,
	}
}
