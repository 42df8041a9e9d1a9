package gateway

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/certificate"
)

// serveFromMemory runs a gateway whose rows and blocks are in memory.
func serveFromMemory(t *testing.T, environ ...string) (*Gateway, *sdk.Client) {
	c := newCluster(t)
	mirror := require.Value(control.NewMirror(c.conn.NATS(), control.MirrorOptions{Log: slog.New(slog.DiscardHandler)}))(t)
	run(t, mirror.Run)
	require.NoError(t, mirror.WaitSynced(t.Context()))
	tel := require.Value(telemetry.New(t.Context(), telemetry.Config{LogLevel: slog.LevelError}, "gateway", "test"))(t)

	var cfg Config
	defaults(t, &cfg, append(environ, "HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR=")...)
	gw := require.Value(New(cfg, Deps{
		Rows: metatest.NewItems(), Blocks: blocktest.NewStore(), Buckets: adminapi.NewClient(c.conn),
		View: mirror.View, Await: mirror.WaitRevision, Fresh: mirror.Fresh, Telemetry: tel,
	}))(t)
	run(t, gw.Run)
	<-gw.Ready()
	return gw, c.client("http://"+gw.Addr().String(), http.DefaultClient)
}

// beginLongUpload returns once the gateway counts an upload as a transfer.
func beginLongUpload(t *testing.T, gw *Gateway, s3 *sdk.Client) (finish func()) {
	signed := require.Value(sdk.NewPresignClient(s3).PresignPutObject(t.Context(), &sdk.PutObjectInput{Bucket: aws.String("photos"), Key: aws.String("long")}))(t)
	body, sender := io.Pipe()
	req := require.Value(http.NewRequestWithContext(t.Context(), http.MethodPut, signed.URL, body))(t)
	req.ContentLength = 2
	done := make(chan error, 1)
	go func() {
		resp, err := http.DefaultClient.Do(req)
		if err == nil {
			defer resp.Body.Close()
			err = require.That(resp.StatusCode == http.StatusOK, "the upload got %s", resp.Status)
		}
		done <- err
	}()

	require.Value(io.WriteString(sender, "a"))(t)
	require.Until(t, "the upload counts as long", func() bool { return gw.servers[0].RunningFor(longRequest) == 1 })
	return func() {
		require.Value(io.WriteString(sender, "b"))(t)
		require.NoError(t, sender.Close())
		require.NoError(t, <-done)
	}
}

func TestDrainWaitsForTransfersAndKeepsServing(t *testing.T) {
	t.Parallel()
	gw, s3 := serveFromMemory(t, "HANGAR_S3_DRAIN_TIMEOUT=1h")
	finish := beginLongUpload(t, gw, s3)

	drained := make(chan error, 1)
	go func() { drained <- gw.Drain(t.Context()) }()
	require.Until(t, "the health check fails", func() bool {
		return gw.deps.Telemetry.Health.Check(t.Context()).Checks["s3"] == "about to stop"
	})
	require.Value(s3.PutObject(t.Context(), &sdk.PutObjectInput{Bucket: aws.String("photos"), Key: aws.String("k"), Body: strings.NewReader("v")}))(t)
	if len(drained) > 0 {
		t.Fatal("the drain ended before the upload")
	}

	finish()
	require.NoError(t, <-drained)
}

func TestDrainEndsAtItsTimeout(t *testing.T) {
	t.Parallel()
	gw, s3 := serveFromMemory(t, "HANGAR_S3_DRAIN_TIMEOUT=1ms")
	finish := beginLongUpload(t, gw, s3)
	require.NoError(t, gw.Drain(t.Context()))
	finish()
}

// fencedRows demand a revision of the control state, as metadata nodes do after a revocation.
type fencedRows struct {
	metaapi.ItemRows
	revision uint64
	failure  error
}

func (r fencedRows) Get(ctx context.Context, _ metaapi.RowKey) (metaapi.Row, error) {
	if _, err := metaapi.AdmissionOf(ctx).Current(ctx, r.revision); err != nil {
		return metaapi.Row{}, err
	}
	return metaapi.Row{}, r.failure
}

func TestGatewayWithoutNATSIsHealthyWhileItServes(t *testing.T) {
	running, _ := serveFromMemory(t)
	revision, _ := running.deps.View().AsOf()
	for name, c := range map[string]struct {
		rows    fencedRows
		healthy bool
	}{
		"current":         {fencedRows{revision: revision}, true},
		"missed a change": {fencedRows{revision: revision + 1}, false},
		"no quorum":       {fencedRows{failure: fault.New(fault.Unavailable, "no quorum")}, false},
	} {
		gw := &Gateway{deps: Deps{Rows: c.rows, View: running.deps.View}}
		if err := gw.natsCheck(func() bool { return false })(t.Context()); (err == nil) != c.healthy {
			t.Errorf("%s: got %v, want healthy=%v", name, err, c.healthy)
		}
	}
}

func TestGatewayExportsTheExpiryOfItsLoadBalancer(t *testing.T) {
	cert, key, _ := selfSigned(t)
	pair := require.Value(tls.LoadX509KeyPair(cert, key))(t)
	proxy := httptest.NewUnstartedServer(nil)
	proxy.TLS = &tls.Config{Certificates: []tls.Certificate{pair}}
	proxy.StartTLS()
	t.Cleanup(proxy.Close)

	gw, _ := serveFromMemory(t, "HANGAR_TLS_PROXY="+proxy.Listener.Addr().String())
	require.Until(t, "the metric has the certificate's expiry", func() bool {
		for _, family := range require.Value(gw.deps.Telemetry.Registry.Gather())(t) {
			if family.GetName() == certificate.Metric {
				return int64(family.GetMetric()[0].GetGauge().GetValue()) == pair.Leaf.NotAfter.Unix()
			}
		}
		return false
	})
}
