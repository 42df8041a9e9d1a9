package notify

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"hangar.example/hangar.git/services/admin/internal/notify/target"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// rejectingTarget is a target that rejects the events of some object keys.
type rejectingTarget struct {
	mu     sync.Mutex
	refuse func(key string) bool // guarded by mu
	calls  int                   // guarded by mu
	taken  map[string][]string   // events by key, guarded by mu
}

func (p *rejectingTarget) Send(_ context.Context, message target.Message) error {
	var m struct{ EventName, Key string }
	if err := json.Unmarshal(message.Body, &m); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.calls++
	if p.refuse(m.Key) {
		return errors.New("refused")
	}
	p.taken[m.Key] = append(p.taken[m.Key], m.EventName)
	return nil
}

func (p *rejectingTarget) Close() {}

const objects = 50

var to = setting.Target{Kind: setting.WebhookTarget, Name: "orders"}

// newBackloggedWorker returns the route worker of a bucket in which several objects each have a
// pending Put event and then a Copy event.
func newBackloggedWorker(t *testing.T, taker target.Target) (*Sender, *routeWorker) {
	rows, r := metatest.NewRows(), Route{object.BucketID{1}, to}
	s := New(Options{Rows: rows, Targets: map[setting.Target]target.Target{to: taker}, Log: slog.New(slog.DiscardHandler)})
	c := s.newRouteWorker(r)
	c.place.Bucket = "photos"
	s.routes[r] = c

	for _, event := range []string{events.Put, events.Copy} {
		scope := metaapi.Scope{Admission: metaapi.Internal, Notes: func(*metaapi.Value) []register.Note {
			n, err := outbox.Leave(to.String(), 0, &events.Change{Event: event})
			if err != nil {
				t.Error(err)
			}
			return []register.Note{n}
		}}
		for i := range objects {
			if _, err := scope.Bind(rows).Put(t.Context(), metaapi.RowKey{Table: metaapi.Objects, Bucket: r.Bucket, Key: fmt.Sprint(i)}, nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	return s, c
}

// TestDeliveryPasses checks that a rejected event stays pending together with the later events of its
// object, and that a delivery pass gives up early on a target that accepts nothing.
func TestDeliveryPasses(t *testing.T) {
	p := &rejectingTarget{taken: map[string][]string{}, refuse: func(string) bool { return true }}
	s, c := newBackloggedWorker(t, p)
	if sent, err := c.pass(t.Context()); sent != 0 || err == nil || p.calls > maxFailures+maxInFlight || len(s.Warnings()) != 1 || s.Counts()[to].Waiting != 2*objects {
		t.Errorf("a target that is down: %d sent in %d calls, %v; %v %v", sent, p.calls, err, s.Warnings(), s.Counts())
	}

	p.refuse = func(key string) bool { return key == "photos/7" }
	if sent, err := c.pass(t.Context()); sent != 2*(objects-1) || err == nil {
		t.Errorf("%d sent, %v", sent, err)
	}

	p.refuse = func(string) bool { return false }
	if sent, err := c.pass(t.Context()); sent != 2 || err != nil || len(s.Warnings()) != 0 || s.Counts()[to].Waiting != 0 {
		t.Errorf("%d sent, %v; %v", sent, err, s.Warnings())
	}

	for key, taken := range p.taken {
		if !slices.Equal(taken, []string{events.Put, events.Copy}) {
			t.Errorf("of %s it has taken %v", key, taken)
		}
	}

	if len(p.taken) != objects {
		t.Errorf("it heard of %d objects", len(p.taken))
	}
}

// TestRejectedEventsDoNotBlockOthers checks that any number of objects with rejected events cannot
// block the objects after them, and that an operator can drop the rejected events.
func TestRejectedEventsDoNotBlockOthers(t *testing.T) {
	p := &rejectingTarget{taken: map[string][]string{}, refuse: func(key string) bool { return key != "photos/9" }}
	s, c := newBackloggedWorker(t, p)
	for passes := 0; len(p.taken) == 0; passes++ {
		if _, err := c.pass(t.Context()); err == nil || passes > objects/maxFailures {
			t.Fatalf("pass %d: %v", passes, err)
		}
	}

	for _, step := range []struct {
		key  string
		want int
	}{{"1", 2}, {"1", 0}, {"", 2*objects - 4}} {
		if n, more, err := c.Drop(t.Context(), s.o.Rows, step.key); n != step.want || more || err != nil {
			t.Errorf("drop %q: %d, %v, %v; want %d", step.key, n, more, err, step.want)
		}
	}

	if _, err := c.pass(t.Context()); err != nil || len(s.Warnings()) > 0 {
		t.Errorf("got %v, %v; want no error and no warnings", err, s.Warnings())
	}
}

// TestBatches checks that a webhook receives several events per request, in order for each object,
// and that a rejected event does not block the rest of its batch.
func TestBatches(t *testing.T) {
	var mu sync.Mutex
	heard, requests, largest := map[string]string{}, 0, 0
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var m events.Message
		err := json.NewDecoder(r.Body).Decode(&m)
		if err != nil || slices.ContainsFunc(m.Records, func(r events.Record) bool { return r.S3.Object.Key == "7" }) {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		requests, largest = requests+1, max(largest, len(m.Records))
		for _, r := range m.Records {
			heard[r.S3.Object.Key] += strings.TrimPrefix(r.Name, "ObjectCreated:")
		}
	}))
	defer hook.Close()

	all, err := target.Parse("orders=" + hook.URL + "#batch=10")
	if err != nil {
		t.Fatal(err)
	}

	s, c := newBackloggedWorker(t, all[to])
	defer s.Close()

	if sent, err := c.pass(t.Context()); sent != 2*(objects-1) || err == nil || requests != 9+8 || largest != 10 {
		t.Errorf("%d events in %d requests of up to %d, %v", sent, requests, largest, err)
	}
	for key, names := range heard {
		if names != "PutCopy" {
			t.Errorf("of %s the webhook heard %s", key, names)
		}
	}
}

// TestEventsOutliveTheirBucket checks that a new process finds the events of a deleted bucket,
// sends them under the bucket's last name, and leaves no row behind.
func TestEventsOutliveTheirBucket(t *testing.T) {
	p := &rejectingTarget{taken: map[string][]string{}, refuse: func(string) bool { return false }}
	before, c := newBackloggedWorker(t, p)
	c.storeRoute(t.Context())
	o := before.o
	o.View, o.Mine = func() *control.View { return new(control.View) }, func(context.Context, ...setting.Target) bool { return true }
	var working sync.WaitGroup
	New(o).resume(t.Context(), &working)
	working.Wait()
	if left, err := Noted(t.Context(), o.Rows); len(p.taken) != objects || len(p.taken["photos/7"]) != 2 || len(left) > 0 || err != nil {
		t.Errorf("taken %v; left %v, %v", p.taken, left, err)
	}
}
