// Package opstest provides a cluster of one process for tests of the use cases.
package opstest

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// New starts a NATS server for the duration of the test. It also returns the connection to it.
func New(t testing.TB) (*ops.Cluster, *rpc.Conn) {
	t.Helper()
	quiet := slog.New(slog.DiscardHandler)
	srv, err := natsd.Start(natsd.Options{Dir: t.TempDir(), Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(srv.Shutdown)

	ctx, stop := context.WithCancel(context.Background())
	conn, err := rpc.Connect(ctx, rpc.Options{InProcess: srv.InProcess(), Node: object.NewNodeID(), Logger: quiet})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)

	store, err := control.OpenStore(ctx, conn.NATS(), control.StoreOptions{})
	if err != nil {
		t.Fatal(err)
	}

	mirror, err := control.NewMirror(conn.NATS(), control.MirrorOptions{Log: quiet})
	if err != nil {
		t.Fatal(err)
	}

	done := make(chan error, 1)
	go func() { done <- mirror.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return &ops.Cluster{Store: store, Mirror: mirror, Fleet: alone{mirror}, Self: conn.Node(), Log: quiet, Now: time.Now}, conn
}

// alone is the fleet of one process.
type alone struct{ mirror *control.Mirror }

func (alone) Cached() fleet.Cached { return nil }

func (alone) Refresh(context.Context, time.Duration) {}

func (a alone) Propagate(ctx context.Context, rev catalog.Revision) error {
	return a.mirror.WaitRevision(ctx, rev)
}

func (alone) Confirm(context.Context, time.Duration) (fleet.Confirmed, error) {
	return fleet.Confirmed{}, nil
}

func (a alone) Barrier(ctx context.Context, rev catalog.Revision, _ fleet.Confirmed) error {
	return a.mirror.WaitRevision(ctx, rev)
}
