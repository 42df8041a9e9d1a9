// Package remote is Hangar's client for other S3 stores, and copies object versions into such
// stores. Import, replication and backup all use this package.
//
// The client speaks S3 to any store. With MinIO and Hangar it also uses MinIO's replication
// protocol, which preserves the ids and times of versions. The client has no list of providers, but
// learns each store's features (Traits) from the store's responses. No redirect is followed, and
// every response is bounded in time and size.
package remote

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/auth"
	smithyhttp "github.com/aws/smithy-go/transport/http"

	"hangar.example/hangar.git/shared/domain/fault"
)

// Address holds the location and the credentials of a bucket.
type Address struct {
	// Endpoint is the URL of the store, which is addressed path-style. Endpoint is empty for Amazon
	// S3.
	Endpoint string
	// Name is the bucket name, and is empty for ListBuckets. Region is a first guess: the store may
	// report a different region.
	Name, Region         string
	KeyID, Secret, Token string
	// Authority holds the CA certificates to trust, in PEM. If Authority is empty, the system's CAs
	// are trusted.
	Authority string
	// Transport is the template for the bucket's HTTP transport. If Transport is nil, Go's default
	// transport is used.
	Transport *http.Transport
	// Origin is the identity of the bucket that replicates to this address; may be empty.
	Origin string
	// Retry enables retries after transient errors.
	Retry bool
}

const (
	// Idle connections are closed after idleTimeout, which is shorter than the idle timeouts of S3
	// servers.
	connections, idleTimeout = 256, 10 * time.Second
	bufferBytes              = 64 << 10
)

// Bucket is a client for a bucket of another S3 store. Failed requests return an *Error. A Bucket
// is safe for concurrent use.
type Bucket struct {
	at        Address
	transport *http.Transport
	// signer caches derived keys by access key id and not by secret, so buckets cannot share a
	// signer.
	signer *v4.Signer
	site   atomic.Pointer[site]
	// The flag `hangar` is set once a response has come from a Hangar server. Examine sets the flag
	// `replicas` if the store accepts replicas.
	hangar, replicas atomic.Bool
	minio            atomic.Bool // a response has come from MinIO

	// The mutex `probing` allows one feature probe at a time. The locks in `names` serialize writes
	// to keys that the store may normalize to the same key.
	probing sync.Mutex
	names   KeyLocks

	encryption encryption

	mu     sync.Mutex
	traits Traits // guarded by mu; replaced, never changed
	prefix string // guarded by mu; key prefix of probe objects
	// The map `written` holds the time of each key's recent write, if the store lacks the feature
	// QuickWrites. Guarded by mu.
	written map[string]time.Time
}

// site holds the URL of a bucket, and the region and service that requests are signed for.
type site struct{ url, region, service string }

// Open returns a bucket without sending a request. An unusable address is a fault.Invalid error.
func Open(a Address) (*Bucket, error) {
	t := cmp.Or(a.Transport, http.DefaultTransport.(*http.Transport)).Clone()
	t.MaxIdleConns, t.MaxIdleConnsPerHost, t.IdleConnTimeout = connections, connections, idleTimeout
	t.ReadBufferSize, t.WriteBufferSize, t.DisableCompression = bufferBytes, bufferBytes, true
	if a.Authority != "" {
		trusted := x509.NewCertPool()
		if !trusted.AppendCertsFromPEM([]byte(a.Authority)) {
			return nil, fault.New(fault.Invalid, "the CA file holds no PEM certificate")
		}
		t.TLSClientConfig = &tls.Config{RootCAs: trusted, MinVersion: tls.VersionTLS12}
	}
	b := &Bucket{at: a, transport: t, written: map[string]time.Time{}}
	b.signer = v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	return b, b.setRegion(cmp.Or(a.Region, "us-east-1"))
}

// setRegion directs the following requests to a region. An unusable address is a fault.Invalid
// error.
func (b *Bucket) setRegion(region string) error {
	params := s3.EndpointParameters{Region: &region, DisableS3ExpressSessionAuth: new(true)}
	if b.at.Name != "" {
		params.Bucket = &b.at.Name
	}
	if b.at.Endpoint != "" {
		params.Endpoint, params.ForcePathStyle = &b.at.Endpoint, new(true)
	}

	found, err := s3.NewDefaultEndpointResolverV2().ResolveEndpoint(context.Background(), params)
	if err != nil {
		return fault.Wrap(fault.Invalid, err, "the address of the store")
	}

	s := &site{url: strings.TrimSuffix(found.URI.String(), "/"), region: region, service: "s3"}
	if options, _ := auth.GetAuthOptions(&found.Properties); len(options) > 0 {
		service, _ := smithyhttp.GetSigV4SigningName(&options[0].SignerProperties)
		s.service = cmp.Or(service, s.service)
	}
	b.site.Store(s)
	return nil
}

// Region is the region for which requests are signed at present.
func (b *Bucket) Region() string { return b.site.Load().region }

// Close closes the idle connections.
func (b *Bucket) Close() { b.transport.CloseIdleConnections() }

// IsHangar reports whether a response has shown that the store is a Hangar server.
func (b *Bucket) IsHangar() bool { return b.hangar.Load() }

// IsMinIO reports whether a response has shown that the store is a MinIO server.
func (b *Bucket) IsMinIO() bool { return b.minio.Load() }

// OverwritesNull reports whether the replica of a null version replaces the store's own null
// version, as MinIO does. Hangar keeps both null versions. The result is valid only after Examine.
func (b *Bucket) OverwritesNull() bool { return b.replicas.Load() && !b.IsHangar() }

// formatVersionID formats a version id as the store needs it. MinIO needs the UUID form with
// hyphens. Given Hangar's plain 32 hex digits, MinIO acknowledges the write, but later cannot find
// the content of small objects.
func (b *Bucket) formatVersionID(id string) string {
	const digits = 32
	if len(id) != digits || !b.OverwritesNull() {
		return id
	}
	return id[:8] + "-" + id[8:12] + "-" + id[12:16] + "-" + id[16:20] + "-" + id[20:]
}
