package watch

import (
	"context"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestWatchersReceiveChangesFromOtherGateways checks, over a real NATS server, that a watcher at one gateway
// receives changes made at another gateway. No changes are sent while no gateway has a watcher.
func TestWatchersReceiveChangesFromOtherGateways(t *testing.T) {
	ctx, end := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer end()

	broker := rpctest.NATS(t)
	hubs := make([]*Hub, 2)
	for i := range hubs {
		hubs[i] = NewHub(rpctest.Connect(t, broker, rpc.Options{}))
		running.Go(func() {
			if err := hubs[i].Run(ctx); err != nil {
				t.Error(err)
			}
		})
	}

	b, other := object.NewBucketID(), object.NewBucketID()
	w, err := hubs[0].Watch(ctx, b)
	if err != nil {
		t.Fatal(err)
	}

	require.Until(t, "the other gateway knows of the watcher", func() bool {
		if hubs[1].Watched(b) {
			return true
		}
		hubs[0].announce(ctx) // the other hub may have subscribed after the first announcement
		return false
	})

	if hubs[1].Watched(other) || !hubs[0].Watched(b) {
		t.Error("wanted is not what is watched")
	}
	want := outbox.Entry{Key: "k", Sub: "\x00\xff", Change: []byte(`{"event":"s3:ObjectCreated:Put"}`)}

	// The first changes may be published before the other gateway has subscribed.
	for heard := false; !heard; {
		hubs[1].Publish(ctx, other, []outbox.Entry{{Key: "other"}})
		hubs[1].Publish(ctx, b, []outbox.Entry{want})
		select {
		case got := <-w.Changes:
			if got.Key != want.Key || got.Sub != want.Sub || string(got.Change) != string(want.Change) {
				t.Errorf("heard %+v", got)
			}
			heard = true
		case <-time.After(100 * time.Millisecond): // publish again
		}
	}

	w.Close()
	w.Close()
	if hubs[0].Watched(b) {
		t.Error("somebody still watches")
	}

	last, err := hubs[0].Watch(ctx, b)
	if err != nil {
		t.Fatal(err)
	}

	hubs[0].End()
	for range last.Changes { // until the channel is closed
	}
	if _, err := hubs[0].Watch(ctx, b); err == nil {
		t.Error("somebody can watch at a gateway that stops")
	}
}
