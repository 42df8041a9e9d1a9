package upgrade

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/tests/consistency"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/fleet"
	"hangar.example/hangar.git/tests/harness/netns"
)

// These settings hold the feature level of the previous release, and let it rise.
const (
	holdLevel    = "HANGAR_MAX_FEATURE_LEVEL=20"
	releaseLevel = "HANGAR_MAX_FEATURE_LEVEL=0"
)

// joinedMachine is a `hangar server` whose binary changes between starts.
type joinedMachine struct {
	*harness.Server
	t *testing.T
}

func newJoinedMachine(t *testing.T) *joinedMachine {
	return &joinedMachine{harness.NewServer(t, t.TempDir(), "HANGAR_CLUSTER_ADDR="+harness.FreeAddr(t), "HANGAR_ADMIN_TOKEN="+harness.AdminToken), t}
}

func (m *joinedMachine) launch(binary string, env []string, args ...string) {
	m.Stop()
	m.Binary = binary
	m.Launch(env, args...)
}

func (m *joinedMachine) restart(binary string, env ...string) {
	m.t.Helper()
	m.launch(binary, env, "server")
	m.Process.AwaitReady(require.Within(2 * time.Minute))
}

// awaitUpgrade waits until all processes run this build, at the given feature level and limit.
func awaitUpgrade(t *testing.T, admin string, level, limit feature.Level) {
	t.Helper()
	require.Eventually(t, "the feature level settles", func() error {
		var s adminv2.ClusterStatus
		err := harness.AdminCall(admin, http.MethodGet, "/v2/GetClusterStatus", nil, &s)
		if err == nil && (s.FeatureLevel != level || s.MaxFeatureLevel != limit || len(s.Outdated) > 0) {
			return fmt.Errorf("level %d with limit %d, want %d and %d; outdated: %v", s.FeatureLevel, s.MaxFeatureLevel, level, limit, s.Outdated)
		}
		return err
	}, require.Within(2*time.Minute))
}

// expectRefusal checks that a process exits with an error that contains all the given texts.
func expectRefusal(t *testing.T, p *harness.Process, texts ...string) {
	t.Helper()
	exit := require.Value(p.Wait(2 * time.Minute))(t)
	for _, text := range texts {
		if exit != 1 || !strings.Contains(p.Output(), text) {
			t.Errorf("want the exit code 1 and %q, got %d and:\n%s", text, exit, p.Output())
		}
	}
}

// upgradeAndRollBack follows docs/guide/upgrade.md: it upgrades a cluster of the previous release with
// its level held, rolls it back, upgrades it again, and lets the level rise. No request may fail, and
// each release must read the data of the other one.
//
// The function roll restarts the cluster's processes one at a time, with the binaries in a directory
// and a level limit.
func upgradeAndRollBack(s *store, endpoints []string, roll func(c *clients, bin, limit string)) {
	t, ctx := s.t, harness.Context(s.t)
	old, current := released(t, previous), filepath.Dir(harness.Bin(t, "hangar"))
	s.fill(ctx)
	c, stop := startClients(t, endpoints...)
	defer stop()

	roll(c, current, holdLevel)
	awaitUpgrade(t, s.admin, feature.Oldest, feature.Oldest)
	s.fillVersions(ctx)
	s.goOn(ctx)
	want := said{Facts: s.look(ctx)}

	roll(c, old, releaseLevel)
	s.awaitLevel(ctx, int(feature.Oldest))
	for _, wrong := range s.look(ctx).differences(want.Facts) { // this build may report more fields
		t.Errorf("after the rollback: %s", wrong)
	}

	roll(c, current, releaseLevel)
	awaitUpgrade(t, s.admin, feature.Newest, 0)
	c.awaitRounds()
	s.compare(ctx, "after the second upgrade", want)
	t.Logf("%d rounds of four requests", c.rounds.Load())
}

func TestSeparateProcessesUpgradeAndRollBack(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	old := released(t, previous)
	f := require.Value(consistency.Start(t, consistency.Shape{Meta: 3, Blocks: 3, Gateways: 2, Brokers: true, Bin: old}))(t)
	s := clusterStore(ctx, t, f)

	var endpoints []string
	for _, m := range f.Members() {
		if m.Service == fleet.Gateway {
			endpoints = append(endpoints, m.API)
		}
	}

	upgradeAndRollBack(s, endpoints, func(c *clients, bin, limit string) {
		f.SetEnv(fleet.Admin, limit)
		for _, m := range restartOrder(f) {
			c.restart(m.API, func() {
				terminate(t, f, m.Name)
				require.NoError(t, replace(ctx, f, m.Name, bin))
				harness.Command(t, nil, harness.Bin(t, "hangar"), "zone", "wait", "--endpoint", s.admin, "--token", harness.AdminToken)
			})
		}
	})

	for _, name := range []string{"meta-3", "blocks-3", "gateway-2"} {
		require.NoError(t, f.Install(name, old))
		require.NoError(t, f.Kill(name))
		require.NoError(t, f.Start(name))
		expectRefusal(t, f.Process(name), "feature level 21")
	}
}

// restartOrder returns the processes in the order of docs/guide/upgrade.md.
func restartOrder(f *fleet.Fleet) []fleet.Member {
	services := []string{fleet.NATS, fleet.Admin, fleet.Gateway, fleet.Meta, fleet.Blocks}
	members := f.Members()
	slices.SortStableFunc(members, func(a, b fleet.Member) int {
		return slices.Index(services, a.Service) - slices.Index(services, b.Service)
	})
	return members
}

// terminate stops a process as a service manager does.
func terminate(t *testing.T, f *fleet.Fleet, name string) {
	t.Helper()
	require.NoError(t, f.Signal(name, syscall.SIGTERM))
	require.Value(f.Process(name).Wait(time.Minute))(t)
	require.NoError(t, f.Kill(name)) // only records the exit
}

// newHostedMachine prepares a server on a host of its own. Machines that share an operating system also
// share the forwarders of their NATS routes, so that stopping one briefly disconnects the others.
func newHostedMachine(t *testing.T, network *netns.Network, zone string) *joinedMachine {
	host := network.Host(t, "in-"+zone, zone)
	s := harness.NewMachine(t, host, t.TempDir(), "HANGAR_ZONE="+zone, "HANGAR_ADMIN_TOKEN="+harness.AdminToken)
	s.S3 = forward(t, host, "127.0.0.1:3900")
	s.Admin = forward(t, host, "127.0.0.1:3903")
	s.K2V = forward(t, host, "127.0.0.1:3904")
	return &joinedMachine{s, t}
}

// forward returns an endpoint that leads to an address inside a host.
func forward(t *testing.T, host *netns.Host, addr string) (endpoint string) {
	transport := host.Transport()
	transport.DisableKeepAlives = true // an idle connection would outlive a restart
	proxy := httptest.NewServer(&httputil.ReverseProxy{
		Transport: transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme = "http"
			r.Out.URL.Host = addr
		},
	})
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func TestJoinedMachinesUpgradeAndRollBack(t *testing.T) {
	t.Parallel()
	old := hangarOf(t, previous)
	network := netns.New(t)
	first := newHostedMachine(t, network, "zone-1")
	first.restart(old, harness.DefaultKeyEnv()...)
	machines := []*joinedMachine{first, newHostedMachine(t, network, "zone-2"), newHostedMachine(t, network, "zone-3")}
	endpoints := []string{first.S3}
	for _, m := range machines[1:] {
		m.launch(old, nil, strings.Fields(first.Hangar("invite"))[1:3]...)
		m.Process.AwaitReady(require.Within(2 * time.Minute))
		endpoints = append(endpoints, m.S3)
	}
	first.Hangar("layout", "config", "--copies", "3")
	first.Hangar("layout", "apply", "--yes", "--wait")
	awaitOutput(t, first.Server, "Any one machine may fail", 1, "status")

	upgradeAndRollBack(storeOf(t, first.Server), endpoints, func(c *clients, bin, limit string) {
		for _, m := range machines {
			c.restart(m.S3, func() {
				m.restart(filepath.Join(bin, "hangar"), limit)
				m.Hangar("zone", "wait")
			})
		}
	})

	machines[2].launch(old, nil, "server")
	expectRefusal(t, machines[2].Process, "newer version")
}

// awaitOutput repeats a command until it prints a text the given number of times.
func awaitOutput(t *testing.T, s *harness.Server, text string, count int, args ...string) {
	t.Helper()
	require.Eventually(t, "the output has "+text, func() error {
		out, err := s.TryHangar(args...)
		return require.That(strings.Count(out, text) >= count, "%v\n%s", err, out)
	}, require.Within(3*time.Minute))
}

// TestHeldServerRollsBackAfterACrash makes the previous release replay this build's journal.
func TestHeldServerRollsBackAfterACrash(t *testing.T) {
	t.Parallel()
	ctx := harness.Context(t)
	old := hangarOf(t, previous)
	m := newJoinedMachine(t)
	m.restart(old, harness.DefaultKeyEnv()...)

	m.restart(harness.Bin(t, "hangar"), holdLevel)
	awaitUpgrade(t, m.Admin, feature.Oldest, feature.Oldest)
	s := storeOf(t, m.Server)
	s.fill(ctx)
	s.fillVersions(ctx)
	want := s.look(ctx)
	load := s.load(ctx, m.Kill)

	m.restart(old)
	for _, wrong := range s.look(ctx).differences(want) { // this build may report more fields
		t.Error(wrong)
	}
	s.compareLoad(ctx, load)
}
