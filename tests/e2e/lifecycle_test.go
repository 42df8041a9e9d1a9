package e2e

import (
	"errors"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestLifecycleOfUploads: a rule set through S3 ends an upload when its day is
// over, and nothing else. The clock of the server is set ahead for that, and what it
// keeps of its background work is taken away, which makes the work begin anew.
func TestLifecycleOfUploads(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	ctx := harness.Context(t)
	c, bucket := harness.SDK(s.S3), aws.String(harness.Bucket)
	begin := func(key string) *string {
		t.Helper()
		up, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: aws.String(key)})
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.UploadPart(ctx, &s3.UploadPartInput{Bucket: bucket, Key: aws.String(key), UploadId: up.UploadId, PartNumber: aws.Int32(1), Body: strings.NewReader("part")}); err != nil {
			t.Fatal(err)
		}
		return up.UploadId
	}
	old, kept := begin("tmp/a"), begin("kept/a")
	if err := put(ctx, c, "tmp/object", []byte("whole")); err != nil {
		t.Fatal(err)
	}
	rule := types.LifecycleRule{
		ID: aws.String("daily"), Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: aws.String("tmp/")},
		AbortIncompleteMultipartUpload: &types.AbortIncompleteMultipartUpload{DaysAfterInitiation: aws.Int32(1)},
	}
	set := func(r types.LifecycleRule) error {
		_, err := c.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{r}}})
		return err
	}
	if err := set(rule); err != nil {
		t.Fatal(err)
	}
	moves := rule
	moves.Transitions = []types.Transition{{Days: aws.Int32(1), StorageClass: types.TransitionStorageClassGlacier}}
	if err := set(moves); code(err) != "NotImplemented" {
		t.Errorf("a transition: %v", err)
	}
	got, err := c.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: bucket})
	if err != nil || len(got.Rules) != 1 || aws.ToString(got.Rules[0].Filter.Prefix) != "tmp/" || aws.ToInt32(got.Rules[0].AbortIncompleteMultipartUpload.DaysAfterInitiation) != 1 {
		t.Fatalf("%+v, %v", got, err)
	}

	uploads := func() (n int64) {
		t.Helper()
		var info struct {
			Uploads int64 `json:"unfinishedMultipartUploads"`
			Rules   []any `json:"lifecycleRules"`
		}
		s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &info)
		if len(info.Rules) != 1 {
			t.Errorf("the Admin API shows the rules %v", info.Rules)
		}
		return info.Uploads
	}
	env := s.Env
	again := func(clock ...string) {
		t.Helper()
		s.Stop()
		if err := os.Remove(filepath.Join(s.Dir, "work.json")); err != nil {
			t.Fatal(err)
		}
		s.Env = append(env[:len(env):len(env)], clock...)
		s.Restart()
		awaitLifecycleRun(t, s)
	}
	again()
	if n := uploads(); n != 2 {
		t.Errorf("%d uploads on the same day", n)
	}
	again("HANGAR_TEST_CLOCK_OFFSET=49h")
	if n := uploads(); n != 1 {
		t.Errorf("%d uploads two days later", n)
	}
	again()
	_, err = c.ListParts(ctx, &s3.ListPartsInput{Bucket: bucket, Key: aws.String("tmp/a"), UploadId: old})
	if gone := new(types.NoSuchUpload); !errors.As(err, &gone) && code(err) != "NoSuchUpload" {
		t.Errorf("the upload of the rule: %v", err)
	}
	if parts, err := c.ListParts(ctx, &s3.ListPartsInput{Bucket: bucket, Key: aws.String("kept/a"), UploadId: kept}); err != nil || len(parts.Parts) != 1 {
		t.Errorf("the other upload: %+v, %v", parts, err)
	}
	if b, err := get(ctx, c, "tmp/object"); err != nil || string(b) != "whole" {
		t.Errorf("the object is %q, %v", b, err)
	}
	if _, err := c.DeleteBucketLifecycle(ctx, &s3.DeleteBucketLifecycleInput{Bucket: bucket}); err != nil {
		t.Fatal(err)
	}
	if _, err := c.GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: bucket}); code(err) != "NoSuchLifecycleConfiguration" {
		t.Errorf("after its end: %v", err)
	}
}

// awaitLifecycleRun waits until the admin node has completed a run.
func awaitLifecycleRun(t *testing.T, s *harness.Server) {
	t.Helper()
	require.Until(t, "a completed lifecycle run", func() bool {
		var answers struct {
			Success map[string]map[string]string `json:"success"`
		}
		s.AdminCall(http.MethodPost, "/v2/GetWorkerVariable?node=self", map[string]any{"variable": "lifecycle-last-completed"}, &answers)
		for _, v := range answers.Success {
			if v["lifecycle-last-completed"] != "never" {
				return true
			}
		}
		return false
	})
}

// TestExpiration: objects go on the day that a rule says, and no others.
func TestExpiration(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	ctx := harness.Context(t)
	c, bucket := harness.SDK(s.S3), aws.String(harness.Bucket)
	tag := []types.Tag{{Key: aws.String("k"), Value: aws.String("v")}}
	_, err := c.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{Bucket: bucket, LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{
		{ID: aws.String("logs"), Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: aws.String("logs/")}, Expiration: &types.LifecycleExpiration{Days: aws.Int32(1)}},
		{ID: aws.String("large"), Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{ObjectSizeGreaterThan: aws.Int64(50_000)}, Expiration: &types.LifecycleExpiration{Days: aws.Int32(1)}},
		{ID: aws.String("later"), Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{Prefix: aws.String("")}, Expiration: &types.LifecycleExpiration{Days: aws.Int32(30)}},
		{ID: aws.String("tagged"), Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{And: &types.LifecycleRuleAndOperator{Prefix: aws.String("kept"), Tags: tag}}, Expiration: &types.LifecycleExpiration{Days: aws.Int32(1)}},
	}}})
	if err != nil {
		t.Fatal(err)
	}
	for key, size := range map[string]int{"logs/a": 10, "logs/b": 40_000, "large": 100_000, "kept": 10, "kept too": 50_000} {
		if err := put(ctx, c, key, content(1, size)); err != nil {
			t.Fatal(err)
		}
	}
	s.Stop()
	for _, work := range []string{"work.json", "meta/work.json"} { // it begins anew
		if err := os.Remove(filepath.Join(s.Dir, work)); err != nil {
			t.Fatal(err)
		}
	}
	env := s.Env
	s.Env = append(env[:len(env):len(env)], "HANGAR_TEST_CLOCK_OFFSET=49h")
	s.Restart()
	require.Eventually(t, "2 objects are left", func() error {
		var info struct{ Objects int64 }
		s.AdminCall(http.MethodGet, "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &info)
		return require.That(info.Objects == 2, "got %d", info.Objects)
	}, require.During(ctx))
	s.Stop()
	s.Env = env // or no signature would do
	s.Restart()
	out, err := c.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: bucket})
	if err != nil || len(out.Contents) != 2 || *out.Contents[0].Key != "kept" || *out.Contents[1].Key != "kept too" {
		t.Errorf("left: %+v, %v", out, err)
	}
}
