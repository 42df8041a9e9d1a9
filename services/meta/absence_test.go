package meta_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestTombstonesFromTheFuture checks that tombstones written with a clock in the future are collected
// normally, and that a client with the correct time can write the same rows right afterwards.
func TestTombstonesFromTheFuture(t *testing.T) {
	t.Parallel()
	nats := rpctest.NATS(t)
	cfg := settings(t, t.TempDir())
	cfg.Grace = time.Second
	node, err := meta.Identify(cfg.Dir)
	if err != nil {
		t.Fatal(err)
	}

	c := newControl()
	ring := ringOf(1, node)
	c.set(ring)
	r := run(t, nats, c, cfg)
	clock := register.NewClock(register.NewNode(), func() time.Time { return time.Now().AddDate(1, 0, 0) })
	wrong := metaclient.New(rpctest.Connect(t, nats, rpc.Options{}), metatest.NewRings(ring), clock, metaclient.Options{})

	for i := range 20 {
		for _, v := range []*metaapi.Value{{Count: 1}, nil} {
			if _, err := wrong.Put(t.Context(), key(fmt.Sprint(i)), v); err != nil {
				t.Fatal(err)
			}
		}
	}

	require.Eventually(t, "20 dropped tombstones", func() error {
		got := metric(t, r, "hangar_meta_forgotten_rows_total")
		return require.That(got == 20, "got %v", got)
	}, require.Within(20*time.Second))
	for i := range 20 {
		if _, err := client(t, nats, c).Put(t.Context(), key(fmt.Sprint(i)), &metaapi.Value{Count: 1}); err != nil {
			t.Fatalf("a write by the right time: %v", err)
		}
	}
}

// TestAbsentNodeIsReported checks that, while a node is offline, the other nodes warn that they cannot
// collect tombstones.
func TestAbsentNodeIsReported(t *testing.T) {
	t.Parallel()
	c := newTrio(t, time.Second)
	if err := c.running[2].stop(); err != nil {
		t.Fatal(err)
	}

	const rows = 1500
	each(t, rows, func(ctx context.Context, k metaapi.RowKey, _ int) error {
		_, err := c.rows.Put(ctx, k, nil)
		return err
	})

	await := func(what string, is func(string) bool) {
		t.Helper()
		require.Eventually(t, what, func() error {
			warnings := strings.Join(c.running[0].telemetry.Health.Warnings(), "; ")
			return require.That(is(warnings), "the warnings are %q", warnings)
		})
	}

	await("a node is away", func(s string) bool { return strings.Contains(s, "layout remove "+c.nodes[2].String()) })
	c.start(t, 2)
	await("it is back", func(s string) bool { return s == "" })
	c.await(t, 0)
	c.stop(t)
}
