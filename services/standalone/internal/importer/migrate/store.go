package migrate

import (
	"context"
	"errors"
	"net/http"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/wire/remote"
)

// Store holds the address and the credentials of an S3 store.
type Store struct {
	Endpoint, Region, KeyID, Secret, Token string
	// Transport can trust a private CA. If Transport is nil, the system's CAs are trusted.
	Transport *http.Transport
}

// Open returns a client for a bucket, or for the whole store if the bucket name is empty.
func (s Store) Open(bucket string) (*remote.Bucket, error) {
	return remote.Open(remote.Address{
		Endpoint: s.Endpoint, Name: bucket, Region: s.Region, KeyID: s.KeyID, Secret: s.Secret, Token: s.Token, Transport: s.Transport, Retry: true,
	})
}

// transient reports whether another attempt may succeed.
func transient(err error) bool { return remote.Transient(err) || errors.Is(err, errChanged) }

// retry calls f up to three times while it fails with a transient error.
func retry[T any](ctx context.Context, f func() (T, error)) (v T, err error) {
	return patience.RetryValue(ctx, patience.Retry{Delay: 2 * time.Second, MaxDelay: 4 * time.Second, Attempts: 3, If: transient}, f)
}
