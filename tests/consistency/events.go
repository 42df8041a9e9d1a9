package consistency

import (
	"context"
	"fmt"
	"net"
	"net/http/httptest"
	"testing"
	"time"

	"hangar.example/hangar.git/tests/consistency/check"
	"hangar.example/hangar.git/tests/consistency/workload"
	"hangar.example/hangar.git/tests/harness/netns"
)

// toldWithin is how long a recovered cluster may take to send its pending events. Senders back off
// for up to a minute after failures.
const toldWithin = 3 * time.Minute

// listen serves the webhook l in the zone of the admin process, and returns the setting that
// configures the webhook as an event target.
func listen(ctx context.Context, t testing.TB, hosts *netns.Network, l *workload.Listener) (setting string, err error) {
	s := httptest.NewUnstartedServer(l)
	t.Cleanup(s.Close)
	if hosts != nil {
		var on net.Listener
		if on, err = hosts.Host(t, workload.ListenerName, zoneName(0)).Listen(ctx, 8080); err != nil {
			return "", err
		}
		_ = s.Listener.Close() // the default listener, in the host's network namespace
		s.Listener = on
	}
	s.Start()
	return fmt.Sprintf("HANGAR_EVENT_TARGETS=%s=%s#batch=20;%s=%[2]s/%[3]s#batch=20", workload.ListenerName, s.URL, workload.BystanderName), nil
}

// checkEvents waits up to toldWithin for the events of all acknowledged writes, and adds missing
// and reordered events to the report.
func (r Run) checkEvents(ctx context.Context, rep *Report, registers, sets []check.Op) {
	ctx, cancel := context.WithTimeout(ctx, toldWithin)
	defer cancel()

	for {
		heard := r.Listener.Heard()
		all, missing := check.Events(registers, heard, workload.RegisterContent, false)
		once, more := check.Events(sets, heard, func(o check.Op) string { return o.Key }, true)
		if missing+more > 0 && ctx.Err() == nil {
			time.Sleep(2 * time.Second) // polls another process
			continue
		}

		all.Merge(once)
		rep.Merge(all)
		rep.Text += fmt.Sprintf("events: %d writes checked, %d violations\n", all.Checked, len(all.Violations))
		for _, v := range all.Violations {
			rep.Text += "VIOLATION: " + v + "\n"
		}
		return
	}
}
