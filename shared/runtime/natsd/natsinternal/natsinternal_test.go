package natsinternal

import (
	"bytes"
	"context"
	"maps"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	_ "unsafe" // for go:linkname

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
)

// checkedVersion is the version of NATS whose source this package was last compared with.
const checkedVersion = "2.15.3"

// awaitTimeout bounds each wait for an event.
const awaitTimeout = 2 * time.Minute

func timers() map[string]time.Duration {
	return map[string]time.Duration{
		"hbInterval": hbInterval, "minElectionTimeout": minElectionTimeout, "maxElectionTimeout": maxElectionTimeout,
		"lostQuorumInterval": lostQuorumInterval, "lostQuorumCheck": lostQuorumCheck, "statsHBInterval": statsHBInterval, "usageTick": usageTick,
	}
}

// untuned holds the values of NATS's private timer variables before TuneTimers changes them.
var untuned = timers()

func TestMain(m *testing.M) {
	TuneTimers()
	// TestRaftTimers counts heartbeats as its clock, and needs values far from NATS's defaults.
	hbInterval, lostQuorumInterval, lostQuorumCheck = 5*time.Millisecond, 2*time.Second, 100*time.Millisecond
	os.Exit(m.Run())
}

func TestNATSVersion(t *testing.T) {
	if server.VERSION != checkedVersion {
		t.Errorf("NATS is at %s, and this package was checked against %s: follow docs/adr/0051, then update checkedVersion", server.VERSION, checkedVersion)
	}
}

// TestVariablesAreLinked: a variable that NATS no longer defines would be zero.
func TestVariablesAreLinked(t *testing.T) {
	want := map[string]time.Duration{
		"hbInterval": time.Second, "minElectionTimeout": 4 * time.Second, "maxElectionTimeout": 9 * time.Second,
		"lostQuorumInterval": 10 * time.Second, "lostQuorumCheck": 10 * time.Second, "statsHBInterval": 10 * time.Second, "usageTick": 1500 * time.Millisecond,
	}
	if !maps.Equal(untuned, want) {
		t.Errorf("the defaults of NATS are %v, want %v", untuned, want)
	}
}

// randElectionTimeout is the function from which every Raft node takes its election timeout.
//
//go:linkname randElectionTimeout github.com/nats-io/nats-server/v2/server.randElectionTimeout
func randElectionTimeout() time.Duration

func TestElectionTimeout(t *testing.T) {
	for range 1000 {
		if d := randElectionTimeout(); d < 2*time.Second || d >= 3500*time.Millisecond {
			t.Fatalf("NATS draws an election timeout of %v, want 2s to 3.5s", d)
		}
	}
}

// start runs a server with the users "system", in the system account, and "app".
func start(t *testing.T, o *server.Options) *server.Server {
	t.Helper()
	system := server.NewAccount("SYS")
	o.NoLog, o.NoSigs, o.Accounts, o.SystemAccount = true, true, []*server.Account{system}, system.Name
	o.Users = []*server.User{{Username: "system", Password: "secret", Account: system}, {Username: "app", Password: "secret"}}
	s, err := server.NewServer(o)
	require.NoError(t, err)
	s.Start()
	t.Cleanup(func() { s.Shutdown(); s.WaitForShutdown() })
	if !s.ReadyForConnections(awaitTimeout) {
		t.Fatal("the server is not ready")
	}
	return s
}

func connect(t *testing.T, s *server.Server, user string) *nats.Conn {
	t.Helper()
	nc, err := nats.Connect("", nats.InProcessServer(s), nats.UserInfo(user, "secret"), nats.Timeout(awaitTimeout), nats.NoReconnect())
	require.NoError(t, err)
	t.Cleanup(nc.Close)
	return nc
}

func TestStatisticsInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // lets the goroutines of the stopped server end
		reports, err := connect(t, start(t, &server.Options{DontListen: true}), "system").SubscribeSync("$SYS.SERVER.*.STATSZ")
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()

		var interval time.Duration
		for range 15 { // the interval starts at 250 ms, and doubles up to statsHBInterval
			last := time.Now()
			// NextMsg would put a timer of this bubble into a pool that nats.go shares with other tests.
			m, err := reports.NextMsgWithContext(ctx)
			require.NoError(t, err)
			interval = time.Since(last)
			if !IsServerReport(m.Subject) {
				t.Errorf("%s is not recognized as a report", m.Subject)
			}
		}

		if interval != 2*time.Minute {
			t.Errorf("the server reports its statistics every %v, want 2m", interval)
		}
	})
}

// startPair starts a JetStream cluster of two servers.
func startPair(t *testing.T) (pair [2]*server.Server) {
	// JetStream requires a route. The route of the first server leads to a listener that never
	// answers.
	silent, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { silent.Close() })

	route := silent.Addr()
	for i, name := range []string{"a", "b"} {
		pair[i] = start(t, &server.Options{
			ServerName: name, Host: "127.0.0.1", Port: server.RANDOM_PORT, JetStream: true, StoreDir: t.TempDir(),
			Cluster: server.ClusterOpts{Name: "pair", Host: "127.0.0.1", Port: server.RANDOM_PORT},
			Routes:  server.RoutesFromStr("nats-route://" + route.String()),
		})
		route = pair[i].ClusterAddr()
		if got := PeerID(name); got != pair[i].Node() {
			t.Errorf("PeerID(%q) is %s, want %s", name, got, pair[i].Node())
		}
	}
	return pair
}

// systemTraffic returns a subscription to all messages of a server's system account.
func systemTraffic(t *testing.T, s *server.Server) *nats.Subscription {
	nc := connect(t, s, "system")
	all, err := nc.SubscribeSync(">")
	require.NoError(t, err)
	require.NoError(t, nc.FlushTimeout(awaitTimeout))
	return all
}

// awaitMessage passes messages to the callback until the callback returns true.
func awaitMessage(t *testing.T, sub *nats.Subscription, event string, done func(*nats.Msg) bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), awaitTimeout)
	defer cancel()
	for {
		m, err := sub.NextMsgWithContext(ctx)
		if err != nil {
			t.Fatalf("waiting for %s: %v", event, err)
		}
		if done(m) {
			return
		}
	}
}

const metaAppends, metaVotes = "$NRG.AE._meta_", "$NRG.V._meta_"

// TestRaftTimers observes a real cluster, and counts messages instead of measuring time. A slow
// machine only lowers the counts, so load cannot make an upper bound fail.
func TestRaftTimers(t *testing.T) {
	pair := startPair(t)
	traffic := systemTraffic(t, pair[0])

	// At the default hbInterval, a leader needs more than awaitTimeout for these heartbeats.
	heartbeats, responses := 0, 0
	awaitMessage(t, traffic, "150 heartbeats, which hbInterval makes frequent", func(m *nats.Msg) bool {
		switch {
		case !IsRaft(m.Subject) || !IsHeartbeat(m.Subject, m.Reply, m.Data):
		case m.Subject == metaAppends:
			heartbeats++
		default:
			responses++
		}
		return heartbeats >= 150 && responses > 0
	})

	// Servers report their storage use only once they store something.
	js, err := jetstream.New(connect(t, pair[0], "app"))
	require.NoError(t, err)
	record := []byte("a record that must cross the link")
	require.Until(t, "a replicated record", func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: "test", Storage: jetstream.MemoryStorage, Replicas: 2})
		if err == nil {
			_, err = js.Publish(ctx, "test", record, jetstream.WithMsgID("stored once"))
		}
		return err == nil
	}, require.Within(awaitTimeout))
	awaitMessage(t, traffic, "the append of that record", func(m *nats.Msg) bool {
		found := IsRaft(m.Subject) && bytes.Contains(m.Data, record)
		if found && IsHeartbeat(m.Subject, m.Reply, m.Data) {
			t.Errorf("an append with an entry is taken for a heartbeat: %q", m.Data)
		}
		return found
	})
	require.NoError(t, traffic.Unsubscribe())

	var leader, follower *server.Server
	require.Until(t, "a leader", func() bool {
		leader, follower = pair[0], pair[1]
		if follower.JetStreamIsLeader() {
			leader, follower = follower, leader
		}
		return leader.JetStreamIsLeader()
	}, require.Within(awaitTimeout))
	follower.Shutdown()
	follower.WaitForShutdown()
	checkLoneLeader(t, leader)
}

// checkLoneLeader watches a leader that has lost its quorum, until it has stepped down and asks for
// votes. The check takes about 5 seconds.
func checkLoneLeader(t *testing.T, leader *server.Server) {
	heartbeats, usageReports := 0, 0
	awaitMessage(t, systemTraffic(t, leader), "an election", func(m *nats.Msg) bool {
		switch {
		case m.Subject == metaAppends:
			heartbeats++
		case IsServerReport(m.Subject) && strings.HasPrefix(m.Subject, "$JSC."):
			usageReports++
		}
		return m.Subject == metaVotes
	})

	// With NATS's default for lostQuorumInterval or lostQuorumCheck, the leader stays for about 10
	// seconds.
	if limit := int((lostQuorumInterval+lostQuorumCheck)/hbInterval) + 100; heartbeats > limit {
		t.Errorf("the leader stepped down after %d heartbeats, want at most %d: lostQuorumInterval or lostQuorumCheck has no effect", heartbeats, limit)
	}

	// One usage report may be left from the last write. At the default usageTick there are two or
	// more reports.
	if usageReports > 1 {
		t.Errorf("an idle server reported its storage use %d times: usageTick has no effect", usageReports)
	}
}
