package e2e

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestRestoredStoreChangesNothingUntilPromoted restores a bucket with a replication target, an event
// target and a lifecycle rule, once with the whole store and once singly.
func TestRestoredStoreChangesNothingUntilPromoted(t *testing.T) {
	t.Parallel()
	for name, selection := range map[string][]string{"store": nil, "bucket": {"--bucket", "photos"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var notified atomic.Bool
			hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
				if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "drill") {
					notified.Store(true)
				}
			}))
			t.Cleanup(hook.Close)

			settings := "HANGAR_EVENT_TARGETS=orders=" + hook.URL
			original, target, location := harness.Start(t, settings), harness.Start(t), t.TempDir()
			from, to := sideOn(t, original, "photos", withoutVersions), sideOn(t, target, "photos", withoutVersions)
			from.put("tmp/old", "real")
			w := from.replicate(to)
			from.awaitState("current")
			require.Value(from.PutBucketNotificationConfiguration(from.ctx, &s3.PutBucketNotificationConfigurationInput{
				Bucket:                    &from.bucket,
				NotificationConfiguration: &types.NotificationConfiguration{QueueConfigurations: []types.QueueConfiguration{queue("arn:hangar:sqs::orders:webhook", "s3:ObjectCreated:*")}},
			}))(t)
			hangarOn(t, original, 0, "repair", "lifecycle", "--wait") // the next run is tomorrow
			expired := types.LifecycleRule{
				Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: new("tmp/")},
				Expiration: &types.LifecycleExpiration{Date: new(time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC))},
			}
			require.Value(from.PutBucketLifecycleConfiguration(from.ctx, &s3.PutBucketLifecycleConfigurationInput{
				Bucket: &from.bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{expired}},
			}))(t)
			hangarOn(t, original, 0, "backup", location, "--new")
			original.Stop()

			writes := w.writes.Load()
			spare := harness.Start(t, settings)
			out := hangarOn(t, spare, 0, append([]string{"restore", location}, selection...)...)
			if selection != nil {
				hangarOn(t, spare, 0, "bucket", "allow", "photos", harness.AccessKey, "--read", "--write", "--owner")
			}
			from = from.on(spare)
			from.put("drill", "written in standby")
			hangarOn(t, spare, 0, "repair", "lifecycle", "--wait")
			from.awaitState("standby")
			refusal, _ := from.try(from.key(), "compare")
			for _, text := range []string{out, refusal, hangarOn(t, spare, 0, "status"), hangarOn(t, spare, 0, "health")} {
				if !strings.Contains(text, "standby") {
					t.Errorf("want a mention of the standby, got:\n%s", text)
				}
			}
			if keys := from.keys(); keys != "drill tmp/old" || w.writes.Load() != writes || notified.Load() {
				t.Fatalf("in standby: the bucket has %q, the target got %d writes, an event was sent: %v", keys, w.writes.Load()-writes, notified.Load())
			}

			hangarOn(t, spare, 0, "promote")
			from.agree(to, false, "after the promotion")
			require.Until(t, "the queued event arrives", notified.Load)
			hangarOn(t, spare, 0, "repair", "lifecycle", "--wait")
			if keys := from.keys(); keys != "drill" {
				t.Errorf("after a lifecycle run: got %q, want drill", keys)
			}
			if out := hangarOn(t, spare, 0, append([]string{"restore", location}, selection...)...); strings.Contains(out, "standby") {
				t.Errorf("a second restore has ended the promotion:\n%s", out)
			}
		})
	}
}
