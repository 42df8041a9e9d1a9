package gateway

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"math/big"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// cluster is a real broker with a control state of one key and one bucket.
type cluster struct {
	url  string
	conn *rpc.Conn
	key  *catalog.Key
}

func newCluster(t *testing.T) *cluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	quiet := slog.New(slog.DiscardHandler)
	srv, err := natsd.Start(natsd.Options{Dir: t.TempDir(), Listen: "127.0.0.1:0", Logger: quiet})
	require.NoError(t, err)
	t.Cleanup(func() { srv.Shutdown() })
	conn, err := rpc.Connect(ctx, rpc.Options{URL: srv.ClientURL(), Node: object.NewNodeID(), Logger: quiet})
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	store, err := control.OpenStore(ctx, conn.NATS(), control.StoreOptions{})
	require.NoError(t, err)
	_, _, err = store.CreateCluster(ctx, catalog.Cluster{ID: "test", Region: "hangar", ReplicationFactor: 1, PartitionBits: 8})
	require.NoError(t, err)
	key, _, err := store.CreateKey(ctx, catalog.Key{ID: catalog.NewKeyID(), Secret: catalog.NewSecret(), Name: "test"})
	require.NoError(t, err)
	b, _, err := store.CreateBucket(ctx, control.NewBucket{Name: "photos"})
	require.NoError(t, err)
	_, err = store.Allow(ctx, b.ID, key.ID, catalog.Permission{Read: true, Write: true, Owner: true})
	require.NoError(t, err)
	return &cluster{srv.ClientURL(), conn, key}
}

func (c *cluster) client(endpoint string, h *http.Client) *sdk.Client {
	return sdk.New(sdk.Options{
		BaseEndpoint: aws.String(endpoint), Region: "hangar", UsePathStyle: true, HTTPClient: h,
		Credentials: credentials.NewStaticCredentialsProvider(c.key.ID, c.key.Secret, ""),
	})
}

// run runs f until the test ends and reports its error.
func run(t *testing.T, f func(ctx context.Context) error) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- f(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

func defaults(t *testing.T, cfg any, environ ...string) {
	t.Helper()
	require.NoError(t, config.Parse(cfg, environ))
}

func TestGatewayServesTLS(t *testing.T) {
	c := newCluster(t)
	mirror, err := control.NewMirror(c.conn.NATS(), control.MirrorOptions{Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	run(t, mirror.Run)
	require.NoError(t, mirror.WaitSynced(t.Context()))
	tel, err := telemetry.New(t.Context(), telemetry.Config{LogLevel: slog.LevelError}, "gateway", "test")
	require.NoError(t, err)
	cert, key, pool := selfSigned(t)
	var cfg Config
	defaults(t, &cfg, "HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=127.0.0.1:0", "HANGAR_TLS_CERT="+cert, "HANGAR_TLS_KEY="+key)
	gw, err := New(cfg, Deps{Rows: metatest.NewItems(), Blocks: blocktest.NewStore(),
		Buckets: adminapi.NewClient(c.conn), View: mirror.View, Await: mirror.WaitRevision, Fresh: mirror.Fresh, Telemetry: tel})
	require.NoError(t, err)
	run(t, gw.Run)
	<-gw.Ready()

	h := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}}}
	s3 := c.client("https://"+gw.Addr().String(), h)
	_, err = s3.PutObject(t.Context(), &sdk.PutObjectInput{Bucket: aws.String("photos"), Key: aws.String("k"), Body: strings.NewReader("v")})
	require.NoError(t, err)
	out, err := s3.HeadObject(t.Context(), &sdk.HeadObjectInput{Bucket: aws.String("photos"), Key: aws.String("k")})
	require.NoError(t, err)
	if *out.ContentLength != 1 {
		t.Errorf("length %d", *out.ContentLength)
	}
	if at := upload(t, s3, "photos", "k"); !strings.HasPrefix(at, "https://") {
		t.Errorf("the object is said to be at %s", at)
	}
	h.CloseIdleConnections()
	if r := tel.Health.Check(t.Context()); r.OK() || r.Checks["s3"] != "no layout has been applied" {
		t.Errorf("health without a layout: %+v", r)
	}
	families, err := tel.Registry.Gather()
	require.NoError(t, err)
	seen := false
	for _, f := range families {
		seen = seen || f.GetName() == "hangar_s3_requests_total"
	}
	if !seen {
		t.Error("no metric of requests")
	}
}

// TestDrainingGatewayTurnsBalancersAway: /health fails before the listener closes.
func TestDrainingGatewayTurnsBalancersAway(t *testing.T) {
	tel, err := telemetry.New(t.Context(), telemetry.Config{LogLevel: slog.LevelError}, "gateway", "test")
	require.NoError(t, err)
	var cfg Config
	defaults(t, &cfg, "HANGAR_S3_DRAIN=25s")
	gw, err := New(cfg, Deps{Telemetry: tel})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- gw.Drain(ctx) }()
	for tel.Health.Check(t.Context()).Checks["s3"] != "about to stop" {
		require.NoError(t, t.Context().Err())
	}
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("the drain ended with %v", err)
	}
}

func TestProcessJoinsTheCluster(t *testing.T) {
	c := newCluster(t)
	var cfg ProcessConfig
	defaults(t, &cfg, "HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=127.0.0.1:0", "HANGAR_OPS_ADDR=", "HANGAR_NATS_URL="+c.url, "HANGAR_LOG_LEVEL=ERROR", "HANGAR_ZONE=z1")
	cfg.Process.Telemetry.OpsAddr = "" // an empty variable keeps the default
	run(t, func(ctx context.Context) error { return RunProcess(ctx, cfg, "v1.2.3") })
	for {
		nodes, _, err := nodeapi.List(t.Context(), c.conn.NATS(), nodeapi.Quiet)
		require.NoError(t, err)
		if len(nodes) == 0 {
			continue
		}
		n := nodes[0]
		if n.Service != "gateway" || n.Zone != "z1" || n.Version != "v1.2.3" {
			t.Errorf("announced %+v", n)
		}
		list, err := c.client("http://"+n.S3Addr, http.DefaultClient).ListBuckets(t.Context(), &sdk.ListBucketsInput{})
		require.NoError(t, err)
		if len(list.Buckets) != 1 || *list.Buckets[0].Name != "photos" {
			t.Errorf("buckets %+v", list.Buckets)
		}
		return
	}
}

func TestBusyPortIsOneClearError(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer ln.Close()
	_, _, err = (&Gateway{cfg: Config{S3Addr: ln.Addr().String()}}).listen(t.Context())
	if err == nil || !strings.Contains(err.Error(), "HANGAR_S3_ADDR") || strings.Contains(err.Error(), "\n") {
		t.Errorf("got %v", err)
	}
}

func TestConfigIsChecked(t *testing.T) {
	for _, bad := range []string{"HANGAR_TLS_CERT=x", "HANGAR_S3_DRAIN=1h", "HANGAR_S3_MAX_REQUESTS=0", "HANGAR_BLOCK_BYTES=1", "HANGAR_INLINE_BYTES=99999999", "HANGAR_S3_STALL_TIMEOUT=-1s"} {
		name, _, _ := strings.Cut(bad, "=")
		if err := config.Parse(new(Config), []string{bad}); err == nil || !strings.Contains(err.Error(), name) {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

// selfSigned writes a certificate for 127.0.0.1 and returns who trusts it.
func selfSigned(t *testing.T) (certFile, keyFile string, pool *x509.CertPool) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	pkcs, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	dir := t.TempDir()
	certFile, keyFile = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	require.NoError(t, os.WriteFile(certFile, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
	require.NoError(t, os.WriteFile(keyFile, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs}), 0o600))
	pool = x509.NewCertPool()
	parsed, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	pool.AddCert(parsed)
	return certFile, keyFile, pool
}

// upload stores an object as an upload of one part and returns where it is said
// to be.
func upload(t *testing.T, c *sdk.Client, bucket, key string) string {
	t.Helper()
	up, err := c.CreateMultipartUpload(t.Context(), &sdk.CreateMultipartUploadInput{Bucket: &bucket, Key: &key})
	require.NoError(t, err)
	part, err := c.UploadPart(t.Context(), &sdk.UploadPartInput{Bucket: &bucket, Key: &key, UploadId: up.UploadId, PartNumber: aws.Int32(1), Body: strings.NewReader("v")})
	require.NoError(t, err)
	out, err := c.CompleteMultipartUpload(t.Context(), &sdk.CompleteMultipartUploadInput{Bucket: &bucket, Key: &key, UploadId: up.UploadId,
		MultipartUpload: &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: aws.Int32(1), ETag: part.ETag}}}})
	require.NoError(t, err)
	return *out.Location
}
