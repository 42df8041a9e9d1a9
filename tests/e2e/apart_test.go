package e2e

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
)

// apart is a cluster of separate processes, with TLS and one NATS user per service. Each NATS
// server has its own machine. The machine "office" runs one process of each service, and its data
// directory holds the secrets.
type apart struct {
	office *home
	nats   []*home
}

func newApart(t *testing.T, net *netns.Network, servers int) *apart {
	c := &apart{office: newHome(t, net, "office")}
	secrets := []string{"init", "secrets"}
	var urls []string
	for i := range servers {
		h := newHome(t, net, fmt.Sprint("nats-", i+1))
		c.nats, urls = append(c.nats, h), append(urls, "nats://"+h.AddrPort(4222))
		secrets = append(secrets, "--nats-host", h.Addr().String())
	}

	c.office.Hangar(secrets...)
	for _, h := range c.nats {
		c.startNATS(h)
	}

	for service, more := range map[string][]string{
		"admin": {
			"HANGAR_NATS_CONTROL_USER=control", "HANGAR_NATS_CONTROL_INBOX=_INBOX_control", "HANGAR_NATS_CONTROL_PASSWORD_FILE=" + c.secret("admin/control.password"),
			"HANGAR_ADMIN_TOKEN_FILE=" + c.secret("admin/admin.token"), "HANGAR_ADMIN_TLS_CERT=" + c.secret("admin/tls.crt"), "HANGAR_ADMIN_TLS_KEY=" + c.secret("admin/tls.key"),
			"HANGAR_REPLICATION_FACTOR=1", "HANGAR_PARTITION_BITS=4", fmt.Sprint("HANGAR_CONTROL_REPLICAS=", servers), "HANGAR_DATA_DIR=" + t.TempDir(),
		},
		"meta": {"HANGAR_DATA_DIR=" + t.TempDir()}, "blocks": {"HANGAR_DATA_DIR=" + t.TempDir()}, "gateway": nil,
	} {
		cmd := exec.Command(harness.Bin(t, service))
		cmd.Env = append(more, "HANGAR_NATS_URL="+strings.Join(urls, ","), "HANGAR_NATS_CA="+c.secret("ca.crt"), "HANGAR_NATS_USER="+service,
			"HANGAR_NATS_PASSWORD_FILE="+c.secret(service+"/nats.password"), "HANGAR_NATS_INBOX=_INBOX_"+service, "HANGAR_ZONE=office", "HANGAR_OPS_ADDR=")
		harness.RunWith(t, service, cmd, c.office.Start)
	}

	c.office.Hangar("init", "secrets", "--s3", "http://127.0.0.1:3900")
	c.office.Hangar("init", "cluster", "--meta", "1", "--blocks", "1", "--disks", "--quiet")
	c.office.Hangar("key", "import", harness.AccessKey, harness.SecretKey)
	c.office.Hangar("bucket", "create", harness.Bucket)
	c.office.Hangar("bucket", "allow", harness.Bucket, harness.AccessKey, "--read", "--write")
	return c
}

func (c *apart) secret(name string) string { return filepath.Join(c.office.Dir, name) }

func (c *apart) startNATS(h *home) {
	env := []string{
		"HANGAR_NATS_NAME=" + h.Name(), "HANGAR_NATS_USERS=" + c.secret("nats/users.conf"),
		"HANGAR_NATS_CERT=" + c.secret("nats/tls.crt"), "HANGAR_NATS_KEY=" + c.secret("nats/tls.key"),
	}
	if len(c.nats) > 1 {
		var routes []string
		for _, other := range c.nats {
			routes = append(routes, other.AddrPort(6222))
		}
		env = append(env, "HANGAR_NATS_CLUSTER_LISTEN=0.0.0.0:6222", "HANGAR_NATS_ROUTES="+strings.Join(routes, ","),
			"HANGAR_NATS_CLUSTER_SECRET_FILE="+c.secret("nats/cluster.secret"))
	}
	h.Launch(env, "nats", "--listen", "0.0.0.0:4222")
}

// keptToRights fails the test if NATS has logged a permission violation, or if a joined machine has
// stored the admin token or a service's NATS password.
func (c *apart) keptToRights(guests ...*home) {
	t := c.office.t
	for _, h := range c.nats {
		if out := h.Output(); strings.Contains(out, "iolation") {
			t.Errorf("%s has refused a message:\n%s", h.Name(), out)
		}
	}

	for _, name := range []string{"admin/admin.token", "admin/control.password", "admin/nats.password", "meta/nats.password", "blocks/nats.password", "gateway/nats.password"} {
		secret, err := os.ReadFile(c.secret(name))
		for _, h := range guests {
			for _, file := range []string{"machine.json", "credentials.json"} {
				b, failed := os.ReadFile(filepath.Join(h.Dir, file))
				err = errors.Join(err, failed)
				if strings.Contains(string(b), strings.TrimSpace(string(secret))) {
					t.Errorf("%s of %s holds %s", file, h.Name(), name)
				}
			}
		}
		if err != nil {
			t.Error(err)
		}
	}
}

// ended waits for the machine's server to exit by itself, and checks that the output contains the
// given text.
func (h *home) ended(ctx context.Context, want string) {
	h.t.Helper()
	select {
	case <-h.Process.Done():
	case <-ctx.Done():
	}
	if out := h.Output(); ctx.Err() != nil || !strings.Contains(out, want) {
		h.t.Fatalf("%s was to end with %q:\n%s", h.Name(), want, out)
	}
}

// TestJoinSeparateProcesses adds a storage machine and a gateway to a cluster of separate processes
// with hangar invite and hangar join. Both new machines keep working without the NATS server that
// invited them. The inviting server later refuses a machine that was removed while the server was
// down.
func TestJoinSeparateProcesses(t *testing.T) {
	t.Parallel()
	net, ctx := netns.New(t), harness.Context(t)
	c, all := newApart(t, net, 3), stored{}
	office := c.office
	attic := newHome(t, net, "attic")
	kiosk := newHome(t, net, "kiosk")
	all.add(ctx, office, "before", 3<<20)
	if conn, err := attic.DialContext(ctx, "tcp", c.nats[0].AddrPort(3901)); err == nil {
		conn.Close()
		t.Error("port 3901 is open before the first invitation")
	}
	if _, err := os.Stat(filepath.Join(c.nats[0].Dir, "door")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a server writes for its door before the first invitation: %v", err)
	}

	line := attic.join(office)
	attic.start(nil, line...)
	kiosk.refused("already used by another machine", line...)
	kiosk.start(nil, append(kiosk.join(office), "--services", "gateway")...)
	attic.refused("run the command where you ran hangar invite", "status")
	office.Hangar("layout", "config", "--copies", "2")
	office.Hangar("layout", "apply", "--yes", "--wait")
	require.Eventually(t, "the health check of the image", func() error {
		_, err := attic.TryHangar("health", "http://127.0.0.1:3903/health")
		return err
	})
	office.says(ctx, "replicated data", 1, "machine", "list")
	all.add(ctx, kiosk, "at the kiosk", 2<<20)
	all.check(ctx, attic)
	c.keptToRights(attic, kiosk)

	c.nats[0].Kill()
	all.add(ctx, attic, "without the server that invited", 2<<20)
	all.check(ctx, kiosk)

	kiosk.Kill()
	require.Eventually(t, "the kiosk is locked out", func() error {
		out, err := office.TryHangar("machine", "remove", "kiosk", "--lost", "--yes")
		if err != nil || !strings.Contains(out, "Unreachable: nats-1") {
			return fmt.Errorf("%w\n%s", err, out)
		}
		return nil
	})
	c.startNATS(c.nats[0])
	require.Eventually(t, "nats-1 hears of the removal", func() error {
		b, err := os.ReadFile(filepath.Join(c.nats[0].Dir, "door", "machine.json"))
		if err == nil && !strings.Contains(string(b), `"gone"`) {
			err = errors.New(string(b))
		}
		return err
	})
	net.Cut("kiosk", "nats-2")
	net.Cut("kiosk", "nats-3")
	kiosk.Launch(nil, "server")
	kiosk.ended(ctx, "was removed from its cluster")
}

// TestGuestsOfOneService joins one machine with only a metadata node and another machine with only
// a block node. The NATS server then loses its list of machines, and both machines rejoin with
// their data. Finally both machines are removed.
func TestGuestsOfOneService(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	net, ctx := netns.New(t), harness.Context(t)
	c, all := newApart(t, net, 1), stored{}
	office := c.office
	rows := newHome(t, net, "rows")
	content := newHome(t, net, "content")
	all.add(ctx, office, "before", 3<<20)
	rows.start(nil, append(rows.join(office), "--services", "meta")...)
	content.start(nil, append(content.join(office), "--services", "blocks")...)
	office.Hangar("layout", "config", "--copies", "2")
	office.Hangar("layout", "apply", "--yes", "--wait")
	office.says(ctx, "replicated data", 2, "machine", "list")
	all.add(ctx, office, "on both", 2<<20)
	c.keptToRights(rows, content)

	rows.Stop()
	content.Stop()
	rows.refused("different --services or --witness", append(rows.join(office), "--services", "gateway")...)
	c.nats[0].Kill()
	if err := os.RemoveAll(filepath.Join(c.nats[0].Dir, "door")); err != nil {
		t.Fatal(err)
	}
	c.startNATS(c.nats[0])
	rows.Launch(nil, "server")
	rows.Process.AwaitOutput("Waiting for the cluster")
	rows.Stop()
	office.says(ctx, "NAME", 1, "machine", "list")
	rows.start(nil, office.invite()...)
	content.start(nil, office.invite()...)
	all.add(ctx, office, "they are back", 2<<20)

	office.Hangar("layout", "config", "--copies", "1")
	office.leaves(rows)
	office.leaves(content)
	all.check(ctx, office)
}

// TestAWitnessJoinsSeparateProcesses checks that, with two storage machines and a witness node as
// tie-breaker, writes continue while one storage machine is down.
func TestAWitnessJoinsSeparateProcesses(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	net, ctx := netns.New(t), harness.Context(t)
	c, all := newApart(t, net, 1), stored{}
	office := c.office
	attic := newHome(t, net, "attic")
	small := newHome(t, net, "small")
	all.add(ctx, office, "before", 3<<20)
	attic.start(nil, attic.join(office)...)
	small.start(nil, append(small.join(office), "--witness")...)
	office.says(ctx, "2 and a witness (3 for metadata) instead of 1", 1, "layout", "preview")
	office.Hangar("layout", "apply", "--yes", "--wait")
	attic.Kill()
	all.add(ctx, office, "without the attic", 2<<20)
	all.check(ctx, small)
	office.says(ctx, "zone office gets no answer from attic", 1, "health") // the witness is not reported as partitioned
	c.keptToRights(attic, small)
}

// TestEveryChoiceOfServices joins machines to a hangar server with different values of --services.
func TestEveryChoiceOfServices(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	net, ctx := netns.New(t), harness.Context(t)
	first, all := newHome(t, net, "first"), stored{}
	first.found()
	all.add(ctx, first, "before", 3<<20)
	joined := map[string]*home{}
	for _, services := range []string{"meta", "blocks", "meta,blocks", "meta,gateway", "blocks,gateway"} {
		h := newHome(t, net, "with-"+strings.ReplaceAll(services, ",", "-"))
		h.start(nil, append(h.join(first), "--services", services)...)
		joined[services] = h
	}

	first.says(ctx, "buckets, keys and layout", 3, "machine", "list")
	first.Hangar("layout", "config", "--copies", "3")
	first.Hangar("layout", "apply", "--yes", "--wait")
	for service, want := range map[string]int{" meta ": 4, " blocks ": 4} {
		first.says(ctx, service, want, "layout", "show")
	}

	all.add(ctx, joined["meta,gateway"], "after", 2<<20)
	first.Kill()
	all.check(ctx, joined["blocks,gateway"])
	joined["blocks"].Stop()
	joined["blocks"].start(nil, "server")
	if out := joined["blocks"].Output(); !strings.Contains(out, "S3 endpoint   none") {
		t.Errorf("a later start has forgotten the choice:\n%s", out)
	}
}
