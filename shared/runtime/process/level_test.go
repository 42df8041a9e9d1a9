package process

import (
	"context"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// TestTooOldForTheCluster: a process does not join a cluster at an unsupported feature level, and
// exits when its cluster rises to such a level.
func TestTooOldForTheCluster(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()

	conn := rpctest.Connect(t, rpctest.NATS(t), rpc.Options{})
	store, err := control.OpenStore(ctx, conn.NATS(), control.StoreOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := store.CreateCluster(ctx, catalog.Cluster{ID: "one", Region: "r", ReplicationFactor: 1, PartitionBits: 1}); err != nil {
		t.Fatal(err)
	}

	join := func() *Process {
		m, err := control.NewMirror(conn.NATS(), control.MirrorOptions{})
		if err != nil {
			t.Fatal(err)
		}

		run, stop := context.WithCancel(ctx)
		done := make(chan error, 1)
		go func() { done <- m.Run(run) }()
		t.Cleanup(func() {
			stop()
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
		return &Process{Conn: conn, Mirror: m}
	}

	running := join()
	if err := running.AwaitControl(ctx); err != nil {
		t.Fatal(err)
	}

	ended := make(chan error, 1)
	go func() { ended <- FollowLevel(ctx, running.Mirror) }()
	if _, err := store.RaiseLevel(ctx, feature.Newest+1); err != nil {
		t.Fatal(err)
	}

	for what, err := range map[string]error{"who runs": <-ended, "who starts": join().AwaitControl(ctx)} {
		if err == nil || !strings.Contains(err.Error(), "start a newer version") {
			t.Errorf("%s: %v", what, err)
		}
	}
}
