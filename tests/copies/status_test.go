package copies

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/tests/harness"
)

func scenario(t *testing.T, f func(*lab)) {
	t.Helper()
	t.Parallel()
	if err := inLab(t, f); err != nil {
		t.Error(err)
	}
}

func (s *server) putText(bucket, key, text string) (version *string) {
	return value(s.PutObject(s.ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(text)})).VersionId
}

func (s *server) wantText(key, want string) {
	out := value(s.GetObject(s.ctx, &s3.GetObjectInput{Bucket: aws.String(bucketName), Key: &key}))
	defer out.Body.Close()
	if got := string(value(io.ReadAll(out.Body))); got != want {
		failf("%s has %q in %s, want %q", s.name, got, key, want)
	}
}

func wantIn(text string, words ...string) {
	for _, word := range words {
		if !strings.Contains(text, word) {
			failf("%q is missing in:\n%s", word, text)
		}
	}
}

// The stores a, b and c replicate buckets of the same name: a → b ⇄ c. Store b must forward the
// versions of store a, although store c replicates back to store b. Store a must not mistake the
// replication rule of store b for a rule that targets store a.
func TestBucketsOfOneNameAreToldApart(t *testing.T) {
	scenario(t, func(l *lab) {
		a, b, c := l.startServer("a"), l.startServer("b"), l.startServer("c")
		for _, s := range l.servers {
			s.createBucket(bucketName, versioned)
		}
		c.replicate(bucketName, b)
		b.replicate(bucketName, c)
		a.replicate(bucketName, b)
		if !b.awaitState(bucketName, c, "current").Mutual || a.awaitState(bucketName, b, "current").Mutual {
			failf("only b and c replicate to each other")
		}
		old := a.putText(bucketName, "k", "from a")
		a.awaitState(bucketName, b, "current")
		b.awaitState(bucketName, c, "current")
		c.wantText("k", "from a")
		if out, err := a.try("replicate", "add", bucketName, a.s3URL+"/"+bucketName); err == nil || !strings.Contains(out, "this bucket itself") {
			failf("a bucket as its own target: %v\n%s", err, out)
		}

		// The bucket of store b is re-created while store a has nothing to send.
		c.hangar("replicate", "remove", bucketName, "--yes")
		value(b.DeleteObject(l.ctx, &s3.DeleteObjectInput{Bucket: aws.String(bucketName), Key: aws.String("k"), VersionId: old}))
		value(b.DeleteBucket(l.ctx, &s3.DeleteBucketInput{Bucket: aws.String(bucketName)}))
		b.createBucket(bucketName, versioned)
		a.awaitState(bucketName, b, "current")
		b.wantText("k", "from a")
	})
}

// In the replication chain a → b → c, a null version gets an id at store b when the next null
// version arrives. In this test, the id is assigned before store c has received the first null
// version.
func TestARenamedNullVersionIsPassedOn(t *testing.T) {
	scenario(t, func(l *lab) {
		w := &world{lab: l, kinds: setups[3]}
		w.versioning(0)
		w.chain(0)
		w.check()
		a, b, c := w.stores[0], w.stores[1], w.stores[2]
		c.signal(syscall.SIGTERM)
		for range 2 {
			w.put(0)
			a.awaitState(bucketName, b.server, "current")
		}

		c.start()
		w.checked = false
		w.check()
		if len(c.versions) != 2 {
			failf("c has %v", c.versions)
		}
	})
}

func TestTwoBucketsDoNotOverwriteEachOther(t *testing.T) {
	scenario(t, func(l *lab) {
		s := l.startServer("a")
		for _, bucket := range []string{"first", "second", bucketName} {
			s.createBucket(bucket, unversioned)
		}
		s.putText("first", "k", "of the first")
		s.putText("second", "k", "of the second")
		s.replicate("first", s)
		s.awaitState("first", s, "current")
		wantIn(s.replicate("second", s, "--deletes"), "Warning", "first")
		wantIn(s.awaitState("second", s, "incomplete").Refusals[0].Reason, "another bucket")
		value(s.DeleteObject(l.ctx, &s3.DeleteObjectInput{Bucket: aws.String("second"), Key: aws.String("k")}))
		s.hangar("replicate", "compare", "second")
		s.awaitState("second", s, "current")
		s.wantText("k", "of the first")

		s.putText("second", "k", "taken over")
		s.hangar("replicate", "compare", "second", "--force")
		s.wantText("k", "taken over")
		if out, err := s.try("replicate", "compare", "first"); err == nil {
			failf("the first bucket has lost its copy:\n%s", out)
		}
	})
}

func TestAnUnknownEventTargetIsReported(t *testing.T) {
	scenario(t, func(l *lab) {
		ops := value(harness.FindAddr())
		s := l.newServer("a", "HANGAR_OPS_ADDR="+ops)
		s.start("HANGAR_EVENT_TARGETS=orders=http://" + value(harness.FindAddr()) + "/")
		s.createBucket(bucketName, unversioned)
		value(s.PutBucketNotificationConfiguration(l.ctx, &s3.PutBucketNotificationConfigurationInput{
			Bucket: aws.String(bucketName), NotificationConfiguration: &types.NotificationConfiguration{QueueConfigurations: []types.QueueConfiguration{
				{QueueArn: aws.String("arn:hangar:sqs::orders:webhook"), Events: []types.Event{"s3:ObjectCreated:*"}},
			}},
		}))
		s.restart()
		s.putText(bucketName, "k", "x")
		await("a warning", func() error {
			return attempt(func() { wantIn(s.hangar("health"), "Warning", "webhook:orders", "HANGAR_EVENT_TARGETS") })
		})
		wantIn(s.hangar("status"), "Warning", "webhook:orders")
		page := func(url, token string) string {
			_, body, err := s.get(url, token)
			must(err)
			return body
		}
		wantIn(page(s.adminURL+"/metrics", ""), `hangar_events_unknown_target_buckets{target="webhook:orders"} 1`, `hangar_events_unknown_target_waiting{target="webhook:orders"} 1`)

		// Without a valid token, /health shows only the general topic of a warning.
		wantIn(page(s.adminURL+"/health", harness.AdminToken), "webhook:orders")
		for _, public := range []string{page(s.adminURL+"/health", ""), page(s.adminURL+"/health", "wrong"), page("http://"+ops+"/health", "")} {
			wantIn(public, "warnings about events")
			if strings.Contains(public, "orders") {
				failf("/health names the target:\n%s", public)
			}
		}
	})
}

func TestAServerWithoutItsRootKeyIsNotHealthy(t *testing.T) {
	scenario(t, func(l *lab) {
		s := l.newServer("a")
		file := s.path("root.key")
		for _, content := range []string{"", "# the key is in the safe\n"} {
			must(os.WriteFile(file, []byte(content), 0o600))
			s.launch("HANGAR_SEAL_KEY_FILE=" + file)
			if code := value(s.process.Wait(3 * time.Minute)); code == 0 {
				failf("exit code 0 with the key file %q", content)
			}
			wantIn(s.process.Output(), "HANGAR_SEAL_KEY_FILE", "contains no key")
		}

		s.hangar("seal", "key", "new", file)
		s.start("HANGAR_SEAL_KEY_FILE=" + file)
		s.awaitEncrypted()
		s.signal(syscall.SIGTERM)
		s.launch()
		await("the reason", func() error {
			return attempt(func() {
				wantIn(s.awaitHealth(http.StatusServiceUnavailable), "every client is refused", "HANGAR_SEAL_KEY")
			})
		})
		await("the cluster's health", func() error {
			out, err := s.try("health")
			return attempt(func() { wantIn(fmt.Sprint(out, err), "degraded", "no gateway has a root key", "exit status 1") })
		})
	})
}
