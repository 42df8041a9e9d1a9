package s3_test

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/retry"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

// failingOver is a store that is unavailable for two seconds, starting at its first Put.
type failingOver struct {
	objects.Store
	began func() time.Time
}

func (s failingOver) Put(ctx context.Context, in objects.PutInput) (objects.Info, error) {
	if time.Since(s.began()) < 2*time.Second {
		return objects.Info{}, fault.New(fault.Unavailable, "no quorum")
	}
	return s.Store.Put(ctx, in)
}

func startFailover(t *testing.T) *edge {
	store := newStore(metatest.NewRows(), blocktest.NewStore(), slog.New(slog.DiscardHandler), storeConfig{})
	began := sync.OnceValue(time.Now)
	return start(t, setup{store: providerFunc(func(by objects.Caller) objects.Store {
		return failingOver{store.For(by), began}
	})})
}

// TestFailoverIsHidden: the SDKs' default of three attempts outlasts a failover of two seconds.
func TestFailoverIsHidden(t *testing.T) {
	// botocore and the SDKs for JavaScript and Java wait as long as one of the retry headers says.
	a := startFailover(t).request(owner, "PUT", "/photos/k", nil)
	if a.StatusCode != http.StatusServiceUnavailable || a.Header.Get("Retry-After") != "2" || a.Header.Get("x-amz-retry-after") != "2000" {
		t.Errorf("got %d %v; want status 503 with a retry after 2 s", a.StatusCode, a.Header)
	}
	// The Go SDK ignores the retry headers, and in the worst case its random backoff is zero.
	unlucky := retry.NewStandard(func(o *retry.StandardOptions) {
		o.Backoff = retry.BackoffDelayerFunc(func(int, error) (time.Duration, error) { return 0, nil })
	})
	put(t, startFailover(t).client(owner, func(o *sdk.Options) { o.RetryMaxAttempts, o.Retryer = 0, unlucky }), "k", "v")
}
