package standalone

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/freeport"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/broker"
	"hangar.example/hangar.git/services/standalone/internal/natsserver"
	"hangar.example/hangar.git/services/standalone/internal/secrets"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// trio is three NATS servers that are one, with the users of secrets.Make.
type trio struct {
	guarded
	options [3]natsd.Options
	servers [3]*natsd.Server
}

func newTrio(t *testing.T) *trio {
	t.Helper()
	c := &trio{guarded: guarded{dir: filepath.Join(t.TempDir(), "secrets"), log: &journal{}}}
	require.NoError(t, secrets.Make(secrets.Options{Dir: c.dir, Owner: -1}))
	var clients, peers [3]string
	for i := range clients {
		clients[i], peers[i] = freePort(t), freePort(t)
	}
	for i := range c.options {
		c.options[i] = natsd.Options{
			Dir: t.TempDir(), Name: fmt.Sprint("nats-", i), Listen: clients[i], Logger: slog.New(slog.NewTextHandler(c.log, nil)),
			UsersFile: c.file("nats/users.conf"), TLSCert: c.file("nats/tls.crt"), TLSKey: c.file("nats/tls.key"),
			Cluster: &natsd.Cluster{Name: "c", Listen: peers[i], Routes: peers[:]},
		}
		c.start(t, i)
		c.url += "," + c.servers[i].ClientURL()
	}
	c.url = c.url[1:]
	t.Cleanup(func() {
		for _, s := range c.servers {
			s.Shutdown()
		}
	})
	return c
}

func (c *trio) start(t *testing.T, i int) {
	t.Helper()
	s, err := natsd.Start(c.options[i])
	require.NoError(t, err)
	c.servers[i] = s
}

func freePort(t *testing.T) string {
	t.Helper()
	addr, err := freeport.Addr(t.Context())
	require.NoError(t, err)
	return addr
}

// TestNoServiceWritesTheControlState: with the password of any service, nothing
// that can be said on NATS changes what admins read, on three servers that are
// one. Afterwards all of it survives a restart of every server.
func TestNoServiceWritesTheControlState(t *testing.T) {
	c := newTrio(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	owner := c.as(t, "control")
	store, err := control.OpenStore(ctx, owner.NATS(), control.StoreOptions{Replicas: 3})
	require.NoError(t, err)
	_, _, err = store.CreateCluster(ctx, catalog.Cluster{ID: "x", Region: "hangar", ReplicationFactor: 1, PartitionBits: 3})
	require.NoError(t, err)
	key, before, err := store.CreateKey(ctx, catalog.Key{Name: "kept"})
	require.NoError(t, err)
	gone, _, err := store.CreateKey(ctx, catalog.Key{Name: "gone"})
	require.NoError(t, err)
	view := follow(t, &c.guarded)
	require.NoError(t, view.WaitRevision(ctx, before))
	before, err = store.DeleteKey(ctx, view.View(), gone.ID) // a marker: a record without content
	require.NoError(t, err)
	require.NoError(t, view.WaitRevision(ctx, before))

	for _, user := range broker.Users() {
		if user.Account == broker.ControlAccount {
			continue
		}
		t.Run(user.Name, func(t *testing.T) {
			thief := c.as(t, user.Name)
			directly(t, &c.guarded, thief.NATS())
			byAnswers(t, thief.NATS(), key.ID, gone.ID)
			byOwnRequests(t, &c.guarded, thief, user.Name)
		})
	}

	info := streamInfo(ctx, t, owner)
	if info.State.LastSeq != before || info.Config.Replicas != 3 || len(info.Config.Sources) != 0 || info.Config.Mirror != nil {
		t.Errorf("the stream was changed: %+v %+v", info.Config, info.State)
	}
	if s := info.State; s.Consumers != 0 {
		t.Errorf("%d consumers were made", s.Consumers)
	}
	_, after, err := store.CreateKey(ctx, catalog.Key{Name: "after"})
	require.NoError(t, err)
	if after != before+1 {
		t.Errorf("revision %d after %d", after, before)
	}
	require.NoError(t, view.WaitRevision(ctx, after))
	same(t, view.View(), key, gone)

	for _, s := range c.servers {
		s.Shutdown()
	}
	for i := range c.servers {
		c.start(t, i)
	}
	again := follow(t, &c.guarded)
	require.NoError(t, again.WaitRevision(ctx, after))
	same(t, again.View(), key, gone)
	_, last, err := store.CreateKey(ctx, catalog.Key{Name: "last"})
	require.NoError(t, err)
	require.NoError(t, again.WaitRevision(ctx, last))
	require.NoError(t, view.WaitRevision(ctx, last)) // the one that saw the restart
}

func same(t *testing.T, v *control.View, key, gone *catalog.Key) {
	t.Helper()
	if k := v.Key(key.ID); v.Cluster.ID != "x" || k == nil || k.Secret != key.Secret || v.Key(gone.ID) != nil {
		t.Errorf("the control state was changed: %+v %+v", v.Cluster, v.Keys())
	}
}

func streamInfo(ctx context.Context, t *testing.T, conn *rpc.Conn) *jetstream.StreamInfo {
	t.Helper()
	msg, err := conn.NATS().RequestWithContext(ctx, control.StreamInfoSubject, nil)
	require.NoError(t, err)
	info := new(jetstream.StreamInfo)
	require.NoError(t, json.Unmarshal(msg.Data, info))
	return info
}

const controlStream = "KV_" + control.BucketName

// forbidden are the subjects by which JetStream is told to change a stream, and
// those that stand for the control state elsewhere.
var forbidden = []string{
	"$KV." + control.BucketName + ".cluster", "$JS.API.STREAM.CREATE." + controlStream, "$JS.API.STREAM.CREATE.thief", "$JS.API.STREAM.UPDATE." + controlStream,
	"$JS.API.STREAM.DELETE." + controlStream, "$JS.API.STREAM.PURGE." + controlStream, "$JS.API.STREAM.MSG.DELETE." + controlStream, "$JS.API.STREAM.SNAPSHOT." + controlStream,
	"$JS.API.STREAM.RESTORE." + controlStream, "$JS.API.STREAM.PEER.REMOVE." + controlStream, "$JS.API.STREAM.LEADER.STEPDOWN." + controlStream,
	"$JS.API.CONSUMER.CREATE." + controlStream, "$JS.API.CONSUMER.CREATE." + controlStream + ".thief", "$JS.API.CONSUMER.DURABLE.CREATE." + controlStream + ".thief",
	"$JS.API.CONSUMER.MSG.NEXT." + controlStream + ".thief", "$JS.API.META.LEADER.STEPDOWN", "$JS.API.SERVER.REMOVE", "$JS.API.ACCOUNT.PURGE." + broker.ControlAccount,
	"$JS.ACK." + controlStream + ".thief.1.1.1.1.0", "$JS.hangar.API.STREAM.DELETE." + controlStream, "$SYS.REQ.ACCOUNT.PING",
	"hangar.control.changed.cluster", "_INBOX_control.x",
}

// directly says it outright. Every subject is refused.
func directly(t *testing.T, g *guarded, nc *nats.Conn) {
	t.Helper()
	for _, body := range []string{"", `{"name":"thief","subjects":["x"],"sources":[{"name":"` + controlStream + `"}],"config":{"deliver_subject":"$KV.` + control.BucketName + `.cluster"}}`} {
		for _, subject := range forbidden {
			refused(t, g, subject, func() error {
				return nc.PublishMsg(&nats.Msg{Subject: subject, Reply: nc.NewInbox(), Data: []byte(body)})
			}, nc)
		}
	}
}

// byAnswers asks what may be asked and names a forbidden subject for the answer,
// among them a record without content, which JetStream would take for an order.
func byAnswers(t *testing.T, nc *nats.Conn, key, gone string) {
	t.Helper()
	for _, reply := range append([]string{control.ReadSubject, control.InfoSubject, "_R_.x.y", "hangar.control.changed.cluster"}, forbidden...) {
		for _, ask := range []struct{ subject, body string }{
			{control.InfoSubject, ""}, {control.InfoSubject, "nonsense"},
			{control.ReadSubject, `{"seq":1,"batch":100}`},
			{control.ReadSubject, `{"last_by_subj":"$KV.` + control.BucketName + `.key.` + key + `"}`},
			{control.ReadSubject, `{"last_by_subj":"$KV.` + control.BucketName + `.key.` + gone + `"}`},
			{control.ReadSubject, `{"last_by_subj":"$KV.` + control.BucketName + `.key.` + gone + `","no_hdr":true}`},
			{control.ReadSubject, `{"multi_last":["$KV.` + control.BucketName + `.>"],"batch":100}`},
		} {
			m := &nats.Msg{Subject: ask.subject, Reply: reply, Data: []byte(ask.body), Header: nats.Header{"Nats-Rollup": {"all"}, "KV-Operation": {"PURGE"}}}
			require.NoError(t, nc.PublishMsg(m))
		}
	}
	require.NoError(t, nc.Flush())
}

// byOwnRequests has the thief be asked by itself, and answer to a forbidden
// subject: the right to answer, as NATS knows it, would allow that.
func byOwnRequests(t *testing.T, g *guarded, thief *rpc.Conn, user string) {
	t.Helper()
	nc, node := thief.NATS(), object.NewNodeID()
	orders := []string{rpc.NodeSubject("blocks", "purge-blocks", node), rpc.NodeSubject("meta", "transfer", node)}
	ordered := make(chan *nats.Msg, len(orders))
	for i, service := range []string{"blocks", "meta"} {
		victim := g.as(t, service).NATS()
		_, err := victim.ChanSubscribe(orders[i], ordered)
		require.NoError(t, err)
		require.NoError(t, victim.Flush())
	}
	subject := map[string]string{
		"meta": rpc.NodeSubject("meta", "scan", node), "blocks": rpc.NodeSubject("blocks", "get", node),
		"admin": rpc.NodeSubject("admin", "change-status", node),
	}[user]
	if subject == "" {
		return // a gateway may send to nothing that it may listen to
	}
	// NATS itself refuses a request whose reply subject belongs to JetStream.
	replies := slices.DeleteFunc(slices.Clone(forbidden), func(s string) bool { return strings.HasPrefix(s, "$JS.") })
	if user != "admin" { // which gives such orders
		replies = append(replies, orders...)
	}
	asked := make(chan *nats.Msg, len(replies))
	_, err := nc.ChanSubscribe(subject, asked)
	require.NoError(t, err)
	for _, reply := range replies {
		require.NoError(t, nc.PublishRequest(subject, reply, []byte("x")))
	}
	require.NoError(t, nc.Flush())
	if len(asked) != len(replies) {
		t.Fatalf("%d requests arrived of %d", len(asked), len(replies))
	}
	for range replies {
		m := <-asked
		refused(t, g, m.Reply, func() error { return m.Respond([]byte(`{"format":1,"data":{"id":"stolen"}}`)) }, nc)
	}
	if len(ordered) > 0 {
		t.Errorf("%s was ordered", (<-ordered).Subject)
	}
}

// TestAKnownClusterIsNotMadeAnew: an admin process that kept a copy of the control
// state refuses to begin without it, as after an upgrade to an account of its own
// for it, and goes on once it is restored.
func TestAKnownClusterIsNotMadeAnew(t *testing.T) {
	g := newGuarded(t)
	dir := t.TempDir()
	old := newGuarded(t)
	store, err := control.OpenStore(t.Context(), old.as(t, "control").NATS(), control.StoreOptions{})
	require.NoError(t, err)
	_, rev, err := store.CreateCluster(t.Context(), catalog.Cluster{ID: "x", Region: "old", ReplicationFactor: 1, PartitionBits: 3})
	require.NoError(t, err)
	before := follow(t, old)
	require.NoError(t, before.WaitRevision(t.Context(), rev))
	export := filepath.Join(dir, process.ControlCopy)
	require.NoError(t, before.Export(export))

	environ := g.environ("admin", "z1", "HANGAR_NATS_CONTROL_USER=control", "HANGAR_NATS_CONTROL_PASSWORD_FILE="+g.file("admin/control.password"),
		"HANGAR_NATS_CONTROL_INBOX=_INBOX_control", "HANGAR_ADMIN_ADDR=127.0.0.1:0", "HANGAR_ADMIN_TOKEN_FILE="+g.file("admin/admin.token"), "HANGAR_DATA_DIR="+dir)
	var c admin.ProcessConfig
	require.NoError(t, config.Parse(&c, environ))
	if err := admin.RunProcess(t.Context(), c, "v1.2.3"); err == nil || !strings.Contains(err.Error(), "hangar control restore") {
		t.Fatalf("it began without what it knew: %v", err)
	}
	anew, err := control.OpenStore(t.Context(), g.as(t, "control").NATS(), control.StoreOptions{})
	require.NoError(t, err)
	if err := admin.RunProcess(t.Context(), c, "v1.2.3"); err == nil || !strings.Contains(err.Error(), "hangar control restore") {
		t.Fatalf("it began with an empty stream: %v", err)
	}
	f, err := os.Open(export)
	require.NoError(t, err)
	defer f.Close()
	_, err = anew.Restore(t.Context(), f, false)
	require.NoError(t, err)
	launch(t, environ, admin.RunProcess)
	after := follow(t, g)
	if id := after.View().Cluster.ID; id != "x" {
		t.Errorf("cluster %q", id)
	}
}

// TestUsersOfAnEarlierVersionAreRefused before any process fails at them.
func TestUsersOfAnEarlierVersionAreRefused(t *testing.T) {
	file := filepath.Join(t.TempDir(), "users.conf")
	require.NoError(t, os.WriteFile(file, []byte("# Who may say what: the users of Hangar and their permissions. Include this file\n"), 0o600))
	if err := (&natsserver.Config{Users: file}).CheckUsers(); err == nil || !strings.Contains(err.Error(), "hangar init secrets") {
		t.Errorf("taken: %v", err)
	}
	if err := (&natsserver.Config{Users: newGuarded(t).file("nats/users.conf")}).CheckUsers(); err != nil {
		t.Errorf("this version's: %v", err)
	}
}
