package migrate

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"regexp"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"
	"github.com/aws/smithy-go/auth"
	smithyendpoints "github.com/aws/smithy-go/endpoints"
	"github.com/aws/smithy-go/middleware"

	"hangar.example/hangar.git/shared/wire/patience"
)

// Store is how to reach an S3 store.
type Store struct {
	Endpoint, Region, KeyID, Secret, Token string
	// Transport trusts the certificate of the store; nil trusts well-known ones.
	Transport *http.Transport
}

const (
	// connections are kept open for each transfer.
	connections = 256
	// idle is how long at most: Hangar ends one that was never used after half a minute.
	idle = 10 * time.Second
)

// client reaches the store, or a bucket of it. Neither need be in the region that was said.
// ahead is how far its clock is before that of this machine. Amazon's own has no Endpoint.
func (s Store) client(ctx context.Context, bucket string) (c *s3.Client, ahead time.Duration, err error) {
	t := s.Transport
	if t == nil {
		t = http.DefaultTransport.(*http.Transport)
	}
	t = t.Clone()
	const buffer = 64 << 10
	t.MaxIdleConns, t.MaxIdleConnsPerHost, t.ReadBufferSize, t.WriteBufferSize = connections, connections, buffer, buffer
	t.DisableCompression, t.IdleConnTimeout = true, idle
	o := s3.Options{
		Region:      cmp.Or(s.Region, "us-east-1"),
		Credentials: credentials.NewStaticCredentialsProvider(s.KeyID, s.Secret, s.Token),
		HTTPClient:  &http.Client{Transport: t},
		// Content is compared by its ETag, which the store computes from what arrived.
		RequestChecksumCalculation: aws.RequestChecksumCalculationWhenRequired,
		ResponseChecksumValidation: aws.ResponseChecksumValidationWhenRequired,
	}
	if s.Endpoint != "" {
		o.BaseEndpoint, o.UsePathStyle = &s.Endpoint, true
	}
	o.EndpointResolverV2 = &endpoints{S3: s3.NewDefaultEndpointResolverV2()}
	c = s3.New(o)
	meta, err := greet(ctx, c, bucket)
	if at := regionOf(err); at != "" && at != o.Region {
		o.Region, o.EndpointResolverV2 = at, &endpoints{S3: s3.NewDefaultEndpointResolverV2()}
		c = s3.New(o)
		meta, err = greet(ctx, c, bucket)
	}
	if err != nil {
		return c, 0, err
	}
	there, _ := awsmiddleware.GetServerTime(meta)
	if now, ok := awsmiddleware.GetResponseAt(meta); ok && !there.IsZero() {
		ahead = there.Sub(now)
	}
	return c, ahead, nil
}

// endpoints remembers where a bucket is: to find that out takes the client longer than all
// the rest of a request.
type endpoints struct {
	S3    s3.EndpointResolverV2
	known sync.Map // by name of the bucket
}

// ResolveEndpoint implements s3.EndpointResolverV2.
func (e *endpoints) ResolveEndpoint(ctx context.Context, p s3.EndpointParameters) (smithyendpoints.Endpoint, error) {
	at, ok := e.known.Load(aws.ToString(p.Bucket))
	if !ok {
		found, err := e.S3.ResolveEndpoint(ctx, p)
		if err != nil {
			return found, err
		}
		at, _ = e.known.LoadOrStore(aws.ToString(p.Bucket), found)
	}
	return own(at.(smithyendpoints.Endpoint)), nil
}

// of returns where a bucket is, if it was asked for anything before.
func (e *endpoints) of(bucket string) (smithyendpoints.Endpoint, bool) {
	at, ok := e.known.Load(bucket)
	if !ok {
		return smithyendpoints.Endpoint{}, false
	}
	return at.(smithyendpoints.Endpoint), true
}

// own is an endpoint for one request, which writes into the properties.
func own(at smithyendpoints.Endpoint) smithyendpoints.Endpoint {
	known := at.Properties
	at.Properties = smithy.Properties{}
	at.Properties.SetAll(&known)
	all, _ := auth.GetAuthOptions(&known)
	mine := make([]*auth.Option, len(all))
	for i, o := range all {
		mine[i] = &auth.Option{SchemeID: o.SchemeID}
		mine[i].IdentityProperties.SetAll(&o.IdentityProperties)
		mine[i].SignerProperties.SetAll(&o.SignerProperties)
	}
	auth.SetAuthOptions(&at.Properties, mine)
	return at
}

// greet asks for a bucket, or for all if none is named, to see whether the store answers.
func greet(ctx context.Context, c *s3.Client, bucket string) (middleware.Metadata, error) {
	if bucket == "" {
		out, err := c.ListBuckets(ctx, &s3.ListBucketsInput{})
		if err != nil {
			return middleware.Metadata{}, err
		}
		return out.ResultMetadata, nil
	}
	out, err := c.HeadBucket(ctx, &s3.HeadBucketInput{Bucket: &bucket})
	if err == nil {
		return out.ResultMetadata, nil
	}
	if regionOf(err) == "" && status(err) != http.StatusNotFound { // the answer to a HEAD does not say why
		if _, why := c.GetBucketLocation(ctx, &s3.GetBucketLocationInput{Bucket: &bucket}); why != nil {
			err = why
		}
	}
	return middleware.Metadata{}, err
}

// expected is how stores name their region to who has signed for another.
var expected = regexp.MustCompile(`expect(?:ing|ed):? '(?:\d{8}/)?([a-zA-Z0-9_-]+)['/]`)

// regionOf is the region in which a store wants to be asked, by its refusal.
func regionOf(err error) string {
	if answer, ok := errors.AsType[*awshttp.ResponseError](err); ok && answer.Response != nil {
		if at := answer.Response.Header.Get("X-Amz-Bucket-Region"); at != "" {
			return at
		}
	}
	if api, ok := errors.AsType[smithy.APIError](err); ok {
		if m := expected.FindStringSubmatch(api.ErrorMessage()); m != nil {
			return m[1]
		}
	}
	return ""
}

// status is that of the answer that an error is about, 0 if there was none.
func status(err error) int {
	if answer, ok := errors.AsType[*awshttp.ResponseError](err); ok {
		return answer.HTTPStatusCode()
	}
	return 0
}

// transient reports whether the same may work later.
func transient(err error) bool {
	switch s := status(err); s {
	case 0, http.StatusRequestTimeout, http.StatusTooManyRequests:
		return true
	default:
		return s >= http.StatusInternalServerError && s != http.StatusNotImplemented
	}
}

// again tries up to three times.
func again[T any](ctx context.Context, f func() (T, error)) (v T, err error) {
	const attempts = 3
	for i := range attempts {
		if i > 0 {
			if patience.Sleep(ctx, time.Second<<i) != nil {
				return v, err
			}
		}
		if v, err = f(); err == nil || ctx.Err() != nil || errors.Is(err, errGone) || errors.Is(err, errWritten) || errors.Is(err, errHidden) || !transient(err) {
			return v, err
		}
	}
	return v, err
}
