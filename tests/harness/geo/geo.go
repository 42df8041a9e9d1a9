// Package geo runs a fleet with three zones, and each process on a host of its own (see package
// netns). Unlike those of package fleet, its methods fail the test on an error.
//
//	c := geo.Start(t, geo.Options{Link: netns.Link{Delay: 50 * time.Millisecond}})
//	s3 := c.S3(1)                       // a client in zone 1, at the gateway there
//	c.Net.Cut("zone-3", netns.Everyone) // the zone is alone
//	c.Process("meta-2").Kill()          // as kill -9
//	c.Net.Heal()
//	c.Process("meta-2").Start()
//
// Zone i is named zone-i. It has the processes nats-i, meta-i, blocks-i and gateway-i, and the host
// client-i. Zone 1 also has admin-1.
package geo

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
	"hangar.example/hangar.git/tests/harness/netns"
)

const (
	zones = 3
	// opsPort serves /health on every host.
	opsPort = 9100
	// startTimeout bounds the first layout and the start of a process.
	startTimeout = time.Minute
	adminTimeout = 20 * time.Second
)

// Options shape a cluster.
type Options struct {
	// Link connects different zones once the cluster serves. The start has no delay, to be quick.
	Link netns.Link
	// Clocks lets Process.SetClock work.
	Clocks bool
}

// Cluster is a running cluster. It ends with the test, and prints its logs if the test has failed.
type Cluster struct {
	Net   *netns.Network
	Zones int

	t       testing.TB
	options Options
	fleet   *fleet.Fleet
	clients []*netns.Host // by zone
}

// Start builds the network and the cluster, with the key and bucket of package harness, and returns
// once every process serves.
func Start(t testing.TB, o Options) *Cluster {
	t.Helper()
	c := &Cluster{Net: netns.New(t), Zones: zones, t: t, options: o}
	c.fleet = fleet.New(t, fleet.Options{Bin: filepath.Dir(harness.Bin(t, "hangar")), Dir: t.TempDir(), Net: c.Net, Env: o.settings()})
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(c.Net)
		}
	})

	// A service that finds its zone's NATS server down would use another one for a while.
	require.NoError(t, c.fleet.Brokers(c.Zone(1), c.Zone(2), c.Zone(3)))
	for _, p := range c.Of(fleet.NATS) {
		p.AwaitHealthy()
	}

	require.NoError(t, c.fleet.Add("admin-1", fleet.Admin, c.Zone(1)))
	for i := 1; i <= zones; i++ {
		c.clients = append(c.clients, c.Net.Host(t, fmt.Sprint("client-", i), c.Zone(i)))
		for _, service := range []string{fleet.Meta, fleet.Blocks, fleet.Gateway} {
			require.NoError(t, c.fleet.Add(fmt.Sprintf("%s-%d", service, i), service, c.Zone(i)))
		}
	}

	ctx, cancel := context.WithTimeout(t.Context(), startTimeout)
	defer cancel()
	require.NoError(t, c.fleet.Layouts().Found(ctx, 2*zones))
	allow := map[string]any{"allow": map[string]bool{"createBucket": true}}
	require.NoError(t, c.Admin(t.Context(), http.MethodPost, "/v2/UpdateKey?id="+harness.AccessKey, allow, nil))

	for _, m := range c.fleet.Members() {
		c.Process(m.Name).AwaitHealthy()
	}
	c.Net.LinkZones(o.Link)
	return c
}

// settings returns the environment of each service, where it differs from a fleet's.
func (o Options) settings() map[string][]string {
	env := []string{"HANGAR_LOG_LEVEL=INFO"}
	if !o.Clocks {
		env = append(env, "HANGAR_TEST_CLOCK_FILE=")
	}
	return map[string][]string{
		fleet.NATS:    {fmt.Sprint("HANGAR_OPS_ADDR=:", opsPort)},
		fleet.Admin:   slices.Concat(env, []string{fmt.Sprint("HANGAR_REPLICATION_FACTOR=", zones)}),
		fleet.Meta:    env,
		fleet.Blocks:  env,
		fleet.Gateway: env,
	}
}

// Process returns the process with a name, and fails the test if there is none.
func (c *Cluster) Process(name string) *Process {
	c.t.Helper()
	for _, m := range c.fleet.Members() {
		if m.Name == name {
			return &Process{m, c}
		}
	}
	c.t.Fatalf("there is no process %q", name)
	return nil
}

// Of returns the processes of a service.
func (c *Cluster) Of(service string) (all []*Process) {
	for _, m := range c.fleet.Members() {
		if m.Service == service {
			all = append(all, &Process{m, c})
		}
	}
	return all
}

// Zone returns the name of a zone in Net, counted from 1.
func (c *Cluster) Zone(i int) string { return fmt.Sprint("zone-", i) }

// Client returns the host for clients in a zone.
func (c *Cluster) Client(zone int) *netns.Host { return c.clients[zone-1] }

// S3 returns a client in a zone for the gateway there, with the SDK's retries unless opts change them.
func (c *Cluster) S3(zone int, opts ...func(*s3.Options)) *s3.Client {
	c.t.Helper()
	transport := c.Client(zone).Transport()
	c.t.Cleanup(transport.CloseIdleConnections)

	inZone := func(o *s3.Options) { o.HTTPClient = &http.Client{Transport: transport} }
	return harness.SDK(c.Process(fmt.Sprint("gateway-", zone)).API, append([]func(*s3.Options){inZone}, opts...)...)
}

// Admin sends one Admin API request from zone 1, and decodes the response into out.
func (c *Cluster) Admin(ctx context.Context, method, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	return harness.AdminCallWith(ctx, c.fleet.Client(c.Zone(1)), c.Process("admin-1").API, method, path, in, out)
}
