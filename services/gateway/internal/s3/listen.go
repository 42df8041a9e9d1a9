package s3

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/watch"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/outbox"
)

// heartbeat is the interval at which a listening client is sent an empty message and is authorized
// again. Writing the message also detects a client that has disconnected.
const heartbeat = 5 * time.Second

const listenOp = "ListenBucketNotification"

// emptyRecords is the heartbeat message.
const emptyRecords = `{"Records":[]}` + "\n"

// listener is the response body of ListenBucketNotification, which `mc watch` calls. The body has
// one line for each change in the bucket.
type listener struct {
	c       *call
	ctx     context.Context
	watcher *watch.Watcher
	rule    setting.Notification
	place   events.Place
	rest    []byte
	checked time.Time
	// privileged is set if the client may see more than a listing shows: see maySeeEventDetails.
	privileged bool
}

func (a *API) listen(c *call) (*httpd.Response, error) {
	if a.Watch == nil || !c.req.Chunks {
		return nil, fail(notImplemented, "This request needs HTTP/1.1.")
	}
	if c.key == nil {
		// Each listener occupies a request slot.
		return nil, fail(notImplemented, "Watching a bucket needs an access key.")
	}

	rule := setting.MinIOWatch(strings.Split(c.query.get(eventsParam), ","), c.query.get("prefix"), c.query.get("suffix"))
	if i := slices.IndexFunc(rule.Events, func(name string) bool { return !strings.HasPrefix(name, "s3:") }); i >= 0 {
		return nil, badArgument(eventsParam, rule.Events[i], "A specified event is not supported for notifications.")
	}

	w, err := a.Watch.Watch(c.ctx, c.bucket.ID)
	if err != nil {
		return nil, err
	}

	place := events.Place{Bucket: c.at.bucket, Owner: a.Owner, Region: a.Region, Watched: true}
	if v, ok := a.View().(*control.View); ok {
		place.Keys = v.Seals()
	}

	resp := c.response(http.StatusOK, 1)
	resp.Set("Content-Type", "text/event-stream")
	resp.Length = -1
	resp.Stream = &listener{
		c: c, ctx: c.ctx, watcher: w, rule: rule, place: place,
		rest: []byte(emptyRecords), checked: time.Now(), privileged: c.maySeeEventDetails(),
	}
	return resp, nil
}

// maySeeEventDetails reports whether a listening client may see object metadata and the author of a
// change. The client must own the bucket, or have s3:ListenBucketNotification in a MinIO policy.
func (c *call) maySeeEventDetails() bool {
	return (c.admission.MinIO() || c.key.Policy == nil && !c.admission.Limited()) &&
		c.admission.MayAlone(c.bucket, access.Ask{Bucket: c.at.bucket, Need: access.Own, Action: "s3:" + listenOp, Facts: c.fact})
}

func (a *API) listenToAll(*caller) (*httpd.Response, error) {
	return nil, fail(notImplemented, "Name a bucket: changes of all buckets at once cannot be watched.")
}

// Read implements io.Reader.
func (l *listener) Read(p []byte) (int, error) {
	for len(l.rest) == 0 {
		if time.Since(l.checked) >= heartbeat {
			if l.c.revoked() || !l.c.stillAuthorized(l.privileged) {
				return 0, io.EOF
			}
			l.checked = time.Now()
			l.rest = []byte(emptyRecords)
			break
		}
		select {
		case e, ok := <-l.watcher.Changes:
			if !ok {
				return 0, io.EOF
			}
			l.rest = l.line(&e)
			if l.rest != nil && l.c.revoked() {
				return 0, io.EOF
			}
		case <-time.After(time.Until(l.checked.Add(heartbeat))):
		case <-l.ctx.Done():
			return 0, io.EOF
		}
	}

	n := copy(p, l.rest)
	l.rest = l.rest[n:]
	return n, nil
}

// line returns the message for a change, or nil if the client's filter excludes the change.
func (l *listener) line(e *outbox.Entry) []byte {
	event, err := events.NameOf(e)
	if err != nil || !l.rule.Tells(event, e.Key) {
		return nil
	}

	// A policy may have allowed the prefix as literal text, so a wildcard in the prefix must not
	// match additional keys.
	if !l.privileged && !strings.HasPrefix(e.Key, l.rule.Prefix) {
		return nil
	}
	text, err := l.place.TellWatcher(e, l.privileged)
	if err != nil {
		return nil
	}
	return append(text, '\n')
}

// Close implements io.Closer.
func (l *listener) Close() error {
	l.watcher.Close()
	return nil
}

// revoked reports whether the request's credentials have expired or its permissions have been
// revoked.
func (c *call) revoked() bool {
	_, err := c.admission.Current(c.ctx, 0)
	return err != nil
}

// stillAuthorized evaluates the policies again, because their conditions may depend on the time. If
// the argument is true, the client must also still pass maySeeEventDetails.
func (c *call) stillAuthorized(entitled bool) bool {
	now := &request{ctx: c.ctx, req: c.req, view: c.api.View(), route: c.route, at: c.at, query: c.query, headers: c.headers}
	again, err := c.api.newCaller(now, c.identity)
	if err != nil {
		return false
	}
	b, err := again.admission.Bucket(again.ctx, again.accessRequest())
	return err == nil && b.ID == c.bucket.ID && (!entitled || (&call{caller: again, bucket: b}).maySeeEventDetails())
}
