package replicator

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/xml"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/objects/objectstest"
	"hangar.example/hangar.git/shared/blocks/blockapi/blocktest"
	"hangar.example/hangar.git/shared/cluster/allowance"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// The tests in tests/e2e replicate to real stores. The tests in this file cover cases for which an
// end-to-end test would need a million writes, a week, or exact timing.

// fakeStore is an unversioned, in-memory S3 store.
type fakeStore struct {
	mu      sync.Mutex
	objects map[string]storedObject
	puts    int
	// missing makes the store respond that the bucket does not exist.
	missing atomic.Bool
}

type storedObject struct {
	Key, ETag string
	Size      int
	mark      string
}

func (s *fakeStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()

	key := strings.TrimPrefix(r.URL.Path, "/copy/")
	switch o, there := s.objects[key]; {
	case s.missing.Load():
		w.WriteHeader(http.StatusNotFound)
		io.WriteString(w, "<Error><Code>NoSuchBucket</Code></Error>")
	case r.URL.Query().Has("list-type"):
		var list struct {
			XMLName     xml.Name `xml:"ListBucketResult"`
			IsTruncated bool
			Contents    []storedObject
		}
		for _, key := range slices.Sorted(maps.Keys(s.objects)) {
			list.Contents = append(list.Contents, s.objects[key])
		}
		xml.NewEncoder(w).Encode(list)
	case r.Method == http.MethodGet:
		w.WriteHeader(http.StatusNotImplemented)
	case strings.Contains(key, ".hangar-probe"):
		w.WriteHeader(http.StatusBadRequest)
	case r.Method == http.MethodPut:
		s.objects[key] = storedObject{key, fmt.Sprintf("%x", md5.Sum(body)), len(body), r.Header.Get("X-Amz-Meta-" + markName)}
		s.puts++
	case there:
		w.Header().Set("Content-Length", fmt.Sprint(o.Size))
		w.Header().Set("X-Amz-Meta-"+markName, o.mark)
	default:
		w.WriteHeader(http.StatusNotFound)
	}
}

func (s *fakeStore) holds() (keys string, puts int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(slices.Sorted(maps.Keys(s.objects)), " "), s.puts
}

// directory is a control state with a single bucket.
type directory struct{ b *catalog.Bucket }

func (d directory) Bucket(object.BucketID) *catalog.Bucket { return d.b }
func (d directory) Replicated() []*catalog.Bucket          { return []*catalog.Bucket{d.b} }
func (directory) CheckSecret(string) error                 { return nil }
func (directory) GlobalAliases(object.BucketID) []string   { return []string{"photos"} }

// fixture is a bucket with a replication target. No gateway runs initially.
type fixture struct {
	t         *testing.T
	rows      metaapi.Rows
	blocks    *blocktest.Store
	bucket    atomic.Pointer[catalog.Bucket]
	route     replication.Route
	fakeStore *fakeStore
}

var quiet = slog.New(slog.DiscardHandler)

func newFixture(t *testing.T) *fixture {
	g := &fixture{t: t, rows: metatest.NewRows(), blocks: blocktest.NewStore(), fakeStore: &fakeStore{objects: map[string]storedObject{}}}
	server := httptest.NewServer(g.fakeStore)
	t.Cleanup(server.Close)
	r := catalog.Remote{ID: replication.NewID(nil), Name: "shelf", Endpoint: server.URL, Bucket: "copy", KeyID: "id", Secret: "secret", Round: 1}
	b := &catalog.Bucket{ID: object.NewBucketID(), Remotes: []catalog.Remote{r}}
	b.Replication = setting.Replication{{ID: "all", Destination: r.ARN()}}
	g.bucket.Store(b)
	g.route = replication.Route{Rows: g.rows, Bucket: b.ID, Target: r.ID}
	return g
}

func (g *fixture) replicator() *Replicator {
	r := New(Options{Rows: g.rows, View: func() Directory { return directory{g.bucket.Load()} }, Log: quiet,
		Cluster: func() catalog.Cluster { return catalog.Cluster{ID: "c0", Level: feature.Newest} }})
	const moment = 5 * time.Millisecond
	r.timing.view, r.timing.idle, r.timing.busy, r.timing.linger, r.timing.renewal, r.timing.gap = moment, moment, moment, 4*moment, 4*moment, moment
	return r
}

func (g *fixture) store(remotes objects.Remotes) *objects.Service {
	s := new(objectstest.Stub[objects.Versioning])
	return objects.New(g.rows, g.blocks, quiet, objects.Config{Buckets: s, Cluster: s, Clock: s, Events: s, Watchers: s, Remotes: cmp.Or[objects.Remotes](remotes, s)})
}

// run runs the Replicator r until the test ends, and returns an object service whose writes are
// replicated by r.
func (g *fixture) run(r *Replicator) *objects.Service {
	ctx, cancel := context.WithCancel(g.t.Context())
	var running sync.WaitGroup
	store := g.store(r)
	running.Go(func() { r.Run(ctx, store) })
	g.t.Cleanup(func() { cancel(); running.Wait() })
	return store
}

type text struct {
	*strings.Reader
	sum [16]byte
}

func (t text) MD5() [16]byte            { return t.sum }
func (text) Checksum() objects.Checksum { return objects.Checksum{} }

func (g *fixture) put(store *objects.Service, keys ...string) {
	g.t.Helper()
	for _, key := range keys {
		in := objects.PutInput{Location: objects.Location{Bucket: g.route.Bucket, Key: key}, Body: text{strings.NewReader(key), md5.Sum([]byte(key))}}
		if _, err := store.For(objects.Internal()).Put(g.t.Context(), in); err != nil {
			g.t.Fatal(err)
		}
	}
}

func (g *fixture) status() replication.Status {
	g.t.Helper()
	s, err := g.route.Status(g.t.Context(), 1)
	if err != nil {
		g.t.Fatal(err)
	}
	return s
}

func (g *fixture) await(what string, holds func() bool) {
	g.t.Helper()
	err := require.Poll(g.t.Context(), func() error { return require.That(holds(), "it is missing") }, require.Within(time.Minute), require.Every(time.Millisecond))
	if err != nil {
		g.t.Fatalf("expected: %s; %v; the status is %+v", what, err, g.status())
	}
}

// awaitIdle waits until the replication has no work left.
func (g *fixture) awaitIdle() {
	g.t.Helper()
	g.await("rest", func() bool {
		s := g.status()
		return !s.Pending && s.Waiting.Changes == 0 && s.Gap.IsZero() && s.Holder == ""
	})
}

func (g *fixture) wantStored(keys string, puts int) {
	g.t.Helper()
	if gotKeys, gotPuts := g.fakeStore.holds(); gotKeys != keys || gotPuts != puts {
		g.t.Errorf("the target has %q after %d writes, want %q after %d", gotKeys, gotPuts, keys, puts)
	}
}

// saveState stores the replication state s, as if an earlier gateway had written it.
func (g *fixture) saveState(s replication.State) {
	g.t.Helper()
	if err := g.route.Save(g.t.Context(), s, func(*replication.State) bool { return true }); err != nil {
		g.t.Fatal(err)
	}
}

func comparedAt(ended time.Time) replication.State {
	return replication.State{Mode: replication.Latest, Round: 1, Compared: &replication.Comparison{Round: 1, Mode: replication.Latest, Ended: ended}}
}

func TestComparisonRecoversFromOutboxOverflow(t *testing.T) {
	g := newFixture(t)
	g.saveState(comparedAt(time.Now()))
	r := g.replicator()
	g.put(g.store(r), "noted")
	if meter := (&outbox.Meter{Rows: g.rows, Most: 1}); !meter.Full(t.Context(), g.route.Bucket, g.route.Waiting().Reader) || g.status().Gap.IsZero() {
		t.Fatal("the outbox has no gap")
	}
	g.put(g.store(nil), "left-out")
	g.run(r)
	g.awaitIdle()
	g.wantStored("left-out noted", 2)
}

func TestAnotherModeIsReportedBeforeTheFirstWrite(t *testing.T) {
	g := newFixture(t)
	state := comparedAt(time.Now())
	state.Mode, state.Compared.Mode = replication.History, replication.History
	g.saveState(state)

	during := make(chan replication.Status, 1)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.URL.Path == "/copy/key" {
			during <- g.status()
		}
		g.fakeStore.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	g.bucket.Load().Remotes[0].Endpoint = server.URL

	r := g.replicator()
	r.timing.renewal = time.Hour // a renewal would save the mode too
	g.put(g.run(r), "key")
	g.await("an upload", func() bool { return len(during) > 0 })
	if s := <-during; s.Mode != replication.Latest || !s.Pending {
		t.Errorf("the mode is %s and a pending comparison is %v, want latest and true", s.Mode, s.Pending)
	}
	g.awaitIdle()
}

func TestBucketsAreComparedEachWeek(t *testing.T) {
	g := newFixture(t)
	g.saveState(comparedAt(time.Now().Add(-6 * 24 * time.Hour)))
	g.put(g.store(nil), "unnoted")
	g.put(g.run(g.replicator()), "noted")
	g.awaitIdle()
	g.wantStored("noted", 1)
	g.saveState(comparedAt(time.Now().Add(-8 * 24 * time.Hour)))
	g.await("a comparison", func() bool { return time.Since(g.status().Compared.Ended) < time.Hour })
	g.wantStored("noted unnoted", 2)
}

func TestAComparisonKeepsTheCopyOfANewerVersion(t *testing.T) {
	g := newFixture(t)
	g.put(g.store(nil), "restored", "outdated")
	for key, made := range map[string]time.Duration{"restored": time.Hour, "outdated": -time.Hour} {
		g.fakeStore.objects[key] = storedObject{key, "other", 1, fmt.Sprintf("null-%d-00", time.Now().Add(made).UnixMilli())}
	}
	g.run(g.replicator())
	g.awaitIdle()
	g.wantStored("outdated restored", 1)
	if refused := g.status().Refused.First; len(refused) != 1 || refused[0].Key != "restored" {
		t.Errorf("got %+v, want only the key restored", refused)
	}
}

func TestOneGatewayCopiesAtATime(t *testing.T) {
	g := newFixture(t)
	stores := []*objects.Service{g.run(g.replicator()), g.run(g.replicator()), g.run(g.replicator())}
	var keys []string
	for i := range 60 {
		keys = append(keys, fmt.Sprintf("%02d", i))
		g.put(stores[i%3], keys[i])
		if i%10 == 0 {
			g.awaitIdle()
		}
	}
	g.awaitIdle()
	g.wantStored(strings.Join(keys, " "), len(keys))
}

func TestTheLeaseOfADeadGatewayEnds(t *testing.T) {
	g := newFixture(t)
	const lease = 300 * time.Millisecond
	g.saveState(replication.State{Holder: "dead", Rest: lease})
	began := time.Now()
	g.put(g.run(g.replicator()), "a")
	g.await("a copy", func() bool { keys, _ := g.fakeStore.holds(); return keys == "a" })
	if took := time.Since(began); took < lease {
		t.Errorf("the lease was taken after %v", took)
	}
}

// lateRemotes reports the replication target only after a write has begun.
type lateRemotes struct {
	*Replicator
	asked bool
}

func (l *lateRemotes) Of(b object.BucketID, key string) []string {
	if !l.asked {
		l.asked = true
		return nil
	}
	return l.Replicator.Of(b, key)
}

func TestRunningWriteIsQueuedForANewTarget(t *testing.T) {
	g := newFixture(t)
	g.put(g.store(&lateRemotes{Replicator: g.replicator()}), "abc")
	if w := g.status().Waiting; w.Changes != 1 || w.Bytes != 3 {
		t.Errorf("got %+v, want 1 change of 3 bytes", w)
	}
}

// halfWritten simulates an object write that has reached only one replica. The write's outbox entry
// is visible at once, but the object's row becomes visible only after an update has contacted all
// replicas.
type halfWritten struct {
	*metatest.Rows
	surfaced atomic.Bool
}

func (h *halfWritten) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	if key.Table == metaapi.Objects && !h.surfaced.Load() {
		return metaapi.Row{}, nil
	}
	return h.Rows.Get(ctx, key)
}

func (h *halfWritten) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (metaapi.Written, error) {
	if key.Table == metaapi.Objects {
		h.surfaced.Store(true)
	}
	return h.Rows.Update(ctx, key, decide)
}

func TestOutboxEntryVisibleBeforeItsWriteIsNotLost(t *testing.T) {
	g := newFixture(t)
	g.saveState(comparedAt(time.Now()))
	g.put(g.store(g.replicator()), "early")
	g.rows = &halfWritten{Rows: g.rows.(*metatest.Rows)}
	g.run(g.replicator())
	g.awaitIdle()
	g.wantStored("early", 1)
}

func TestARemovedTargetLeavesNoRows(t *testing.T) {
	g := newFixture(t)
	state := comparedAt(time.Now())
	state.Holder, state.Rest = "another", time.Hour
	g.saveState(state)
	r := g.replicator()
	g.put(g.run(r), "a", "b")
	if err := g.route.Refuse(t.Context(), "c", replication.Change{Kind: replication.Made}, "why"); err != nil {
		t.Fatal(err)
	}

	supervisors := func() int { r.mu.Lock(); defer r.mu.Unlock(); return len(r.supervisors) }
	g.await("a courier", func() bool { return supervisors() == 1 })
	g.bucket.Store(&catalog.Bucket{ID: g.route.Bucket})
	g.await("no courier", func() bool { return supervisors() == 0 })
	for _, q := range []*outbox.Queue{g.route.Waiting(), g.route.Refused()} {
		page, err := g.rows.Scan(t.Context(), metaapi.Range{Table: metaapi.OutboxOf(q.Reader), Bucket: q.Bucket, Limit: 10})
		if err != nil || len(page.Entries) > 0 {
			t.Errorf("%s has %v, %v", q.Reader, page.Entries, err)
		}
	}
}

func TestTransfersShareTheScheduledRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the fake clock starts at midnight
		rate, err := allowance.ParseRate("8Mbit", []string{"01-02=80Mbit", "02-03=0"})
		if err != nil {
			t.Fatal(err)
		}

		s := newSession(&supervisor{r: New(Options{})}, &targetConfig{remote: catalog.Remote{Limit: allowance.Line{Send: rate}}}, replication.State{})
		for _, want := range []time.Duration{4 * time.Second, 400 * time.Millisecond, 0} {
			began := time.Now()
			var sending sync.WaitGroup
			for range 4 {
				sending.Go(func() {
					if _, err := io.Copy(io.Discard, s.limitBandwidth(t.Context(), strings.NewReader(strings.Repeat("x", 1_000_000)))); (err != nil) != (want == 0) {
						t.Errorf("at %v: %v", began, err)
					}
				})
			}
			sending.Wait()
			if time.Since(began) > want || time.Since(began) < want-burstTime-time.Millisecond {
				t.Errorf("at %v 4 MB took %v, want %v", began, time.Since(began), want)
			}
			time.Sleep(time.Hour)
		}
	})
}

func TestARuleCanLeaveOutObjectsUnderNamedKeys(t *testing.T) {
	for _, skip := range []bool{false, true} {
		o := &targetConfig{rules: setting.Replication{{ID: "all", SkipKMS: skip}}}
		if o.ruleFor(&objects.Info{}, true) == nil || (o.ruleFor(&objects.Info{Metadata: objects.Metadata{KeyName: "payroll"}}, true) == nil) != skip {
			t.Errorf("SkipKMS %v chooses the wrong objects", skip)
		}
	}
}

// Older builds identified a copy's original by its content id, and background encryption has
// changed that id since.
func TestLegacyOriginIDSurvivesEncryption(t *testing.T) {
	o := &objects.Info{Location: objects.Location{VersionID: "null"}, Version: object.NewVersionID(), Modified: time.UnixMilli(1234), ETag: "aa"}
	old := mark{version: "null-1234-" + object.NewVersionID().String()}
	other := *o
	other.Metadata.ContentType = "text/plain"
	switch {
	case !old.matches(o, "aa") || !old.made().Equal(o.Modified):
		t.Error("the copy is not recognized")
	case old.matches(o, "bb"), mark{version: "null-1235-" + o.Version.String()}.matches(o, "aa"), mark{version: markOf(&other)}.matches(o, "aa"):
		t.Error("the copy of another version is taken for this one's")
	}
}

// If a target store reports no unique id for its bucket, a missing-bucket error is the only sign
// that the target has lost its contents.
func TestATargetWhoseBucketWasMissingIsCompared(t *testing.T) {
	g := newFixture(t)
	r := g.replicator()
	r.timing.firstPause = time.Millisecond
	store := g.run(r)
	g.put(store, "old")
	g.awaitIdle()
	g.fakeStore.missing.Store(true)
	g.put(store, "new")
	g.await("a problem", func() bool { return strings.Contains(g.status().Problem, "NoSuchBucket") })

	g.fakeStore.mu.Lock()
	g.fakeStore.objects, g.fakeStore.puts = map[string]storedObject{}, 0
	g.fakeStore.mu.Unlock()

	g.fakeStore.missing.Store(false)
	g.awaitIdle()
	g.wantStored("new old", 2)
}

func TestLocksAreNeverWeakened(t *testing.T) {
	soon, late := time.Now().Add(time.Hour), time.Now().Add(2*time.Hour)
	for _, c := range []struct {
		ours       objects.Retention
		have, want remote.Lock
	}{
		{objects.Retention{Mode: objects.Governance, Until: late}, remote.Lock{Mode: remote.Governance, Until: soon}, remote.Lock{Mode: remote.Governance, Until: late}},
		{objects.Retention{Mode: objects.Governance, Until: soon}, remote.Lock{Mode: remote.Governance, Until: late}, remote.Lock{}},
		{objects.Retention{Mode: objects.Governance, Until: late}, remote.Lock{Mode: remote.Compliance, Until: soon}, remote.Lock{Mode: remote.Compliance, Until: late}},
		{objects.Retention{Mode: objects.Compliance, Until: soon}, remote.Lock{Mode: remote.Governance, Until: late}, remote.Lock{Mode: remote.Compliance, Until: late}},
		{objects.Retention{Mode: objects.Compliance, Until: time.Now().Add(-time.Hour)}, remote.Lock{}, remote.Lock{}},
		{objects.Retention{}, remote.Lock{Mode: remote.Governance, Until: late, Hold: remote.HoldOn}, remote.Lock{}},
	} {
		o := &objects.Original{}
		o.Retention = c.ours
		if missingLock(o, c.have) != c.want {
			t.Errorf("%v over %v: %v, want %v", c.ours, c.have, missingLock(o, c.have), c.want)
		}
	}
}
