package patience_test

import (
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

func TestWhileTimesOutOnlyWithoutProgress(t *testing.T) {
	for name, moving := range map[string]time.Duration{"silent": 0, "slow": time.Hour} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const limit = 8 * time.Second
				began := time.Now()
				ctx, stop := patience.While(t.Context(), limit, func() bool { return time.Since(began) < moving+limit && moving > 0 })
				defer stop()
				<-ctx.Done()
				if took := time.Since(began); took < moving+limit || took > moving+limit+limit/4 {
					t.Errorf("ended after %v; what is waited for moved for %v", took, moving)
				}
			})
		})
	}
}
