package s3_test

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/credentials"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
)

const (
	region = "hangar"
	bucket = "photos"
	domain = "s3.localhost"
)

var (
	owner  = catalog.Key{ID: "GKOWNER00001", Secret: "owner-secret", AllowCreateBucket: true}
	reader = catalog.Key{ID: "GKREADER0001", Secret: "reader-secret"}
	nobody = catalog.Key{ID: "GKNOBODY0001", Secret: "nobody-secret"}
)

// directory is control state that a test can change.
type directory struct {
	mu       sync.Mutex
	keys     map[string]*catalog.Key
	buckets  map[string]*catalog.Bucket
	revision atomic.Uint64 // a test raises it to have running requests authorized again
}

func newDirectory() *directory {
	return &directory{
		keys: map[string]*catalog.Key{owner.ID: &owner, reader.ID: &reader, nobody.ID: &nobody},
		buckets: map[string]*catalog.Bucket{bucket: {
			ID: object.NewBucketID(), Created: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
			Keys: map[string]catalog.Permission{
				owner.ID: {Read: true, Write: true, Owner: true}, reader.ID: {Read: true},
			},
		}},
	}
}

func (d *directory) AsOf() (revision, changed catalog.Revision) {
	revision = d.revision.Load()
	return revision, revision
}

func (d *directory) Key(id string) *catalog.Key {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.keys[id]
}

func (d *directory) Resolve(_ *catalog.Key, name string) *catalog.Bucket {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.buckets[name]
}

func (d *directory) GlobalAliases(object.BucketID) []string { return nil }

func (d *directory) BucketsOf(keyID, _ string) iter.Seq[control.Named] {
	d.mu.Lock()
	defer d.mu.Unlock()
	var all []control.Named
	for name, b := range d.buckets {
		if _, ok := b.Keys[keyID]; ok {
			all = append(all, control.Named{Name: name, Bucket: b})
		}
	}
	return slices.Values(all)
}

// Create implements adminapi.Buckets.
func (d *directory) Create(_ context.Context, keyID, name string, settings ...setting.Change) (object.BucketID, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case !d.keys[keyID].AllowCreateBucket:
		return object.BucketID{}, fault.New(fault.Denied, "This key may not create buckets.")
	case d.buckets[name] != nil:
		return object.BucketID{}, fault.New(fault.AlreadyExists, "%s", name)
	}
	b := &catalog.Bucket{ID: object.NewBucketID(), Created: time.Now(),
		Keys: map[string]catalog.Permission{keyID: {Read: true, Write: true, Owner: true}}}
	d.buckets[name] = b
	return b.ID, b.Settings.Apply(settings...)
}

// Delete implements adminapi.Buckets; "full" is never empty.
func (d *directory) Delete(_ context.Context, _ string, id object.BucketID) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, b := range d.buckets {
		if b.ID == id && name == "full" {
			return fault.New(fault.NotEmpty, "%s", name)
		} else if b.ID == id {
			delete(d.buckets, name)
		}
	}
	return nil
}

// Set implements adminapi.Buckets.
func (d *directory) Set(_ context.Context, keyID string, id object.BucketID, settings ...setting.Change) error {
	var failed error
	err := d.configure(keyID, id, func(b *catalog.Bucket) { failed = b.Settings.Apply(settings...) })
	return errors.Join(failed, err)
}

// configure replaces a record: those who look share it.
func (d *directory) configure(keyID string, id object.BucketID, change func(*catalog.Bucket)) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, b := range d.buckets {
		if b.ID == id && !b.Keys[keyID].Owner {
			return fault.New(fault.Denied, "%s", name)
		} else if b.ID == id {
			with := *b
			change(&with)
			d.buckets[name] = &with
		}
	}
	return nil
}

// edge is the whole S3 edge on a real port, over the real use cases.
type edge struct {
	t     *testing.T
	addr  string
	dir   *directory
	store objects.Provider
	stop  func()
	api   *s3.API
	seen  chan webapi.Outcome
	// clockAhead is a duration that is added to the time of the API.
	clockAhead atomic.Int64
}

// providerFunc implements objects.Provider.
type providerFunc func(objects.Caller) objects.Store

func (f providerFunc) For(by objects.Caller) objects.Store { return f(by) }

type setup struct {
	http  httpd.Config
	store objects.Provider
	// disksEncrypted, unsealed, acls, behindTLS and region are settings of the API.
	disksEncrypted bool
	unsealed       func() error
	acls           bool
	behindTLS      bool
	region         string
	// lenient has the API accept what MinIO does: see IgnoreACLs and CORSOrigins.
	lenient bool
}

func start(t *testing.T, with setup) *edge {
	t.Helper()
	log := slog.New(slog.NewTextHandler(&logs{t: t}, &slog.HandlerOptions{Level: slog.LevelWarn}))
	e := &edge{t: t, dir: newDirectory(), store: with.store, seen: make(chan webapi.Outcome, 10_000)}
	if e.store == nil {
		e.store = newStore(metatest.NewRows(), blocktest.NewStore(), log, storeConfig{MinPartBytes: 1})
	}
	var origins []string
	if with.lenient {
		origins = []string{"*"}
	}
	e.api = s3.New(s3.Options{
		Options: webapi.Options{
			View: func() access.Directory { return e.dir }, Region: cmp.Or(with.region, region), Log: log,
			Observe: func(o webapi.Outcome) { e.seen <- o }, BehindTLS: with.behindTLS,
			Now: func() time.Time { return time.Now().Add(time.Duration(e.clockAhead.Load())) },
		},
		Store: e.store, Buckets: e.dir, Owner: "cluster", RootDomain: domain, SignatureV2: true, DisksEncrypted: with.disksEncrypted, Unsealed: with.unsealed, ACLs: with.acls,
		IgnoreACLs: with.lenient, CORSOrigins: origins,
	})
	if with.http.Grace == 0 {
		with.http.Grace = time.Second
	}
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	e.addr = ln.Addr().String()
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- httpd.New(with.http, e.api, log).Serve(ctx, ln) }()
	e.stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	t.Cleanup(e.stop)
	return e
}

// logs writes a log into the test's output.
type logs struct{ t *testing.T }

func (l *logs) Write(b []byte) (int, error) {
	l.t.Logf("%s", bytes.TrimSpace(b))
	return len(b), nil
}

// client is the AWS SDK.
func (e *edge) client(k catalog.Key, opts ...func(*sdk.Options)) *sdk.Client {
	return sdk.New(sdk.Options{
		BaseEndpoint: aws.String("http://" + e.addr), Region: region, UsePathStyle: true,
		Credentials: credentials.NewStaticCredentialsProvider(k.ID, k.Secret, ""), RetryMaxAttempts: 1,
		HTTPClient: &http.Client{Transport: readOnly{&http.Transport{}}},
	}, opts...)
}

// readOnly hides the WriteTo of request bodies. The SDK closes a body once it
// has the answer, and its WriteTo then fails, which net/http takes for a broken
// upload: a server as fast as one over memory loses that race now and then.
type readOnly struct{ http.RoundTripper }

func (t readOnly) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Body != nil {
		r = r.Clone(r.Context())
		r.Body = struct{ io.ReadCloser }{r.Body}
	}
	return t.RoundTripper.RoundTrip(r)
}

// request sends a request signed as the SDK signs, with an unsigned payload
// unless the header says otherwise. target goes onto the wire as it is.
func (e *edge) request(k catalog.Key, method, target string, body []byte, header ...string) *answer {
	e.t.Helper()
	return e.send(e.signed(k, method, target, body, header...))
}

func (e *edge) signed(k catalog.Key, method, target string, body []byte, header ...string) *http.Request {
	e.t.Helper()
	r, err := http.NewRequest(method, "http://"+e.addr, bytes.NewReader(body))
	if err != nil {
		e.t.Fatal(err)
	}
	r.URL.Opaque = "//" + e.addr + target // sent and signed unchanged
	if i := bytes.IndexByte([]byte(target), '?'); i >= 0 {
		r.URL.Opaque, r.URL.RawQuery = "//"+e.addr+target[:i], target[i+1:]
	}
	const unsigned = "UNSIGNED-PAYLOAD"
	r.Header.Set("X-Amz-Content-Sha256", unsigned)
	for i := 0; i < len(header); i += 2 {
		if strings.EqualFold(header[i], "X-Amz-Content-Sha256") {
			r.Header.Del(header[i])
		}
		r.Header.Add(header[i], header[i+1])
	}
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	cred := aws.Credentials{AccessKeyID: k.ID, SecretAccessKey: k.Secret}
	if err := signer.SignHTTP(context.Background(), cred, r, r.Header.Get("X-Amz-Content-Sha256"), "s3", region, time.Now()); err != nil {
		e.t.Fatal(err)
	}
	return r
}

// answer is a response with its body read.
type answer struct {
	*http.Response
	body string
}

func (e *edge) send(r *http.Request) *answer {
	e.t.Helper()
	tr := &http.Transport{DisableCompression: true, DisableKeepAlives: true}
	resp, err := tr.RoundTrip(r)
	if err != nil {
		e.t.Fatal(err)
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		e.t.Fatalf("%s: read: %v", r.URL, err)
	}
	return &answer{resp, string(b)}
}

// wire sends raw bytes and returns a reader of what comes back.
func (e *edge) wire(raw string) (net.Conn, *bufio.Reader) {
	e.t.Helper()
	c, err := net.Dial("tcp", e.addr)
	if err != nil {
		e.t.Fatal(err)
	}
	e.t.Cleanup(func() { c.Close() })
	if err := c.SetDeadline(time.Now().Add(10 * time.Second)); err != nil {
		e.t.Fatal(err)
	}
	if _, err := io.WriteString(c, raw); err != nil {
		e.t.Fatal(err)
	}
	return c, bufio.NewReader(c)
}

// rawHead is the head of a signed request as text.
func (e *edge) rawHead(r *http.Request) string {
	var b bytes.Buffer
	target := r.URL.Opaque[len("//"+e.addr):]
	if r.URL.RawQuery != "" {
		target += "?" + r.URL.RawQuery
	}
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\nHost: %s\r\n", r.Method, target, e.addr)
	if err := r.Header.Write(&b); err != nil {
		e.t.Fatal(err)
	}
	return b.String()
}

func codeOf(err error) string {
	var api smithy.APIError
	if errors.As(err, &api) {
		return api.ErrorCode()
	}
	if err == nil {
		return "none"
	}
	return err.Error()
}

func wantCode(t *testing.T, err error, code string) {
	t.Helper()
	if got := codeOf(err); got != code {
		t.Errorf("got code %q, want %q", got, code)
	}
}

// dialer sends every request to the edge, whatever host it is for.
func (e *edge) dialer() *http.Transport {
	tr := &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, e.addr)
	}}
	e.t.Cleanup(tr.CloseIdleConnections)
	return tr
}
