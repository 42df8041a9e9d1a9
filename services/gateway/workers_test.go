package gateway

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// startGateway runs a gateway with a separate in-memory metadata store.
func (c *cluster) startGateway(t *testing.T) *Gateway {
	t.Helper()
	mirror, err := control.NewMirror(c.conn.NATS(), control.MirrorOptions{Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	run(t, mirror.Run)
	require.NoError(t, mirror.WaitSynced(t.Context()))
	tel, err := telemetry.New(t.Context(), telemetry.Config{LogLevel: slog.LevelError}, "gateway", "test")
	require.NoError(t, err)

	var cfg Config
	defaults(t, &cfg, "HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=")
	gw, err := New(cfg, Deps{
		Rows: metatest.NewItems(), Blocks: blocktest.NewStore(), Buckets: adminapi.NewClient(c.conn), Conn: c.conn,
		View: mirror.View, Await: mirror.WaitRevision, Fresh: mirror.Fresh, Telemetry: tel,
	})
	require.NoError(t, err)

	run(t, gw.Run)
	<-gw.Ready()
	return gw
}

// sweep runs the gateway's sweep for orphaned block lists to its end, and returns the worker's
// status.
func sweep(t *testing.T, gw *Gateway) nodeapi.Worker {
	t.Helper()
	require.NoError(t, gw.workers.sweep.Start())
	require.Until(t, "the sweep ends", func() bool { return !gw.workers.sweep.Running() }, require.Within(2*time.Minute))
	return gw.workers.sweep.Status()
}

// putOrphans stores n old block lists that belong to no object.
func putOrphans(t *testing.T, rows metaapi.Rows, bucket object.BucketID, n int) {
	t.Helper()
	for range n {
		head := record.ManifestHead{Key: "gone", Version: object.NewVersionID(), Written: time.Now().Add(-72 * time.Hour)}
		_, err := rows.Put(t.Context(), record.ManifestKey(bucket, record.NewManifestID(head.Version, 0), 0), &metaapi.Value{Head: head.Append(nil)})
		require.NoError(t, err)
	}
}

func hasBlockLists(t *testing.T, rows metaapi.Rows, bucket object.BucketID) bool {
	t.Helper()
	page, err := rows.Scan(t.Context(), metaapi.Range{Table: metaapi.Manifests, Bucket: bucket, Limit: 1})
	require.NoError(t, err)
	return len(page.Entries) > 0
}

func TestSweepCoversAllPagesAndSkipsACorruptBucket(t *testing.T) {
	c := newCluster(t)
	store, err := control.OpenStore(t.Context(), c.conn.NATS(), control.StoreOptions{})
	require.NoError(t, err)
	_, _, err = store.CreateBucket(t.Context(), control.NewBucket{Name: "videos"})
	require.NoError(t, err)

	gw := c.startGateway(t)
	require.NoError(t, gw.workers.SetVariable(t.Context(), "block-lists-tranquility", "0"))
	rows, buckets := gw.deps.Rows, gw.deps.View().BucketIDs()
	_, err = rows.Put(t.Context(), record.ManifestKey(buckets[0], object.NewManifestID(), 0), &metaapi.Value{Head: []byte{0xFF}})
	require.NoError(t, err)

	putOrphans(t, rows, buckets[1], 501) // a page has 500 rows
	if status := sweep(t, gw); status.Errors != 1 || status.Progress != "100 %" || hasBlockLists(t, rows, buckets[1]) {
		t.Errorf("after the sweep: %+v; orphans left: %t", status, hasBlockLists(t, rows, buckets[1]))
	}
}

func TestOnlyTheOldestGatewaySweeps(t *testing.T) {
	c := newCluster(t)
	gw := c.startGateway(t)
	rows, bucket := gw.deps.Rows, gw.deps.View().BucketIDs()[0]
	announce := func(n nodeapi.Node) (stop func() error) {
		n.Service = "gateway"
		stop, err := nodeapi.Register(c.conn.NATS(), n, nil)
		require.NoError(t, err)
		return stop
	}

	older := object.NewNodeID()
	announce(nodeapi.Node{ID: object.NewNodeID(), Started: time.Unix(1, 0), RequestsOnly: true})
	stopOlder := announce(nodeapi.Node{ID: older, Started: time.Unix(2, 0)})
	announce(nodeapi.Node{ID: c.conn.Node(), Started: time.Unix(3, 0)})

	// On an overloaded machine, the newer gateway can fail to discover the older gateway, and then
	// both run the sweep.
	require.Until(t, "the sweep is left to the older gateway", func() bool {
		putOrphans(t, rows, bucket, 1)
		return sweep(t, gw).Progress == "left to gateway "+older.String()
	}, require.Within(2*time.Minute))
	if !hasBlockLists(t, rows, bucket) {
		t.Error("the newer gateway has swept")
	}

	require.NoError(t, stopOlder())
	if status := sweep(t, gw); hasBlockLists(t, rows, bucket) {
		t.Errorf("the oldest eligible gateway has not swept: %+v", status)
	}
}

func TestWorkersOfAGatewayProcess(t *testing.T) {
	for requestsOnly, want := range map[string][]string{"false": {"replication", "reencryption", "block-lists"}, "true": nil} {
		t.Run("requests only "+requestsOnly, func(t *testing.T) {
			c := newCluster(t)
			var cfg ProcessConfig
			defaults(t, &cfg, "HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=", "HANGAR_NATS_URL="+c.url,
				"HANGAR_LOG_LEVEL=ERROR", "HANGAR_GATEWAY_REQUESTS_ONLY="+requestsOnly)
			cfg.Process.Telemetry.OpsAddr = ""
			run(t, func(ctx context.Context) error { return RunProcess(ctx, cfg, "v1.2.3") })
			var nodes []nodeapi.Node

			require.Until(t, "the gateway is listed", func() bool {
				var err error
				nodes, _, err = nodeapi.List(t.Context(), c.conn.NATS(), nodeapi.Quiet)
				require.NoError(t, err)
				return len(nodes) > 0
			}, require.Within(2*time.Minute))

			if nodes[0].RequestsOnly != (want == nil) {
				t.Errorf("announced %+v", nodes[0])
			}
			if got := workerNames(t, c.conn, nodes[0].ID); !slices.Equal(got, want) {
				t.Errorf("workers %q, want %q", got, want)
			}
		})
	}
}

func workerNames(t *testing.T, conn *rpc.Conn, gateway object.NodeID) (names []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	list, err := nodeapi.Remote{Caller: conn, Service: "gateway", Node: gateway}.Workers(ctx)
	require.NoError(t, err)
	for _, w := range list {
		names = append(names, w.Name)
	}
	return names
}
