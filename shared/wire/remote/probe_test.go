package remote

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestACancelledProbeRemovesItsObject(t *testing.T) {
	for name, probe := range map[string]func(context.Context, *Bucket) error{
		"write": func(ctx context.Context, b *Bucket) error {
			_, err := b.probeWrite(ctx, false)
			return err
		},
		"folding":    func(ctx context.Context, b *Bucket) error { return b.probeFolding(ctx, foldings[0]) },
		"attributes": func(ctx context.Context, b *Bucket) error { return b.probeAttributes(ctx, false) },
	} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()

			var written, deleted atomic.Bool
			store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch r.Method {
				case http.MethodPut:
					written.Store(true)
					cancel()
				case http.MethodDelete:
					deleted.Store(true)
				default:
					w.WriteHeader(http.StatusNotFound)
				}
			}))
			defer store.Close()
			b := require.Value(Open(Address{Endpoint: store.URL, Name: "bucket", KeyID: "key", Secret: "secret"}))(t)
			defer b.Close()

			err := probe(ctx, b)
			if !written.Load() || !deleted.Load() {
				t.Errorf("written: %t, deleted: %t, want both; the probe returned %v", written.Load(), deleted.Load(), err)
			}
		})
	}
}

func TestACancelledProbeEndsAfterItsGracePeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		began := time.Now()
		probe, done := probeContext(ctx)
		defer done()

		<-probe.Done()
		if got, want := time.Since(began), time.Minute+probeGrace; got != want {
			t.Errorf("the probe ended after %v, want %v", got, want)
		}
	})
}
