package httpapi

import (
	"net/http"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/services/admin/internal/console"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/forward"
)

func emptyBucket(c call, in adminv2.Emptying) (out adminv2.EmptiedPage, err error) {
	id, err := parseBucket(string(in.BucketID))
	if err != nil {
		return out, err
	}
	client, err := c.s3Client()
	if err != nil {
		return out, err
	}
	return c.s.ops.Buckets.Empty(c.ctx, client, id, in.After)
}

// s3Client returns a client with the file access that the caller has in the console.
func (c call) s3Client() (*s3.Client, error) {
	session := console.Session{Kind: console.ByConfigured}
	if c.token != nil {
		session = console.Session{Kind: console.ByToken, ID: c.token.ID}
	}
	if own, ok := c.s.session(c.Ctx); ok && bearer(c.Ctx) == "" {
		session = own
	}

	k, err := c.s.signingKey(c.ctx, c.Ctx, session)
	if err != nil {
		return nil, err
	}
	signer, err := c.s.credentialsOf(session, k)
	if err != nil {
		return nil, err
	}

	caller := c.s.browser(c.Ctx)
	return s3.New(s3.Options{
		BaseEndpoint: new("http://" + forward.Host), UsePathStyle: true, Region: "us-east-1", // gateways accept any region
		Credentials: credentials.StaticCredentialsProvider{Value: signer},
		HTTPClient:  smithyhttp.ClientDoFunc(func(r *http.Request) (*http.Response, error) { return c.s.sendToGateway(r.Context(), r, caller) }),
	}), nil
}
