package objects

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/events"
	"hangar.example/hangar.git/shared/rows/outbox"
)

var ordersTarget = setting.Target{Kind: setting.WebhookTarget, Name: "orders"}

func everything() setting.Notifications {
	return setting.Notifications{
		{ID: "all", ARN: "arn:hangar:sqs::orders:webhook", Events: []string{"s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectTagging:*"}, Prefix: "in/"},
		{ID: "again", ARN: "arn:minio:sqs::orders:webhook", Events: []string{"s3:ObjectCreated:*"}},
	}
}

// queuedEvents distributes the common outbox, and returns the queue of the notification target.
func (w *world) queuedEvents(t *testing.T) outbox.Batch {
	t.Helper()
	decline := func(_ context.Context, _ string, changes []outbox.Entry) []outbox.Entry { return changes }
	_, _, err := outbox.Common{Rows: w.rows, Bucket: w.bucket}.Sort(t.Context(), "", decline)
	require.NoError(t, err)
	return require.Value(events.Queue(w.rows, w.bucket, ordersTarget).Next(t.Context(), ""))(t)
}

// pendingEvents lists the names and version ids of the events queued for the notification target.
func (w *world) pendingEvents(t *testing.T) (names []string, versions []string) {
	t.Helper()
	for _, e := range w.queuedEvents(t).Entries {
		var c events.Change
		if err := json.Unmarshal(e.Change, &c); err != nil {
			t.Fatal(err)
		}
		names = append(names, strings.TrimPrefix(c.Event, "s3:"))
		versions = append(versions, c.VersionID)
	}
	return names, versions
}

// TestOneEventPerChangeAndTarget checks that each change of an object yields one event per notification target,
// regardless of how many rules match.
func TestOneEventPerChangeAndTarget(t *testing.T) {
	var mode atomic.Uint32
	w := newWorld(t, func(c *testConfig) {
		c.Versioning = func(object.BucketID) Versioning { return Versioning(mode.Load()) }
		c.Notifications = func(object.BucketID) setting.Notifications { return everything() }
	})
	ctx := t.Context()
	w.put(t, "in/a", []byte("one"))
	w.remove(t, "in/a", WriteConditions{})
	mode.Store(uint32(Enabled))
	w.put(t, "in/a", []byte("two"))
	if _, err := w.causing(events.TaggingPut).Alter(ctx, w.at("in/a"), Alteration{Tags: &[]Tag{{Key: "k", Value: "v"}}}); err != nil {
		t.Fatal(err)
	}

	if _, err := w.Alter(ctx, w.at("in/a"), Alteration{Hold: new(Unheld)}); err != nil { // legal holds yield no event
		t.Fatal(err)
	}
	w.remove(t, "in/a", WriteConditions{})
	names, versions := w.pendingEvents(t)
	if want := []string{"ObjectCreated:Put", "ObjectRemoved:Delete", "ObjectCreated:Put", "ObjectTagging:Put", "ObjectRemoved:DeleteMarkerCreated"}; !slices.Equal(names, want) {
		t.Fatalf("told %v, want %v", names, want)
	}
	if versions[0] != "" || versions[2] == "" || versions[2] != versions[3] || versions[4] == "" || versions[4] == versions[2] {
		t.Errorf("of versions %q", versions)
	}

	if _, err := w.Delete(ctx, Location{Bucket: w.bucket, Key: "in/a", VersionID: versions[2]}, WriteConditions{}); err != nil {
		t.Fatal(err)
	}
	if names, gone := w.pendingEvents(t); len(names) != 6 || names[5] != "ObjectRemoved:Delete" || gone[5] != versions[2] {
		t.Errorf("told %v of versions %q", names, gone)
	}
}

// TestNotificationAddedDuringAWrite checks that a notification rule that is added during a write yields an event
// for that write, if the write commits under the new rules.
func TestNotificationAddedDuringAWrite(t *testing.T) {
	for _, mode := range []Versioning{Unversioned, Enabled} {
		asked := 0
		w := newWorld(t, func(c *testConfig) {
			c.Versioning = func(object.BucketID) Versioning { return mode }
			c.Notifications = func(object.BucketID) setting.Notifications {
				asked++
				if asked == 1 {
					return nil
				}
				return everything()
			}
		})

		w.put(t, "in/a", []byte("one"))
		w.put(t, "in/a", []byte("two"))
		if names, _ := w.pendingEvents(t); len(names) != 2 {
			t.Errorf("versioning %d: told %v", mode, names)
		}
	}
}

// TestEventsOfEncryptedObjects checks that queued events reveal only the object keys and sizes of
// encrypted objects.
func TestEventsOfEncryptedObjects(t *testing.T) {
	const mark = "nobody else may read this"
	m := Metadata{ContentType: mark, User: map[string]string{"a": mark}}
	small, large := []byte(mark), []byte(strings.Repeat(mark, 10_000))
	for _, mode := range []Versioning{Unversioned, Enabled} {
		for _, sealed := range []bool{true, false} {
			w := newEncryptedWorld(t, func(c *testConfig) {
				c.Versioning = func(object.BucketID) Versioning { return mode }
				c.Notifications = func(object.BucketID) setting.Notifications { return everything() }
				if sealed {
					c.Seals = ring(t, sealkey.New())
				}
			})

			for key, data := range map[string][]byte{"in/small": small, "in/large": large} {
				if _, err := w.Put(t.Context(), PutInput{Location: w.at(key), Body: bodyOf(data), Metadata: m}); err != nil {
					t.Fatal(err)
				}
				if _, err := w.Copy(t.Context(), CopyInput{Source: w.at(key), Target: w.at(key + "-copy")}); err != nil {
					t.Fatal(err)
				}
				if _, err := w.causing(events.TaggingPut).Alter(t.Context(), w.at(key), Alteration{Tags: &[]Tag{{Key: "k", Value: "v"}}}); err != nil {
					t.Fatal(err)
				}
			}

			id := w.create(t, "in/parts", func(in *CreateUploadInput) { in.Metadata = m })
			if _, err := w.finishUpload("in/parts", id, w.part(t, "in/parts", id, 1, large, "")); err != nil {
				t.Fatal(err)
			}

			waiting := w.queuedEvents(t)
			if len(waiting.Entries) != 7 {
				t.Fatalf("got %d events, want 7", len(waiting.Entries))
			}

			for _, e := range waiting.Entries {
				var c events.Change
				if err := json.Unmarshal(e.Change, &c); err != nil {
					t.Fatal(err)
				}
				shows := c.ETag != "" || c.ContentType != "" || c.Metadata != nil || strings.Contains(string(e.Change), mark)
				if shows == sealed || c.Size == 0 {
					t.Errorf("versioning %d, sealed %v: %s of %s is %s", mode, sealed, c.Event, e.Key, e.Change)
				}
			}
		}
	}
}
