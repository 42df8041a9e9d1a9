package standalone

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/birth"
	"hangar.example/hangar.git/services/standalone/internal/broker"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/secrets"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockrpc"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metaclient"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// guarded is a NATS server with TLS that knows the users of secrets.Make.
type guarded struct {
	dir string // of the secrets
	url string
	log *journal
}

// journal keeps what the server logs.
type journal struct {
	mu  sync.Mutex
	buf bytes.Buffer // guarded by mu
}

func (j *journal) Write(b []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.buf.Write(b)
}

func (j *journal) violations() (lines []string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for line := range strings.Lines(j.buf.String()) {
		if strings.Contains(line, "iolation") {
			lines = append(lines, line)
		}
	}
	return lines
}

func newGuarded(t *testing.T) *guarded {
	t.Helper()
	g := &guarded{dir: filepath.Join(t.TempDir(), "secrets"), log: &journal{}}
	require.NoError(t, secrets.Make(secrets.Options{Dir: g.dir, Owner: -1}))
	s, err := natsd.Start(natsd.Options{
		Dir: t.TempDir(), Listen: "127.0.0.1:0", Logger: slog.New(slog.NewTextHandler(g.log, nil)),
		UsersFile: g.file("nats/users.conf"), TLSCert: g.file("nats/tls.crt"), TLSKey: g.file("nats/tls.key"),
	})
	require.NoError(t, err)
	t.Cleanup(s.Shutdown)
	g.url = s.ClientURL()
	return g
}

func (g *guarded) file(name string) string { return filepath.Join(g.dir, name) }

func (g *guarded) password(t *testing.T, user string) string {
	t.Helper()
	for _, u := range broker.Users() {
		if u.Name == user {
			b, err := os.ReadFile(g.file(secrets.PasswordFile(u)))
			require.NoError(t, err)
			return strings.TrimSpace(string(b))
		}
	}
	t.Fatalf("there is no user %s", user)
	return ""
}

// as connects with the credentials of a service.
func (g *guarded) as(t *testing.T, user string) *rpc.Conn {
	t.Helper()
	c, err := rpc.Connect(t.Context(), rpc.Options{
		URL: g.url, User: user, Password: g.password(t, user), TLSCA: g.file("ca.crt"), InboxPrefix: "_INBOX_" + user,
		Node: object.NewNodeID(), Logger: slog.New(slog.DiscardHandler),
	})
	require.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

// environ is what a process of a service is given.
func (g *guarded) environ(service, zone string, more ...string) []string {
	return append([]string{
		"HANGAR_NATS_URL=" + g.url, "HANGAR_NATS_USER=" + service, "HANGAR_NATS_PASSWORD_FILE=" + g.file(service+"/nats.password"),
		"HANGAR_NATS_CA=" + g.file("ca.crt"), "HANGAR_NATS_INBOX=_INBOX_" + service,
		"HANGAR_OPS_ADDR=127.0.0.1:0", "HANGAR_LOG_LEVEL=ERROR", "HANGAR_ZONE=" + zone,
	}, more...)
}

// launch runs a service until the test ends.
func launch[C any](t *testing.T, environ []string, run func(context.Context, C, string) error) {
	t.Helper()
	var c C
	require.NoError(t, config.Parse(&c, environ))
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- run(ctx, c, "v1.2.3") }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}

// TestServicesNeedNoMoreThanTheirRights runs a cluster of real processes, each
// with its own user, through what they do: layout changes, requests, repair.
func TestServicesNeedNoMoreThanTheirRights(t *testing.T) {
	g := newGuarded(t)
	addr := freePort(t)
	storage := func(zone string) {
		launch(t, g.environ("meta", zone, "HANGAR_DATA_DIR="+t.TempDir(), "HANGAR_META_REPAIR_INTERVAL=1s", "HANGAR_META_RESERVE_MIB=64"), meta.RunProcess)
		launch(t, g.environ("blocks", zone, "HANGAR_DATA_DIR="+t.TempDir(), "HANGAR_BLOCKS_REPAIR_INTERVAL=1s", "HANGAR_BLOCKS_RESERVE_MIB=64"), blocks.RunProcess)
	}
	launch(t, g.environ("admin", "z1", "HANGAR_NATS_CONTROL_USER=control", "HANGAR_NATS_CONTROL_PASSWORD_FILE="+g.file("admin/control.password"),
		"HANGAR_NATS_CONTROL_INBOX=_INBOX_control", "HANGAR_ADMIN_ADDR="+addr, "HANGAR_ADMIN_TOKEN_FILE="+g.file("admin/admin.token"),
		"HANGAR_ADMIN_TLS_CERT="+g.file("admin/tls.crt"), "HANGAR_ADMIN_TLS_KEY="+g.file("admin/tls.key"),
		"HANGAR_REPLICATION_FACTOR=2", "HANGAR_PARTITION_BITS=3"), admin.RunProcess)
	storage("z1")
	storage("z2")
	launch(t, g.environ("gateway", "z1", "HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=127.0.0.1:0"), gateway.RunProcess)

	access, err := datadir.ReadAccess(g.dir)
	require.NoError(t, err)
	api, err := adminclient.Access{Endpoint: "https://" + addr, Token: access.AdminToken, CA: g.file("ca.crt")}.Client()
	require.NoError(t, err)
	t.Cleanup(api.HTTP.CloseIdleConnections)
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	cluster := birth.Cluster{
		API: api, Meta: 2, Blocks: 2,
		AccessKey: access.AccessKey, SecretKey: access.SecretKey,
	}
	made, err := birth.Make(ctx, cluster)
	require.NoError(t, err)
	if !made.Key {
		t.Error("no key was made")
	}
	view := follow(t, g)
	asGateway(t, g, access.AccessKey, view)
	for _, user := range []string{"meta", "blocks", "admin"} {
		readMany(t, g.as(t, user), view)
	}

	storage("z3")
	cluster.Meta, cluster.Blocks = 3, 3
	made, err = birth.Make(ctx, cluster)
	require.NoError(t, err)
	if made.Key || len(made.Idle) != 2 {
		t.Errorf("a key was made twice, or nodes got roles unasked: %+v", made)
	}
	roles := make([]map[string]any, len(made.Idle))
	for i, id := range made.Idle {
		roles[i] = map[string]any{"id": id, "zone": "z3", "capacity": 1 << 40, "tags": []string{}}
	}
	_, err = api.Call(ctx, adminclient.Request{Method: http.MethodPost, Operation: "UpdateClusterLayout", Body: map[string]any{"roles": roles}})
	require.NoError(t, err)
	_, err = api.Call(ctx, adminclient.Request{Method: http.MethodPost, Operation: "ApplyClusterLayout", Body: map[string]any{"version": 2}})
	require.NoError(t, err)
	for {
		changed := view.Changed()
		if now := view.View().Layout; now != nil && now.Version == 2 && !now.Joint() {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			t.Fatal("the layout change does not end")
		}
	}
	asGateway(t, g, access.AccessKey, view)
	_, err = api.Call(ctx, adminclient.Request{Method: http.MethodPost, Operation: "DeleteKey", Query: url.Values{"id": {access.AccessKey}}})
	require.NoError(t, err)
	made, err = birth.Make(ctx, cluster)
	require.NoError(t, err)
	if made.Key || !made.KeyDeleted {
		t.Errorf("after the key was deleted: %+v", made)
	}
	if v := g.log.violations(); len(v) > 0 {
		t.Errorf("%d times something was refused, such as\n%s", len(v), v[0])
	}
}

// asGateway does with the rights of a gateway what gateways do.
func asGateway(t *testing.T, g *guarded, key string, m *control.Mirror) {
	t.Helper()
	conn := g.as(t, "gateway")
	rings := process.Rings{Mirror: m}
	rows := metaclient.New(conn, rings, register.NewClock(register.NewNode(), time.Now), metaclient.Options{})
	content, err := blockrpc.NewClient(conn, rings.Blocks, blockrpc.Options{})
	require.NoError(t, err)
	t.Cleanup(content.Close)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	buckets := adminapi.NewClient(conn)
	bucket, err := buckets.Create(ctx, key, "bucket-"+object.NewNodeID().String()[:8])
	require.NoError(t, err)
	row := metaapi.RowKey{Table: metaapi.Objects, Bucket: bucket, Key: "k"}
	_, err = rows.Put(ctx, row, &metaapi.Value{Head: []byte("head"), Count: 1, Bytes: 4})
	require.NoError(t, err)
	if got, err := rows.Get(ctx, row); err != nil || got.Value == nil {
		t.Errorf("the row: %v, %v", got, err)
	}
	page, err := rows.Scan(ctx, metaapi.Range{Table: metaapi.Objects, Bucket: bucket, Limit: 10})
	if err != nil || len(page.Entries) != 1 {
		t.Errorf("listed %d rows, %v", len(page.Entries), err)
	}
	owner := blockapi.Owner{Bucket: bucket, Key: "k", Version: object.NewVersionID(), Manifest: object.NewManifestID()}
	hash, err := content.Put(ctx, owner, bytes.Repeat([]byte("x"), 1<<20))
	require.NoError(t, err)
	if _, err := content.Get(ctx, hash); err != nil {
		t.Errorf("the block: %v", err)
	}
	if ways := conn.Ways(); len(ways) == 0 || ways[0].Why != "" {
		t.Errorf("blocks travel over NATS: %+v", ways)
	}
	other := owner
	other.Manifest = object.NewManifestID()
	require.NoError(t, content.Reference(ctx, other, []object.Hash{hash}))
	content.Release(ctx, blockapi.Released{Bucket: bucket, Key: "k", Version: owner.Version})
	_, err = rows.Put(ctx, row, nil)
	require.NoError(t, err)
	for name, value := range map[string]any{
		"lifecycle": setting.Lifecycle{{ID: "r", Enabled: true, AbortUploadsAfterDays: 7}},
		"cors":      setting.CORS{{AllowedOrigins: []string{"*"}, AllowedMethods: []string{"GET"}}},
		"tags":      setting.Tags{{Key: "k", Value: "v"}},
	} {
		c, err := setting.Of(name, value)
		require.NoError(t, err)
		require.NoError(t, buckets.Set(ctx, key, bucket, c))
	}
	require.NoError(t, buckets.Delete(ctx, key, bucket))
}

// readMany reads rows together, as whoever looks for the owners of blocks does.
func readMany(t *testing.T, conn *rpc.Conn, m *control.Mirror) {
	t.Helper()
	rows := metaclient.New(conn, process.Rings{Mirror: m}, register.NewClock(register.NewNode(), time.Now), metaclient.Options{})
	keys := make([]metaapi.RowKey, 20) // more than there are partitions
	for i := range keys {
		keys[i] = metaapi.RowKey{Table: metaapi.Objects, Key: fmt.Sprint(i)}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for i, got := range rows.GetMany(ctx, keys) {
		if got.Err != nil {
			t.Fatalf("row %d: %v", i, got.Err)
		}
	}
}

// follow mirrors the control state with the rights of a gateway.
func follow(t *testing.T, g *guarded) *control.Mirror {
	t.Helper()
	m, err := control.NewMirror(g.as(t, "gateway").NATS(), control.MirrorOptions{Log: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	require.NoError(t, m.WaitSynced(t.Context()))
	return m
}

// TestInvitationsFollowRights: past NATS a user reaches what it reaches over it.
func TestInvitationsFollowRights(t *testing.T) {
	g := newGuarded(t)
	node := g.as(t, "blocks")
	require.NoError(t, node.Open(t.Context(), rpc.Inlet{Afar: true}))
	for _, op := range []string{"put", "get"} {
		_, err := node.Handle(rpc.NodeSubject("blocks", op, node.Node()), func(context.Context, rpc.Message) (rpc.Message, error) {
			return rpc.Message{}, nil
		})
		require.NoError(t, err)
	}
	var asking sync.WaitGroup
	for _, c := range []struct {
		user, op string
		may      bool
	}{{"gateway", "put", true}, {"gateway", "get", true}, {"blocks", "get", true}, {"blocks", "put", false}, {"meta", "get", false}, {"meta", "put", false}} {
		conn := g.as(t, c.user)
		asking.Go(func() {
			to := rpc.Target{Subject: rpc.NodeSubject("blocks", c.op, node.Node()), Nodes: []object.NodeID{node.Node()}, Bulk: 100 * time.Millisecond}
			_, err := conn.Call(t.Context(), to, rpc.Message{})
			ways := conn.Ways()
			if direct := len(ways) == 1 && ways[0].Why == ""; direct != c.may || (err == nil) != c.may {
				t.Errorf("%s, %s: %+v, %v", c.user, c.op, ways, err)
			}
		})
	}
	asking.Wait()
}

// TestAStolenGatewayPasswordOpensLittle: what the permissions are for.
func TestAStolenGatewayPasswordOpensLittle(t *testing.T) {
	g := newGuarded(t)
	owner := g.as(t, "control")
	store, err := control.OpenStore(t.Context(), owner.NATS(), control.StoreOptions{})
	require.NoError(t, err)
	_, _, err = store.CreateCluster(t.Context(), catalog.Cluster{ID: "x", Region: "hangar", ReplicationFactor: 1, PartitionBits: 3})
	require.NoError(t, err)
	node := g.as(t, "meta")
	ordered := make(chan string, 16)
	for _, op := range []string{"transfer", "adopt", "set-variable", "digests"} {
		_, err := node.Handle(rpc.NodeSubject("meta", op, node.Node()), func(context.Context, rpc.Message) (rpc.Message, error) {
			ordered <- op
			return rpc.Message{}, nil
		})
		require.NoError(t, err)
	}
	thief := g.as(t, "gateway")
	nc := thief.NATS()

	for _, subject := range []string{
		"$KV." + control.BucketName + ".cluster", "$JS.API.STREAM.DELETE.KV_" + control.BucketName, "$JS.API.STREAM.PURGE.KV_" + control.BucketName,
		"$JS.API.STREAM.CREATE.thief", "$JS.API.STREAM.UPDATE.KV_" + control.BucketName, "$JS.API.META.LEADER.STEPDOWN",
		rpc.NodeSubject("meta", "transfer", node.Node()), rpc.NodeSubject("meta", "adopt", node.Node()),
		rpc.NodeSubject("meta", "set-variable", node.Node()), rpc.NodeSubject("meta", "digests", node.Node()),
		rpc.NodeSubject("blocks", "purge-blocks", node.Node()), rpc.ServiceSubject("control", "barrier"),
		"$SRV.STATS", "$SYS.REQ.SERVER.PING", "_INBOX_meta.abc", "_INBOX_admin.abc", "_INBOX_gateway.abc", "_INBOX.abc",
	} {
		refused(t, g, subject, func() error {
			return nc.PublishMsg(&nats.Msg{Subject: subject, Reply: nc.NewInbox(), Data: []byte("x")})
		}, nc)
	}
	for _, subject := range []string{
		">", "_INBOX_admin.>", "_INBOX_meta.>", "_INBOX.>", "hangar.>", "hangar.meta.p.row.*", "hangar.admin.any.create-bucket",
		"$KV." + control.BucketName + ".>", "$JS.API.>", "$SYS.>",
	} {
		refused(t, g, subject, func() error { _, err := nc.SubscribeSync(subject); return err }, nc)
	}
	// An order put into another's mouth: the answer to a request would be sent to
	// the subject of an order.
	require.NoError(t, nc.PublishMsg(&nats.Msg{Subject: "hangar.meta.n.scan." + node.Node().String(), Reply: rpc.NodeSubject("meta", "transfer", node.Node()), Data: []byte("x")}))
	require.NoError(t, nc.Flush())
	select {
	case op := <-ordered:
		t.Errorf("a gateway ordered %q", op)
	default:
	}
	js, err := jetstream.New(owner.NATS())
	require.NoError(t, err)
	s, err := js.Stream(t.Context(), "KV_"+control.BucketName)
	require.NoError(t, err)
	if n := s.CachedInfo().State.LastSeq; n != 1 {
		t.Errorf("the control state has %d records, want 1", n)
	}
}

// refused checks that the server says no to what do does.
func refused(t *testing.T, g *guarded, subject string, do func() error, nc *nats.Conn) {
	t.Helper()
	before := len(g.log.violations())
	require.NoError(t, do())
	require.NoError(t, nc.Flush())
	if len(g.log.violations()) == before {
		t.Errorf("%s was not refused", subject)
	}
}

func TestForeignCredentialsAreRefused(t *testing.T) {
	g := newGuarded(t)
	for _, c := range []rpc.Options{
		{User: "gateway", Password: g.password(t, "meta")}, {User: "gateway"}, {},
	} {
		c.URL, c.TLSCA, c.Node = g.url, g.file("ca.crt"), object.NewNodeID()
		conn, err := rpc.Connect(t.Context(), c)
		if err == nil {
			conn.Close()
		}
		if !errors.Is(err, nats.ErrAuthorization) {
			t.Errorf("user %q: %v", c.User, err)
		}
	}
}
