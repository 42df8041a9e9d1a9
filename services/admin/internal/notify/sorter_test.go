package notify

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/admin/internal/notify/target"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/versions"
)

// listener is a target that records events and delays each message.
type listener struct {
	takes time.Duration

	mu    sync.Mutex
	heard map[string][]events.Record // by key, guarded by mu
}

func (l *listener) Send(ctx context.Context, message target.Message) error {
	var m events.Message
	if err := cmp.Or(json.Unmarshal(message.Body, &m), patience.Sleep(ctx, l.takes)); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.heard[m.Key] = append(l.heard[m.Key], m.Records...)
	return nil
}

func (l *listener) Close() {}

// count returns the number of received events. It fails the test if an event is a duplicate or out
// of order.
func (l *listener) count(t *testing.T) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, records := range l.heard {
		for i := 1; i < len(records); i++ {
			if records[i-1].S3.Object.Sequencer >= records[i].S3.Object.Sequencer {
				t.Fatalf("event %d of %s came twice or too early", i, key)
			}
		}
		n += len(records)
	}
	return n
}

// fixture is a bucket with three event targets: a fast target, a slow target with a MinIO-style
// ARN, and a target that hangs.
type fixture struct {
	*Sender
	rows              *metatest.Rows
	bucket            *catalog.Bucket
	quick, slow, dead *listener
}

func webhook(name string) setting.Target {
	return setting.Target{Kind: setting.WebhookTarget, Name: name}
}

func newFixture() *fixture {
	a := &fixture{rows: metatest.NewRows(), bucket: &catalog.Bucket{ID: object.BucketID{1}, State: catalog.BucketActive}}
	targets := map[setting.Target]target.Target{}
	add := func(name, form string, takes time.Duration) *listener {
		l := &listener{takes: takes, heard: map[string][]events.Record{}}
		targets[webhook(name)] = l
		a.bucket.Notifications = append(a.bucket.Notifications,
			setting.Notification{ID: `"` + name, ARN: "arn:" + form + ":sqs::" + name + ":webhook", Events: []string{"s3:ObjectRemoved:*"}})
		return l
	}

	a.quick, a.slow, a.dead = add("quick", "hangar", 0), add("slow", "minio", 150*time.Millisecond), add("dead", "hangar", 1000*time.Hour)
	view := new(control.View)
	a.Sender = New(Options{
		Rows: a.rows, Targets: targets, Log: slog.New(slog.DiscardHandler), View: func() *control.View { return view },
		Mine: func(context.Context, ...setting.Target) bool { return true },
	})
	a.Sender.bucket = func(object.BucketID) *catalog.Bucket { return a.bucket }
	return a
}

// delete deletes several objects as a gateway would. It queues the events in the bucket's shared
// outbox, or in one outbox per target as when the shared one is full.
func (a *fixture) delete(t *testing.T, common bool) {
	var meter *outbox.Meter
	if common {
		meter = &outbox.Meter{Rows: a.rows}
	}
	for i := range objects {
		at := versions.Location{Bucket: a.bucket.ID, Key: fmt.Sprint(i)}
		teller := events.Tell(t.Context(), nil, meter, a.bucket.Notifications, at, time.Now)
		err := teller.Replaces(nil)
		if err == nil {
			rows := metaapi.Scope{Admission: metaapi.Internal, Notes: teller.Notes()}.Bind(a.rows)
			_, err = rows.Put(t.Context(), metaapi.RowKey{Table: metaapi.Objects, Bucket: at.Bucket, Key: at.Key}, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	a.Wake(a.bucket.ID)
}

func (a *fixture) backlog(t *testing.T, name string) int64 {
	n, err := Route{a.bucket.ID, webhook(name)}.Queue(a.rows).Backlog(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// TestTargetsAreIndependent checks that a slow target and a hanging target delay a fast target only
// once. Every target receives each event once and in order, including events queued before an
// upgrade.
func TestTargetsAreIndependent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFixture()
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		defer running.Wait()
		defer stop()

		for to := range a.o.Targets {
			a.start(ctx, &running, Route{a.bucket.ID, to})
		}
		synctest.Wait()
		const rounds = 6

		for round := 1; round <= rounds; round++ {
			a.delete(t, round != 3)
			synctest.Wait()
			if round == 3 { // the wake-up of the sorter was lost
				a.delete(t, true)
				round++
				time.Sleep(maxPoll)
				synctest.Wait()
			}
			if n := a.quick.count(t); n != round*objects {
				t.Fatalf("in round %d the quick target has heard %d events", round, n)
			}
			time.Sleep(500 * time.Millisecond) // the slow target needs a second for a round
		}

		time.Sleep(time.Hour)
		if n := a.slow.count(t); n != rounds*objects || a.backlog(t, "slow")+a.backlog(t, "quick") != 0 || a.backlog(t, "dead") != rounds*objects {
			t.Errorf("the slow target has heard %d events; %d wait for the dead one", n, a.backlog(t, "dead"))
		}

		for l, want := range map[*listener]string{a.quick: `"quick ObjectRemoved:Delete`, a.slow: `"slow s3:ObjectRemoved:Delete`} {
			for _, r := range slices.Concat(slices.Collect(maps.Values(l.heard))...) {
				if got := r.S3.Configuration + " " + r.Name; got != want {
					t.Fatalf("%s, want %s", got, want)
				}
			}
		}
	})
}

// TestDropLeavesTheEventsOfOthers checks that events in a bucket's shared outbox can be listed and
// dropped for one target without affecting the other targets.
func TestDropLeavesTheEventsOfOthers(t *testing.T) {
	a := newFixture()
	a.delete(t, false)
	a.delete(t, true)
	dead := Route{a.bucket.ID, webhook("dead")}
	for _, step := range []struct {
		key  string
		want int
	}{{"1", 2}, {"", 2*objects - 2}} {
		if n, more, err := dead.Drop(t.Context(), a.rows, step.key); n != step.want || more || err != nil {
			t.Errorf("drop %q: %d, %v, %v; want %d", step.key, n, more, err, step.want)
		}
	}

	if a.backlog(t, "dead") != 0 || a.backlog(t, "quick") != 2*objects {
		t.Errorf("%d and %d wait", a.backlog(t, "dead"), a.backlog(t, "quick"))
	}
}

// TestCommonEventsOutliveTheirBucket checks that delivery to a target continues while the deleted
// bucket's shared outbox has events for that target.
func TestCommonEventsOutliveTheirBucket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newFixture()
		a.delete(t, true)
		(&routeWorker{s: a.Sender, Route: Route{a.bucket.ID, webhook("quick")}}).storeRoute(t.Context())
		o := a.o
		o.Rows = unsortable{a.rows, time.Now().Add(time.Minute)}
		var working sync.WaitGroup
		New(o).resume(t.Context(), &working)
		working.Wait()
		if len(a.quick.heard) != objects || a.backlog(t, "slow") != objects {
			t.Errorf("%d objects were heard of, %d events wait for a target without a courier", len(a.quick.heard), a.backlog(t, "slow"))
		}
	})
}

// unsortable wraps the row store and rejects the writes of the dispatcher (sorter) until a given
// time.
type unsortable struct {
	metaapi.Rows
	until time.Time
}

func (u unsortable) UpdateMany(ctx context.Context, changes []metaapi.Change) []metaapi.Changed {
	if len(changes) == objects && time.Now().Before(u.until) {
		return []metaapi.Changed{{Err: context.DeadlineExceeded}}
	}
	return u.Rows.UpdateMany(ctx, changes)
}
