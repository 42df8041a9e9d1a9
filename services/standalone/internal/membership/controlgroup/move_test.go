package controlgroup

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/birth"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// newHosts returns the Hosts of n machines that form one cluster and know each other.
func newHosts(ctx context.Context, t *testing.T, n int) (all []*Host) {
	log := slog.New(slog.DiscardHandler)
	for i := range n {
		o := machines.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0", Name: "machine", Log: log}
		if i > 0 {
			line, err := all[0].net.Invite(nil)
			require.NoError(t, err)
			require.NoError(t, machines.Join(ctx, o, machines.Request{Line: line}, func(string) {}, func(machines.Access) error { return nil }))
		}

		network, err := machines.Open(o)
		require.NoError(t, err)
		require.NoError(t, network.Start(ctx))
		require.NoError(t, network.Bootstrap(ctx, "the cluster", "home"))
		ended := make(chan error, 1)
		go func() { ended <- network.Run(t.Context()) }()
		h := New(network, Options{Dir: o.Dir, Telemetry: &telemetry.Instance{Logger: log}})
		t.Cleanup(func() {
			h.stopServers(func(uint64) bool { return true })
			require.NoError(t, <-ended)
		})
		all = append(all, h)
	}

	require.NoError(t, birth.Poll(ctx, func() error {
		if slices.ContainsFunc(all, func(h *Host) bool { return len(h.net.Machines()) < n }) {
			return context.DeadlineExceeded
		}
		return nil
	}))
	return all
}

func groupOf(on ...*Host) machines.Group {
	group := machines.Group{Edition: firstEdition + 1}
	for _, h := range on {
		group.Hosts = append(group.Hosts, h.net.Self())
	}
	return group
}

// TestAServerOfAFailedAttemptIsDismissed: an attempt to move the control state first stops the NATS
// server that an earlier, failed attempt has left running.
func TestAServerOfAFailedAttemptIsDismissed(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()

	all := newHosts(ctx, t, 2)
	leftover := all[1]
	leftover.net.Serve(prepareService, commandHandler(leftover.prepare))
	require.NoError(t, leftover.prepare(ctx, groupOf(leftover)))
	require.NoError(t, birth.Poll(ctx, func() error { // until the two machines are linked
		all[0].stopLeftovers(ctx, groupOf(all[0]))
		leftover.mu.Lock()
		defer leftover.mu.Unlock()
		if len(leftover.servers) > 0 {
			return errors.New("the server still runs")
		}
		return nil
	}))
}

// TestAServerOfAFailedAttemptStaysOut: an attempt to move the control state has failed, and left a
// NATS server on a machine that the next attempt does not choose. The leftover server is stopped
// once the state has moved, so it must not get a Raft vote or one of the three replicas.
func TestAServerOfAFailedAttemptStaysOut(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the control state moves on Linux only")
	}

	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()

	all := newHosts(ctx, t, 4)
	chosen, leftover := all[:3], all[3]
	next := groupOf(chosen...)
	for _, h := range chosen {
		require.NoError(t, h.prepare(ctx, next))
	}

	require.NoError(t, leftover.prepare(ctx, groupOf(all[0], all[1], leftover)))
	_, end, err := all[0].openNext(ctx, next)
	require.NoError(t, err)
	end()
	for _, h := range all {
		if len(h.servers[next.Edition].Members([]string{leftover.net.Self().String()})) > 0 {
			t.Error("the server of the failed attempt has a vote")
		}
	}
}
