package certrenewal

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/acmecert"
	"hangar.example/hangar.git/shared/runtime/work"
)

func TestFailingRenewalIsRetriedAndCounted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		set := require.Value(work.Open(work.Options{Service: "gateway", Log: slog.New(slog.DiscardHandler)}))(t)
		defer set.Close()
		job := acmecert.Job{Period: time.Hour, Refresh: func(context.Context) (time.Duration, error) { return 2 * time.Second, io.EOF }}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()

		require.NoError(t, lifecycle.Run(ctx, func(g *lifecycle.Group) error {
			defer cancel()
			Start(g, set, []acmecert.Job{job})

			time.Sleep(5 * time.Second)
			if got := set.Jobs(); len(got) != 1 || got[0].Period != time.Hour || got[0].Failures != 3 {
				t.Errorf("got %+v, want an hourly job with 3 failures", got)
			}
			return nil
		}))
	})
}
