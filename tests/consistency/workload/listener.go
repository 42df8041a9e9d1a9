package workload

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"net/url"
	"sync"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/consistency/check"
)

// ListenerName is the name of the event target that a Listener serves.
const ListenerName = "listener"

// BystanderName is the name and URL path of a second event target, for which the Listener discards
// all events. With two targets, each write creates an outbox entry that both targets share.
const BystanderName = "bystander"

// Listener is a webhook that records the events it receives. It is safe for concurrent use.
type Listener struct {
	mu    sync.Mutex
	heard map[string][]check.Event // by key; guarded by mu
}

// ServeHTTP implements http.Handler.
func (l *Listener) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/"+BystanderName {
		return
	}

	var message struct {
		Records []struct {
			S3 struct{ Object struct{ Key, ETag string } }
		}
	}

	if json.NewDecoder(r.Body).Decode(&message) != nil { // the sender was killed
		w.WriteHeader(http.StatusBadRequest)
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	if l.heard == nil {
		l.heard = map[string][]check.Event{}
	}
	for _, record := range message.Records {
		key, _ := url.QueryUnescape(record.S3.Object.Key) // a malformed key shows up as a missing event
		l.heard[key] = append(l.heard[key], check.Event{ETag: record.S3.Object.ETag})
	}
}

// Heard returns the events received so far, by object key.
func (l *Listener) Heard() map[string][]check.Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.heard)
}

// AwaitEvents waits until n more events have arrived.
func (l *Listener) AwaitEvents(ctx context.Context, n int) error {
	count := func() (sum int) {
		for _, events := range l.Heard() {
			sum += len(events)
		}
		return sum
	}
	want := count() + n
	return require.Poll(ctx, func() error {
		return require.That(count() >= want, "%d of %d events did not arrive", want-count(), n)
	})
}

// Notify configures the bucket to send all creation and deletion events to the Listener.
func (c *Client) Notify(ctx context.Context) error {
	const document = "<NotificationConfiguration><QueueConfiguration><Queue>arn:hangar:sqs::" + ListenerName + ":webhook</Queue>" +
		"<Event>s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event></QueueConfiguration>" +
		"<QueueConfiguration><Queue>arn:hangar:sqs::" + BystanderName + ":webhook</Queue><Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>"
	return require.Poll(ctx, func() error {
		a, err := c.do(ctx, request{method: http.MethodPut, query: "notification=", body: []byte(document)})
		if err != nil {
			return require.Permanent(err)
		}
		return require.That(a.status == http.StatusOK, "notifications cannot be enabled: %d %s", a.status, a.body)
	})
}

// RegisterContent returns the body that a put of the Registers workload sent.
func RegisterContent(o check.Op) string { return string(contentOf(o.Value)) }
