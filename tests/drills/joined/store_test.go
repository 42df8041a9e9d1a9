package joined

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// store is a cluster of joined machines, with its acknowledged changes.
type store struct {
	t        testing.TB
	net      *netns.Network
	machines []*machine
	hosts    int // the number of hosts created so far

	drills.Facts
	rounds int
	keys   []key // only the last key is valid; all earlier keys were revoked
}

type key struct{ AccessKeyID, SecretAccessKey string }

// newStore starts the first machine, joins the other machines, and sets the replication factor to
// the number of machines.
func newStore(t testing.TB, first string, others ...string) *store {
	t.Helper()
	s := &store{t: t, net: netns.New(t)}
	m := s.newMachine(first, "HANGAR_DEFAULT_ACCESS_KEY="+harness.AccessKey, "HANGAR_DEFAULT_SECRET_KEY="+harness.SecretKey, "HANGAR_DEFAULT_BUCKET="+harness.Bucket)
	m.start()
	s.machines = append(s.machines, m)
	s.write(m)
	for _, name := range others {
		s.join(name)
	}
	if len(others) > 0 {
		s.setCopies(len(s.machines))
	}
	return s
}

func (s *store) newMachine(name string, env ...string) *machine {
	s.hosts++
	host := fmt.Sprintf("%s-%d", name, s.hosts)
	h := s.net.Host(s.t, host, "at "+host)
	server := harness.NewMachine(s.t, h, filepath.Join(s.t.TempDir(), name), env...)
	return &machine{Server: server, t: s.t, net: s.net, host: h, name: name}
}

// join adds a machine, which is invited by the first running machine with an open port.
func (s *store) join(name string, env ...string) *machine {
	s.t.Helper()
	by := s.machines[slices.IndexFunc(s.machines, func(m *machine) bool { return !m.Process.Exited() && !slices.Contains(m.Env, closedPort) })]
	m := s.newMachine(name, env...)
	m.launch(strings.Fields(by.Hangar("invite"))[1:]...)
	m.awaitReady()
	s.machines = append(s.machines, m)
	return m
}

// forget removes a stopped machine from s.machines.
func (s *store) forget(m *machine) {
	s.machines = slices.DeleteFunc(s.machines, func(o *machine) bool { return o == m })
}

func (s *store) setCopies(n int) string {
	s.t.Helper()
	s.machines[0].Hangar("layout", "config", "--copies", strconv.Itoa(n))
	return s.machines[0].Hangar("layout", "apply", "--yes", "--wait")
}

// awaitHealthy waits until every machine reports a healthy cluster with no layout change in
// progress.
func (s *store) awaitHealthy() {
	s.t.Helper()
	for _, m := range s.machines {
		require.Eventually(s.t, "health on "+m.name, func() error {
			var h adminv2.ClusterHealth
			if err := m.decode(&h, "health"); err != nil || h.Status != "healthy" || h.Changing {
				return fmt.Errorf("%+v: %w", h, err)
			}
			return nil
		}, require.Within(timeout))
	}
}

// attemptTimeout bounds one attempt of a group of S3 requests. Failed attempts are retried.
const attemptTimeout = 20 * time.Second

// httpClient returns a client that connects from the machine.
func (m *machine) httpClient() *http.Client {
	transport := m.host.Transport()
	transport.DisableKeepAlives = true
	return &http.Client{Transport: transport}
}

// client returns an S3 client, without retries, that connects from the machine.
func (m *machine) client() *s3.Client {
	return harness.SDK("http://127.0.0.1:3900", func(o *s3.Options) { o.HTTPClient, o.RetryMaxAttempts = m.httpClient(), 1 })
}

// s3 retries the given function on a machine until it succeeds. A response that contradicts an
// acknowledged change fails the test at once.
func (m *machine) s3(what string, do func(context.Context, *s3.Client) error) {
	m.t.Helper()
	what += " on " + m.name
	require.Eventually(m.t, what, func() error {
		ctx, cancel := context.WithTimeout(m.t.Context(), attemptTimeout)
		defer cancel()
		err := do(ctx, m.client())
		if errors.Is(err, bucketmodel.ErrWrong) {
			m.t.Fatalf("%s: %v", what, err)
		}
		return err
	}, require.Within(timeout))
}

func (s *store) put(at *machine, name, body string) {
	s.t.Helper()
	at.s3("PUT "+name, func(ctx context.Context, c *s3.Client) error { return s.Put(ctx, c, name, body) })
}

// write stores objects of each size class and creates a bucket. Each call also deletes an object of
// the previous call, and replaces the previous call's access key.
func (s *store) write(at *machine) {
	s.t.Helper()
	s.rounds++
	for _, size := range []int{10, 1000, 40_000} {
		s.put(at, fmt.Sprintf("%d/%d", s.rounds, size), strings.Repeat(fmt.Sprintf("%04d ", s.rounds), size))
	}

	if old := s.lastDeleted(); s.rounds > 1 {
		at.s3("DELETE "+old, func(ctx context.Context, c *s3.Client) error { return s.Delete(ctx, c, old) })
	}
	bucket := fmt.Sprintf("round-%d", s.rounds)
	at.s3("CreateBucket", func(ctx context.Context, c *s3.Client) error { return s.CreateBucket(ctx, c, bucket) })
	if len(s.keys) > 0 {
		at.Hangar("key", "delete", s.keys[len(s.keys)-1].AccessKeyID, "--yes")
	}

	var k key
	require.NoError(s.t, at.decode(&k, "key", "create", bucket))
	at.Hangar("bucket", "allow", harness.Bucket, k.AccessKeyID, "--read")
	s.keys = append(s.keys, k)
}

// lastDeleted returns the key that the latest call of write deletes.
func (s *store) lastDeleted() string { return fmt.Sprintf("%d/10", s.rounds-1) }

// verify checks the given machines against the acknowledged changes. If no machine is given, all
// machines are checked.
func (s *store) verify(after string, on ...*machine) {
	s.t.Helper()
	if len(on) == 0 {
		on = s.machines
	}
	for _, m := range on {
		m.s3(after, s.checkKeys)
		m.s3(after, s.Check)
	}
}

// checkKeys reads an object with each access key. Only the newest key may succeed.
func (s *store) checkKeys(ctx context.Context, c *s3.Client) error {
	const object = "1/1000"
	for i, k := range s.keys {
		body, code := "", "InvalidAccessKeyId"
		if i == len(s.keys)-1 {
			body, code = s.Objects()[object], ""
		}
		with := s3.New(c.Options(), func(o *s3.Options) {
			o.Credentials = credentials.NewStaticCredentialsProvider(k.AccessKeyID, k.SecretAccessKey, "")
		})
		if err := drills.Expect(ctx, with, object, body, code); err != nil {
			return fmt.Errorf("with access key %d of %d: %w", i+1, len(s.keys), err)
		}
	}
	return nil
}
