package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// listener is a webhook that collects event notifications, and refuses one message in five.
type listener struct {
	*httptest.Server
	mu    sync.Mutex
	calls int                 // guarded by mu
	heard map[string][]record // by key, guarded by mu
}

// record holds the fields of an event record that the tests check.
type record struct {
	Name   string `json:"eventName"`
	Source string `json:"eventSource"`
	User   struct {
		Principal string `json:"principalId"`
	} `json:"userIdentity"`
	S3 struct {
		Configuration string `json:"configurationId"`
		Bucket        struct {
			Name string `json:"name"`
		} `json:"bucket"`
		Object struct {
			Key       string `json:"key"`
			Size      int64  `json:"size"`
			ETag      string `json:"eTag"`
			Version   string `json:"versionId"`
			Sequencer string `json:"sequencer"`
		} `json:"object"`
	} `json:"s3"`
}

func listen(t testing.TB) *listener {
	l := &listener{heard: map[string][]record{}}
	l.Server = httptest.NewServer(l)
	t.Cleanup(l.Close)
	return l
}

func (l *listener) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	var message struct{ Records []record }
	if err == nil {
		err = json.Unmarshal(body, &message)
	}

	l.mu.Lock()
	defer l.mu.Unlock()

	l.calls++
	if l.calls%5 == 0 || err != nil || r.Header.Get("Authorization") != "Bearer secret" {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}

	for _, e := range message.Records {
		key, err := url.QueryUnescape(e.S3.Object.Key)
		if err != nil {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		l.heard[key] = append(l.heard[key], e)
	}
}

// The method `of` returns the events received for a key, without duplicates.
func (l *listener) of(key string) (all []record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, e := range l.heard[key] {
		if !slices.ContainsFunc(all, func(o record) bool { return o.S3.Object.Sequencer == e.S3.Object.Sequencer }) {
			all = append(all, e)
		}
	}
	return all
}

// await waits for at least n events of a key, and returns them.
func (l *listener) await(t *testing.T, ctx context.Context, key string, n int) []record {
	t.Helper()
	require.Eventually(t, fmt.Sprintf("%d events for %s", n, key), func() error {
		got := l.of(key)
		return require.That(len(got) >= n, "got %+v", got)
	}, require.During(ctx))
	return l.of(key)
}

func (l *listener) target() string { return "HANGAR_EVENT_TARGETS=orders=" + l.URL + "/hook secret" }

// notify sets the notification configuration of the test bucket.
func notify(ctx context.Context, c *s3.Client, q ...types.QueueConfiguration) error {
	_, err := c.PutBucketNotificationConfiguration(ctx, &s3.PutBucketNotificationConfigurationInput{
		Bucket: aws.String(harness.Bucket), NotificationConfiguration: &types.NotificationConfiguration{QueueConfigurations: q},
	})
	return err
}

func queue(arn string, events ...types.Event) types.QueueConfiguration {
	return types.QueueConfiguration{QueueArn: aws.String(arn), Events: events}
}

// TestEvents checks that notification rules with AWS-style and MinIO-style ARNs deliver the
// matching events, in the event format that belongs to the ARN style.
func TestEvents(t *testing.T) {
	t.Parallel()
	l := listen(t)
	s := harness.Start(t, l.target())
	ctx := harness.Context(t)
	c := harness.SDK(s.S3)
	q := queue("arn:hangar:sqs::orders:webhook", "s3:ObjectCreated:*", "s3:ObjectRemoved:*")
	q.Id = aws.String("texts")
	q.Filter = &types.NotificationConfigurationFilter{Key: &types.S3KeyFilter{FilterRules: []types.FilterRule{
		{Name: "prefix", Value: aws.String("in/")}, {Name: "suffix", Value: aws.String(".txt")},
	}}}
	if err := notify(ctx, c, queue("arn:hangar:sqs::nobody:webhook", "s3:ObjectCreated:*")); code(err) != "InvalidArgument" {
		t.Errorf("a target that nobody knows: %v", err)
	}

	if err := notify(ctx, c, q, queue("arn:minio:sqs::orders:webhook", "s3:ObjectCreated:Put", "s3:ObjectTagging:*")); err != nil {
		t.Fatal(err)
	}
	got, err := c.GetBucketNotificationConfiguration(ctx, &s3.GetBucketNotificationConfigurationInput{Bucket: aws.String(harness.Bucket)})
	if err != nil || len(got.QueueConfigurations) != 2 || aws.ToString(got.QueueConfigurations[0].Id) != "texts" || len(got.QueueConfigurations[0].Filter.Key.FilterRules) != 2 {
		t.Fatalf("got %+v, %v; want 2 queues, the first named texts with 2 filter rules", got, err)
	}

	for _, key := range []string{"in/a b.txt", "out/a.txt"} {
		if err := put(ctx, c, key, []byte("text")); err != nil {
			t.Fatal(err)
		}
	}

	if _, err := c.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("in/a b.txt")}); err != nil {
		t.Fatal(err)
	}
	all := l.await(t, ctx, "in/a b.txt", 2)
	if made, gone := all[0], all[1]; made.Name != "ObjectCreated:Put" || made.Source != "aws:s3" || made.S3.Object.Size != 4 || made.S3.Configuration != "texts" ||
		made.S3.Bucket.Name != harness.Bucket || made.User.Principal != harness.AccessKey || gone.Name != "ObjectRemoved:Delete" {
		t.Errorf("events %+v", all)
	}
	if made := l.await(t, ctx, "out/a.txt", 1)[0]; made.Name != "s3:ObjectCreated:Put" || made.Source != "minio:s3" {
		t.Errorf("event %+v, want one as MinIO sends it", made)
	}

	var status struct {
		Routes []struct {
			Target string `json:"target"`
			Known  bool   `json:"known"`
		} `json:"routes"`
	}

	s.AdminCall(http.MethodGet, "/v2/ListEventRoutes", nil, &status)
	if len(status.Routes) != 1 || status.Routes[0].Target != "webhook:orders" || !status.Routes[0].Known {
		t.Errorf("status %+v", status)
	}
	if err := notify(ctx, c); err != nil {
		t.Errorf("an empty configuration: %v", err)
	}
}

// TestEventsOfDeletions checks that every deleted object and version causes an event, whether a
// client or a lifecycle rule deletes it.
func TestEventsOfDeletions(t *testing.T) {
	t.Parallel()
	l := listen(t)
	s := harness.Start(t, l.target())
	ctx := harness.Context(t)
	c := harness.SDK(s.S3)
	kept := aws.String(harness.Bucket + "-kept")
	if _, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: kept}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.PutBucketVersioning(ctx, &s3.PutBucketVersioningInput{Bucket: kept, VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}}); err != nil {
		t.Fatal(err)
	}

	for prefix, bucket := range map[string]*string{"plain/": aws.String(harness.Bucket), "kept/": kept} {
		deleteInTwoWays(t, ctx, c, bucket, prefix)
	}
	s.Stop()
	for _, work := range []string{"work.json", "meta/work.json"} { // resets the workers' schedules
		if err := os.Remove(filepath.Join(s.Dir, work)); err != nil {
			t.Fatal(err)
		}
	}

	s.Env = append(s.Env[:len(s.Env):len(s.Env)], "HANGAR_TEST_CLOCK_OFFSET=49h")
	s.Restart()
	for key, want := range map[string][]string{
		"plain/a": {"ObjectRemoved:Delete"}, "plain/b": {"ObjectRemoved:Delete"}, "plain/old": {"LifecycleExpiration:Delete"},
		"kept/a": {"ObjectRemoved:DeleteMarkerCreated", "ObjectRemoved:Delete"}, "kept/b": {"ObjectRemoved:DeleteMarkerCreated"},
		"kept/old": {"LifecycleExpiration:Delete", "LifecycleExpiration:Delete", "LifecycleExpiration:DeleteMarkerCreated"},
	} {
		var names []string
		versions := map[string]bool{}
		for _, e := range l.await(t, ctx, key, len(want)) {
			names = append(names, e.Name)
			versions[e.S3.Object.Version] = true
		}
		if !slices.Equal(names, want) || strings.HasPrefix(key, "kept/") && (versions[""] || len(versions) != len(want)) {
			t.Errorf("of %s there are %v of versions %v, want %v", key, names, versions, want)
		}
	}
}

// deleteInTwoWays deletes the objects "a" and "b" with DeleteObjects, and in a versioned bucket
// also the first version of "a". The function also writes the object "old" three times, and adds a
// lifecycle rule that expires that object.
func deleteInTwoWays(t *testing.T, ctx context.Context, c *s3.Client, bucket *string, prefix string) {
	t.Helper()
	q := queue("arn:hangar:sqs::orders:webhook", "s3:ObjectRemoved:*", "s3:LifecycleExpiration:*")
	_, err := c.PutBucketNotificationConfiguration(ctx, &s3.PutBucketNotificationConfigurationInput{
		Bucket: bucket, NotificationConfiguration: &types.NotificationConfiguration{QueueConfigurations: []types.QueueConfiguration{q}},
	})
	if err != nil {
		t.Fatal(err)
	}

	rule := types.LifecycleRule{
		ID: aws.String("old"), Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: aws.String(prefix + "old")},
		Expiration: &types.LifecycleExpiration{Days: aws.Int32(1)}, NoncurrentVersionExpiration: &types.NoncurrentVersionExpiration{NoncurrentDays: aws.Int32(1)},
	}
	if _, err := c.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{rule}}}); err != nil {
		t.Fatal(err)
	}

	var first *string
	for _, name := range []string{"a", "b", "old", "old", "old"} {
		out, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: aws.String(prefix + name), Body: strings.NewReader(name)})
		if err != nil {
			t.Fatal(err)
		}
		if name == "a" {
			first = out.VersionId
		}
	}

	batches := [][]types.ObjectIdentifier{{{Key: aws.String(prefix + "a")}, {Key: aws.String(prefix + "b")}}}
	if first != nil {
		batches = append(batches, []types.ObjectIdentifier{{Key: aws.String(prefix + "a"), VersionId: first}})
	}

	for _, batch := range batches {
		out, err := c.DeleteObjects(ctx, &s3.DeleteObjectsInput{Bucket: bucket, Delete: &types.Delete{Objects: batch}})
		if err != nil || len(out.Errors) > 0 {
			t.Fatal(out, err)
		}
	}
}

// TestEventsOutliveProcesses kills a gateway, metadata nodes and the admin process while two
// targets refuse some messages. Both targets must receive an event for every acknowledged write, in
// order per object.
func TestEventsOutliveProcesses(t *testing.T) {
	t.Parallel()
	l, second := listen(t), listen(t)
	cluster := harness.StartClusterOf(t, harness.Root(t)+"/bin", []string{l.target() + ";second=" + second.URL + " secret"}, "--meta", "3", "--blocks", "3", "--gateways", "2", "--restart", "100ms")
	ctx := harness.Context(t)
	if err := notify(ctx, harness.SDK(cluster.S3[0]),
		queue("arn:hangar:sqs::orders:webhook", "s3:ObjectCreated:*"), queue("arn:hangar:sqs::second:webhook", "s3:ObjectCreated:*")); err != nil {
		t.Fatal(err)
	}

	const writers, writes = 4, 60
	acked := make([]map[string][]string, writers) // by writer and key: ETags
	var writing sync.WaitGroup
	progress := make(chan struct{}, writers*writes)
	for w := range writers {
		acked[w] = map[string][]string{}
		writing.Go(func() {
			c := harness.SDK(cluster.S3[w%2])
			for n := range writes {
				key := fmt.Sprintf("%d/%d", w, n%20)
				out, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String(key), Body: strings.NewReader(fmt.Sprint(n))})
				if err == nil {
					acked[w][key] = append(acked[w][key], strings.Trim(aws.ToString(out.ETag), `"`))
				}
				progress <- struct{}{}
			}
		})
	}

	for i, p := range victims(cluster) {
		for range writers * writes / 8 {
			<-progress
		}
		t.Logf("kill %d: %s", i, p)
		cluster.Signal(p, syscall.SIGKILL)
	}
	writing.Wait()
	told := 0

	for _, keys := range acked {
		for key, etags := range keys {
			l.awaitOrder(t, ctx, key, etags)
			second.awaitOrder(t, ctx, key, etags)
			told += len(etags)
		}
	}

	if told == 0 {
		t.Error("no write was acknowledged")
	}
}

// awaitOrder waits until events with the given ETags have arrived in the given order. Events of
// unacknowledged writes may come in between.
func (l *listener) awaitOrder(t *testing.T, ctx context.Context, key string, etags []string) {
	t.Helper()
	require.Eventually(t, fmt.Sprintf("events for %s in the order %v", key, etags), func() error {
		left := etags
		for _, e := range l.of(key) {
			if len(left) > 0 && e.S3.Object.ETag == left[0] {
				left = left[1:]
			}
		}
		return require.That(len(left) == 0, "%v are missing from %+v", left, l.of(key))
	}, require.During(ctx))
}

// victims returns the names of a gateway, two metadata nodes and the admin process, which sends the
// events.
func victims(c *harness.Cluster) (names []string) {
	most := map[string]int{"gateway": 1, "meta": 2, "admin": 1}
	for _, p := range c.Processes {
		most[p.Service]--
		if most[p.Service] >= 0 {
			names = append(names, p.Name)
		}
	}
	return names
}
