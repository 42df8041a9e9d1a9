package process

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

func TestGatewayServesOnlyAMigratedStore(t *testing.T) {
	ctx := t.Context()
	conn := rpctest.Connect(t, rpctest.NATS(t), rpc.Options{})
	store := require.Value(control.OpenStore(ctx, conn.NATS(), control.StoreOptions{}))(t)
	js := require.Value(jetstream.New(conn.NATS()))(t)
	kv := require.Value(js.KeyValue(ctx, control.BucketName))(t)
	require.Value(kv.PutString(ctx, "cluster", `{"format":19,"data":{"id":"one","region":"r","replicationFactor":1,"partitionBits":1}}`))(t)

	mirror := require.Value(control.NewMirror(conn.NATS(), control.MirrorOptions{}))(t)
	done := make(chan error, 1)
	go func() { done <- mirror.Run(ctx) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
	p := &Process{
		Conn: conn, Mirror: mirror, Telemetry: &telemetry.Instance{Logger: slog.New(slog.DiscardHandler)},
		id: Identity{Node: Describe("gateway", "new", "a", object.NewNodeID())},
	}

	old := Describe("meta", "1.2.0", "a", object.NewNodeID())
	old.Level = 19
	leave := require.Value(nodeapi.Register(conn.NATS(), old, nil))(t)
	if err := p.AwaitControl(ctx); err == nil || !strings.Contains(err.Error(), DescribeProcess(old)) {
		t.Errorf("beside an old node: got %v, want a refusal that names it", err)
	}
	require.NoError(t, leave())

	require.NoError(t, mirror.WaitRevision(ctx, require.Value(store.BeginMigration(ctx))(t)))
	expired, cancel := context.WithCancel(ctx)
	cancel()
	if err := p.checkControl(expired); err == nil || !strings.Contains(err.Error(), "has not been migrated") {
		t.Errorf("during the migration: got %v, want a refusal", err)
	}

	require.Value(store.FinishMigration(ctx))(t)
	require.NoError(t, p.AwaitControl(ctx))
}
