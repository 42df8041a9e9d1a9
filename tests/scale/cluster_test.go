package scale

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
)

const (
	replicationFactor = 3
	memoryLimit       = 7 << 30
	// startedAtOnce keeps starting nodes within their timeouts, although they share the CPUs.
	startedAtOnce = 20
	// patient bounds the steps in which all nodes take part.
	patient = 5 * time.Minute
)

// quietFor is the silence after which the slowest replica is taken to have answered.
var quietFor = harness.Size(50*time.Millisecond, 300*time.Millisecond)

func TestMain(m *testing.M) {
	// Without the variable, a node would limit the whole process to the memory of one node.
	if err := os.Setenv("GOMEMLIMIT", fmt.Sprint(memoryLimit)); err != nil {
		panic(err)
	}
	debug.SetMemoryLimit(memoryLimit)
	m.Run()
}

// cluster is a running cluster in one zone, with one gateway and one admin service.
type cluster struct {
	*meter
	t        *testing.T
	size     int // nodes of each storage service
	dir      string
	env      []string
	natsAddr string
	adminURL string
	s3       *s3.Client
	sizes    map[string]int // of the existing objects

	ctx     context.Context // of the nodes
	running sync.WaitGroup
}

// startCluster starts size metadata nodes and size block nodes with the settings in env, and
// creates harness.Bucket.
func startCluster(t *testing.T, size int, env ...string) *cluster {
	c := &cluster{meter: newMeter(), t: t, sizes: map[string]int{}, dir: t.TempDir(), natsAddr: harness.FreeAddr(t)}
	c.env = append([]string{
		"HANGAR_NATS_URL=nats://" + c.natsAddr, "HANGAR_ZONE=one", "HANGAR_LOG_LEVEL=ERROR", "HANGAR_OPS_ADDR=127.0.0.1:0",
		"HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=127.0.0.1:0", "HANGAR_WEB_ADDR=127.0.0.1:0", "HANGAR_ADMIN_ADDR=127.0.0.1:0",
		"HANGAR_ADMIN_TOKEN=" + harness.AdminToken, "HANGAR_META_CACHE_MIB=8", "HANGAR_META_RESERVE_MIB=64", "HANGAR_BLOCKS_RESERVE_MIB=64",
	}, env...)

	broker := require.Value(natsd.Start(natsd.Options{Dir: t.TempDir(), Listen: c.natsAddr}))(t)
	ctx, stop := context.WithCancel(context.Background())
	c.ctx = ctx
	t.Cleanup(func() {
		stop()
		c.running.Wait()
		broker.Shutdown()
	})

	c.adminURL = "http://" + c.start("admin")[0].AdminAddr
	c.grow(size)
	c.awaitHoldings() // until then, nodes are busy with the layout
	c.createBucket()
	c.s3 = harness.SDK("http://" + c.start("gateway")[0].S3Addr)
	return c
}

// start runs a node for each service name, and returns once all of them serve.
func (c *cluster) start(services ...string) (nodes []nodeapi.Node) {
	n := len(services)
	ready := make(chan nodeapi.Node, n)
	ended := make(chan error, n)
	for _, service := range services {
		run := c.configure(service, ready)
		c.running.Go(func() {
			err := run()
			if c.ctx.Err() == nil {
				c.t.Errorf("a %s node has exited: %v", service, err)
			}
			ended <- err
		})
	}

	for len(nodes) < n {
		select {
		case node := <-ready:
			nodes = append(nodes, node)
		case <-ended:
			c.t.FailNow()
		case <-time.After(patient):
			c.t.Fatalf("%d nodes serve, want %d", len(nodes), n)
		}
	}
	return nodes
}

// configure returns the main function of a new node.
func (c *cluster) configure(service string, ready chan<- nodeapi.Node) func() error {
	const version = "dev"
	dir := require.Value(os.MkdirTemp(c.dir, service))(c.t)
	env := slices.Concat(c.env, []string{"HANGAR_DATA_DIR=" + dir, "HANGAR_SPOOL_DIR=" + dir})
	parse := func(cfg any, p *process.Config) {
		require.NoError(c.t, config.Parse(cfg, config.Select(env, cfg)))
		p.TCPOnly = true
		p.NATS.Adapt = func(o *rpc.Options) { o.Dial = c.dialer(service, c.natsAddr) }
		p.Ready = func(n nodeapi.Node, _ *telemetry.Health) { ready <- n }
	}

	switch service {
	case "meta":
		var cfg meta.ProcessConfig
		parse(&cfg, &cfg.Process)
		return func() error { return meta.RunProcess(c.ctx, cfg, version) }
	case "blocks":
		var cfg blocks.ProcessConfig
		parse(&cfg, &cfg.Process)
		return func() error { return blocks.RunProcess(c.ctx, cfg, version) }
	case "gateway":
		var cfg gateway.ProcessConfig
		parse(&cfg, &cfg.Process)
		return func() error { return gateway.RunProcess(c.ctx, cfg, version) }
	default:
		var cfg admin.ProcessConfig
		parse(&cfg, &cfg.Process)
		return func() error { return admin.RunProcess(c.ctx, cfg, version) }
	}
}

// grow adds n nodes of each storage service, and waits for the end of the layout change.
func (c *cluster) grow(n int) (added []nodeapi.Node) {
	for services := range slices.Chunk(slices.Repeat([]string{"meta", "blocks"}, n), startedAtOnce) {
		added = append(added, c.start(services...)...)
	}
	c.t.Logf("%d nodes have started", len(added))
	c.size += n
	c.awaitAllUp()

	var roles []fleet.Role
	for _, node := range added {
		roles = append(roles, fleet.Role{ID: node.ID.String(), Zone: node.Zone, Capacity: fleet.Capacity, Tags: []string{}})
	}
	var layout fleet.Layout
	c.post("UpdateClusterLayout", map[string]any{"roles": roles}, &layout)
	c.post("ApplyClusterLayout", map[string]any{"version": layout.Version + 1}, nil)

	c.eventually("the layout change ends", func() error {
		var now fleet.Layout
		err := c.get("GetClusterLayout", &now)
		return errors.Join(err, require.That(!now.Changing(), "its state is %.500s", now.Change))
	})
	return added
}

func (c *cluster) awaitAllUp() {
	c.eventually("all storage nodes are up", func() error {
		var status struct{ Nodes []fleet.Node }
		err := c.get("GetClusterStatus", &status)
		up := slices.DeleteFunc(status.Nodes, func(n fleet.Node) bool { return !n.IsUp || n.Service != "meta" && n.Service != "blocks" })
		return errors.Join(err, require.That(len(up) == 2*c.size, "%d of %d are up", len(up), 2*c.size))
	})
}

func (c *cluster) createBucket() {
	var bucket struct{ ID string }
	c.post("ImportKey", map[string]any{"accessKeyId": harness.AccessKey, "secretAccessKey": harness.SecretKey, "name": "test"}, nil)
	c.post("CreateBucket", map[string]any{"globalAlias": harness.Bucket}, &bucket)
	c.post("AllowBucketKey", map[string]any{
		"bucketId": bucket.ID, "accessKeyId": harness.AccessKey, "permissions": map[string]bool{"read": true, "write": true, "owner": true},
	}, nil)
}

func (c *cluster) get(operation string, out any) error {
	return harness.AdminCall(c.adminURL, http.MethodGet, "/v2/"+operation, nil, out)
}

func (c *cluster) post(operation string, in, out any) {
	c.t.Helper()
	require.NoError(c.t, harness.AdminCall(c.adminURL, http.MethodPost, "/v2/"+operation, in, out))
}

// eventually polls a condition, and does so less often in a large cluster, where a poll costs more.
func (c *cluster) eventually(expected string, check func() error) {
	c.t.Helper()
	require.Eventually(c.t, expected, check, require.Within(patient), require.Every(time.Duration(c.size)*20*time.Millisecond))
}

// measure returns the traffic that the S3 requests in work cause.
func (c *cluster) measure(work func()) traffic {
	c.awaitQuiet()
	c.reset()
	work()
	c.awaitQuiet()
	return c.read().filter(servesClients)
}

func (c *cluster) awaitQuiet() {
	require.Until(c.t, "the traffic of earlier requests ends", func() bool { return c.silence() > quietFor }, require.Every(quietFor/10))
}
