package differential

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

const webhookARN = "arn:minio:sqs:" + region + ":PRIMARY:webhook"

// notify sends a bucket's events to the webhook, as `mc event add --event put,delete` does.
func notify(bucket, prefix, suffix string) request {
	return call("PUT", bucket, "notification=", `<NotificationConfiguration><QueueConfiguration><Queue>`+webhookARN+`</Queue>`+
		`<Event>s3:ObjectCreated:*</Event><Event>s3:ObjectRemoved:*</Event><Filter><S3Key>`+
		`<FilterRule><Name>prefix</Name><Value>`+prefix+`</Value></FilterRule><FilterRule><Name>suffix</Name><Value>`+suffix+`</Value></FilterRule>`+
		`</S3Key></Filter></QueueConfiguration></NotificationConfiguration>`)
}

// eventLog collects the records of events. Safe for concurrent use.
type eventLog struct {
	mu      sync.Mutex
	records []map[string]any
}

// read collects event messages until r ends. If the flag `envelope` is set, each event record also
// gets the message's EventName and Key.
func (l *eventLog) read(r io.Reader, envelope bool) {
	messages := json.NewDecoder(r)
	for {
		var m struct {
			EventName, Key string
			Records        []map[string]any
		}
		if messages.Decode(&m) != nil {
			return
		}

		l.mu.Lock()
		for _, record := range m.Records {
			if envelope {
				record["envelope"] = m.EventName + " " + m.Key
			}
			l.records = append(l.records, record)
		}
		l.mu.Unlock()
	}
}

// serve starts a webhook, and returns its URL.
func (l *eventLog) serve(t *testing.T) string {
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { l.read(r.Body, true) }))
	t.Cleanup(server.Close)
	return server.URL
}

// lines returns a sorted list with one line for each event of a bucket.
func (l *eventLog) lines(s *store, bucket string) (lines []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, record := range l.records {
		if line := s.neutral(strings.Join(flatten("", record), " ")); strings.Contains(line, " s3.bucket.name="+bucket[1:]+" ") {
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return lines
}

// arbitrary lists the fields that must be present in an event record, but may have any value.
var arbitrary = []string{"x-amz-request-id", "x-amz-id-2", "x-minio-deployment-id", "sequencer"}

// flatten lists the fields of a JSON object by their paths.
func flatten(path string, object map[string]any) (fields []string) {
	for _, name := range slices.Sorted(maps.Keys(object)) {
		switch inner, nested := object[name].(map[string]any); {
		case nested:
			fields = append(fields, flatten(path+name+".", inner)...)
		case slices.Contains(arbitrary, name):
			fields = append(fields, path+name)
		case strings.HasSuffix(path, "userMetadata.") && ownMetadata(name), name == "content-length": // see differences_test.go
		default:
			fields = append(fields, fmt.Sprintf("%s%s=%v", path, name, object[name]))
		}
	}
	return fields
}

// watch collects the events of a bucket as `mc watch` does, from now on.
func (s *store) watch(t *testing.T, u user, bucket string) *eventLog {
	resp, err := s.open(u, call("GET", bucket, "events=s3:ObjectCreated:*&events=s3:ObjectRemoved:*&prefix=&suffix=&ping=1", ""))
	if err != nil {
		t.Fatal(err)
	}
	log := new(eventLog)
	var reading sync.WaitGroup
	reading.Go(func() { log.read(resp.Body, false) })
	t.Cleanup(func() {
		resp.Body.Close()
		reading.Wait()
	})
	return log
}

const probeBucket = "/probe"

// awaitWebhook waits until the webhook receives a first event. MinIO answers requests before it is
// ready, and loads its notification targets even later.
func (s *store) awaitWebhook() bool {
	return await(func() bool {
		for _, r := range []request{call("PUT", probeBucket, "", ""), notify(probeBucket, "", ""), call("PUT", probeBucket+"/x", "", "x")} {
			s.send(root, r)
		}
		return len(s.hook.lines(s, probeBucket)) > 0
	})
}

// sameEvents waits until both event logs have the same events for a bucket, including an event that
// contains the text in the parameter `last`.
func (p pair) sameEvents(t *testing.T, name string, logs [2]*eventLog, bucket, last string) {
	t.Helper()
	var minio, hangar []string
	if await(func() bool {
		minio, hangar = logs[0].lines(p[0], bucket), logs[1].lines(p[1], bucket)
		return slices.Equal(minio, hangar) && strings.Contains(strings.Join(minio, ""), last)
	}) {
		return
	}
	only := func(these, others []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(these), func(line string) bool { return slices.Contains(others, line) }), "\n")
	}
	t.Errorf("%s: %d events of MinIO, %d of Hangar\nonly MinIO:\n%s\nonly Hangar:\n%s", name, len(minio), len(hangar), only(minio, hangar), only(hangar, minio))
}

// testExpiration compares the events of a lifecycle rule.
func (p pair) testExpiration(t *testing.T) {
	const bucket = "/expiring"
	p.prepare(t, call("PUT", bucket, "", ""), call("PUT", bucket+"/old file", "", "x"), notify(bucket, "", ""))
	p.prepare(t, call("PUT", bucket, "lifecycle=", `<LifecycleConfiguration><Rule><ID>r</ID><Filter><Prefix></Prefix></Filter><Status>Enabled</Status>`+
		`<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>`))
	harness.Command(t, nil, harness.Bin(t, "hangar"), "--data", filepath.Join(p[1].dataDir, ".hangar"), "repair", "lifecycle")

	p.same(t, "the event of an expiration", func(s *store) string {
		var lines []string
		if !await(func() bool {
			s.send(root, call("HEAD", bucket+"/old file", "", "")) // makes MinIO apply the rule
			lines = slices.DeleteFunc(s.hook.lines(s, bucket), func(line string) bool {
				return !strings.Contains(line, "s3:ObjectRemoved")
			})
			return len(lines) > 0
		}) {
			return noAnswer + "no event"
		}

		// The remaining fields describe the client request, and an expiration has no such request.
		return strings.Join(slices.DeleteFunc(strings.Split(lines[0], " "), func(field string) bool {
			return !strings.HasPrefix(field, "event") && !strings.HasPrefix(field, "s3.object.key") && !strings.HasPrefix(field, "source.userAgent")
		}), " ")
	})
}

// sameEventsOf compares how events identify a user. It also compares the events of requests that
// testObjects does not send.
func (p pair) sameEventsOf(t *testing.T, u user) {
	const bucket = "/by-user"
	p.prepare(t, call("PUT", bucket, "", ""), call("PUT", bucket, "versioning=", enableVersioning), notify(bucket, "", ""))
	p.same(t, "requests of "+u.name, func(s *store) (statuses string) {
		for _, r := range []request{
			call("PUT", bucket+"/empty", "", "", "Content-Type", "a/b"), call("PUT", bucket+"/untyped", "", "x"),
			call("POST", bucket, "delete=", "<Delete><Object><Key>empty</Key></Object></Delete>"),
		} {
			statuses += s.send(u, r).status()
		}
		ids := s.send(root, call("GET", bucket, "versions=&prefix=untyped", "")).elements("VersionId")
		s.versions = append(s.versions, slices.Concat(ids, s.send(root, call("GET", bucket, "versions=&prefix=empty", "")).elements("VersionId"))...)
		return statuses + s.send(u, call("DELETE", bucket+"/untyped", "versionId="+strings.Join(ids, ""), "")).status()
	})
	p.sameEvents(t, "webhook", [2]*eventLog{p[0].hook, p[1].hook}, bucket, "s3:ObjectRemoved:Delete ")
}

// testWatchers checks a deliberate difference: a user with only s3:ListBucket can watch a bucket,
// but sees no more than a listing shows.
func (s *store) testWatchers(t *testing.T) {
	s.send(root, call("PUT", adminAPI+"add-canned-policy", "name=tried", policy(rule("Allow", "s3:ListBucket", "probe"))))
	resp, err := s.open(anna, call("GET", probeBucket, "events=s3:ObjectCreated:*", ""))
	if err != nil {
		t.Fatal(err)
	}

	resp.Body.Close()
	if resp.StatusCode != http.StatusForbidden {
		t.Errorf("watching with only s3:ListBucket in a MinIO policy: %s", resp.Status)
	}

	s.send(root, call("PUT", probeBucket, "policy=", `{"Statement":{"Effect":"Allow","Principal":{"AWS":"anna"},"Action":"s3:ListBucket","Resource":"arn:aws:s3:::probe"}}`))
	defer s.send(root, call("DELETE", probeBucket, "policy=", ""))

	for action, entitled := range map[string]bool{"ListBucket": false, "ListenBucketNotification": true} {
		s.send(root, call("PUT", adminAPI+"add-canned-policy", "name=tried", policy(rule("Allow", "s3:"+action, "probe"))))
		log := s.watch(t, anna, probeBucket)
		s.send(root, call("PUT", probeBucket+"/x", "", "x", "X-Amz-Meta-Note", "confidential"))
		var text string
		if !await(func() bool { text = strings.Join(log.lines(s, probeBucket), ""); return text != "" }) {
			t.Fatalf("no event with %s", action)
		}
		if strings.Contains(text, "confidential") != entitled || strings.Contains(text, root.name) != entitled {
			t.Errorf("with %s: %s", action, text)
		}
	}
}
