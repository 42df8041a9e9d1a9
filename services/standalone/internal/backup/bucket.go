package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/shared/wire/remote"
)

// maxOutage is how long a request to an S3 server is retried.
const maxOutage = 10 * time.Minute

// bucket is a Repository on an S3 server.
type bucket struct {
	client         *remote.Bucket
	bucket, prefix string
	location       string
	waiting        func(message string)
	downloaded     atomic.Int64
}

// Downloaded returns the bytes that were read from p, if it is on an S3 server, which may bill them.
func Downloaded(p Repository) int64 {
	raw, _ := unwrap(p)
	if b, ok := raw.(*bucket); ok {
		return b.downloaded.Load()
	}
	return 0
}

// OnWait sets a callback that is told why a request to p is about to be retried. The callback must be
// safe for concurrent use.
func OnWait(p Repository, waiting func(message string)) {
	raw, _ := unwrap(p)
	if b, ok := raw.(*bucket); ok {
		b.waiting = waiting
	}
}

// openBucket opens BUCKET/PREFIX with the endpoint and credentials from the AWS environment
// variables.
func openBucket(name string, env func(string) string) (Repository, error) {
	b, prefix, _ := strings.Cut(name, "/")
	id, secret := env("AWS_ACCESS_KEY_ID"), env("AWS_SECRET_ACCESS_KEY")
	switch {
	case b == "":
		return nil, errors.New("name the bucket: s3://BUCKET/FOLDER")
	case id == "" || secret == "":
		return nil, errors.New("s3:// needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment, and AWS_ENDPOINT_URL unless the store is Amazon S3")
	}

	transport, err := remote.BundleTransport(env)
	if err != nil {
		return nil, err
	}

	client, err := remote.Open(remote.Address{
		Endpoint: s3Endpoint(env), Name: b, Region: cmp.Or(env("AWS_REGION"), env("AWS_DEFAULT_REGION")),
		KeyID: id, Secret: secret, Token: env("AWS_SESSION_TOKEN"), Transport: transport,
	})
	if err != nil {
		return nil, err
	}
	if prefix = strings.Trim(prefix, "/"); prefix != "" {
		prefix += "/"
	}
	return &bucket{client: client, bucket: b, prefix: prefix, location: Locate("s3://"+name, env), waiting: func(string) {}}, nil
}

func (b *bucket) String() string { return "s3://" + b.bucket + "/" + b.prefix }

func (b *bucket) Location() string { return b.location }

// requestError is a failed request, described with the repository's location.
type requestError struct {
	location string
	cause    error
}

func (e requestError) Unwrap() error { return e.cause }

func (e requestError) Error() string {
	if remote.Untrusted(e.cause) {
		return e.location + ": " + remote.Text(e.cause) + " (for a private CA, name its certificate file in AWS_CA_BUNDLE)"
	}
	return e.location + ": " + remote.Text(e.cause)
}

// send runs a request, and retries it during an outage.
func (b *bucket) send(ctx context.Context, request func() error) error {
	err := remote.Outlast(ctx, maxOutage, func(err error, pause time.Duration) {
		b.waiting(fmt.Sprintf("Waiting %s to retry %s: %s", pause.Round(time.Second), b, remote.Text(err)))
	}, request)
	if err == nil {
		return nil
	}
	return cmp.Or[error](ctx.Err(), requestError{b.String(), err})
}

// Create implements Repository. The bucket must exist, and prefixes need no creation.
func (b *bucket) Create() error { return nil }

func (b *bucket) Read(ctx context.Context, name string) (data []byte, err error) {
	// A server that has lost an object answers 500 or cuts the download off, but still serves others.
	const attemptsIfOthersWork = 3
	failures := 0
	err = b.send(ctx, func() (err error) {
		data, err = b.client.ReadFile(ctx, b.prefix+name)
		if status := remote.Status(err); err != nil && (status == 0 || status == http.StatusInternalServerError) {
			if _, other := b.client.ReadFile(ctx, b.prefix+infoFile); other == nil {
				failures++
			}
		}
		if failures == attemptsIfOthersWork {
			return errors.New(remote.Text(err))
		}
		return err
	})
	if remote.Code(err) == "NoSuchKey" {
		return nil, fmt.Errorf("%s%s: %w", b, name, fs.ErrNotExist)
	}
	b.downloaded.Add(int64(len(data)))
	return data, err
}

// Write implements Repository. Only sharedLock and the files outside folders get different content.
func (b *bucket) Write(ctx context.Context, name string, data []byte) error {
	o := &remote.Object{Key: b.prefix + name, Header: http.Header{"Content-Type": {"application/octet-stream"}}, OnTop: !strings.Contains(name, "/") || name == sharedLock}
	return b.send(ctx, func() error { return b.client.WriteFile(ctx, o, data) })
}

// Remove implements Repository. In a bucket with versioning, Remove adds a delete marker, which
// Object Lock allows.
func (b *bucket) Remove(ctx context.Context, name string) error {
	return b.send(ctx, func() error {
		if isSharded(name) || strings.HasPrefix(name, summariesFolder) {
			return b.client.Delete(ctx, b.prefix+name, "")
		}
		// A lock file may be less than a second old, and B2 can reorder such a write and its deletion.
		return b.client.DeleteOnTop(ctx, b.prefix+name, time.Time{})
	})
}

func (b *bucket) List(ctx context.Context, dir string, each func(File)) error {
	for pages := b.client.Pages(remote.Query{Prefix: b.prefix + dir + "/"}); pages.More(); {
		var page []remote.Version
		if err := b.send(ctx, func() (err error) { page, err = pages.Next(ctx); return err }); err != nil {
			return err
		}
		for _, o := range page {
			each(File{strings.TrimPrefix(o.Key, b.prefix), o.Modified})
		}
	}
	return nil
}

// Sync implements Repository. A write that an S3 server has acknowledged is already durable.
func (b *bucket) Sync(context.Context) error { return nil }

// Lock implements Repository. S3 has no lock that is released when its holder dies.
func (b *bucket) Lock() (release func(), err error) { return nil, errors.ErrUnsupported }
