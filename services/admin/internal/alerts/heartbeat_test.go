package alerts

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin/internal/notify/target"
)

// countingTarget counts the messages that would be sent to its Target.
type countingTarget struct {
	target.Target
	sent atomic.Int64
}

func (c *countingTarget) Send(context.Context, target.Message) error {
	c.sent.Add(1)
	return nil
}

func TestStandbySendsNoHeartbeats(t *testing.T) {
	monitor := httptest.NewServer(http.NotFoundHandler())
	defer monitor.Close()

	synctest.Test(t, func(t *testing.T) {
		s := require.Value(New(Config{Heartbeat: monitor.URL}))(t)
		beats := &countingTarget{Target: s.heartbeat.target}
		s.heartbeat.target = beats
		var promoted atomic.Bool
		go s.Run(t.Context(), Source{Standby: func() bool { return !promoted.Load() }})

		time.Sleep(3 * heartbeatInterval)
		inStandby := beats.sent.Load()
		promoted.Store(true)
		time.Sleep(2 * heartbeatInterval)
		if inStandby != 0 || beats.sent.Load() == 0 {
			t.Errorf("got %d heartbeats in standby and %d in all, want some only after the promotion", inStandby, beats.sent.Load())
		}
	})
}
