package drills

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// facts wraps Facts for a test, and adds a deleted access key that must stay unusable.
type facts struct {
	Facts
	t       *testing.T
	s3      func() string // returns the current endpoint
	admin   func() string
	revoked *s3.Client // nil until a key is deleted
}

func (f *facts) client() *s3.Client { return harness.SDK(f.s3()) }

func (f *facts) put(key, body string) {
	f.t.Helper()
	require.NoError(f.t, f.Put(f.t.Context(), f.client(), key, body))
}

func (f *facts) remove(key string) {
	f.t.Helper()
	require.NoError(f.t, f.Delete(f.t.Context(), f.client(), key))
}

func (f *facts) makeBucket(name string) {
	f.t.Helper()
	require.NoError(f.t, f.CreateBucket(f.t.Context(), f.client(), name))
}

// makeKey creates an access key without permissions. Such a key can still call ListBuckets.
func (f *facts) makeKey() (id, secret string) {
	f.t.Helper()
	var key struct{ AccessKeyID, SecretAccessKey string }
	if err := harness.AdminCall(f.admin(), "POST", "/v2/CreateKey", map[string]any{"name": "short-lived"}, &key); err != nil {
		f.t.Fatal(err)
	}
	return key.AccessKeyID, key.SecretAccessKey
}

func (f *facts) revoke(id, secret string) {
	f.t.Helper()
	if err := harness.AdminCall(f.admin(), "POST", "/v2/DeleteKey?id="+id, nil, nil); err != nil {
		f.t.Fatal(err)
	}
	f.revoked = s3.New(harness.SDKWithKey(f.s3(), id, secret).Options(), func(o *s3.Options) { o.RetryMaxAttempts = 1 })
}

// refused returns an error if the deleted key still works.
func (f *facts) refused(ctx context.Context) error {
	_, err := f.revoked.ListBuckets(ctx, &s3.ListBucketsInput{}, func(o *s3.Options) { o.BaseEndpoint = aws.String(f.s3()) })
	if err == nil {
		return errors.New("a key that was deleted opens the store")
	}
	return nil
}

// hold checks that the store reflects all acknowledged changes.
func (f *facts) hold(after string) {
	f.t.Helper()
	err := f.Check(f.t.Context(), f.client())
	if f.revoked != nil {
		err = errors.Join(err, f.refused(f.t.Context()))
	}
	if err != nil {
		f.t.Errorf("%s: %v", after, err)
	}
}

func ask(ctx context.Context, url string) (string, error) { return fetch(ctx, http.DefaultClient, url) }
