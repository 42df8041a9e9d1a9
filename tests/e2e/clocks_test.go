package e2e

import (
	"context"
	"encoding/json"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
)

const decade = 3650 * 24 * time.Hour

// expireAfter gives the default bucket a rule that expires all objects.
func expireAfter(ctx context.Context, t *testing.T, c *s3.Client, days int32) {
	t.Helper()
	rule := types.LifecycleRule{Status: types.ExpirationStatusEnabled, Filter: &types.LifecycleRuleFilter{}, Expiration: &types.LifecycleExpiration{Days: &days}}
	_, err := c.PutBucketLifecycleConfiguration(ctx, &s3.PutBucketLifecycleConfigurationInput{
		Bucket: new(harness.Bucket), LifecycleConfiguration: &types.BucketLifecycleConfiguration{Rules: []types.LifecycleRule{rule}},
	})
	require.NoError(t, err)
}

// skewedSigner signs as a client whose clock is wrong by offset.
type skewedSigner struct {
	s3.HTTPSignerV4
	offset time.Duration
}

func (s skewedSigner) SignHTTP(ctx context.Context, key aws.Credentials, r *http.Request, payload, service, region string, _ time.Time, opts ...func(*v4.SignerOptions)) error {
	return s.HTTPSignerV4.SignHTTP(ctx, key, r, payload, service, region, time.Now().Add(s.offset), opts...)
}

func TestClockJumpOnOneServerDeletesNothing(t *testing.T) {
	t.Parallel()
	clock := filepath.Join(t.TempDir(), "clock")
	s, ctx := harness.Start(t, "HANGAR_TEST_CLOCK_FILE="+clock), harness.Context(t)
	setClock := func(offset time.Duration) *s3.Client { // returns a client on the same machine
		rewrite(t, clock, offset.String())
		return harness.SDK(s.S3, func(o *s3.Options) {
			o.HTTPSignerV4 = skewedSigner{v4.NewSigner(), offset}
			o.Retryer = aws.NopRetryer{}
		})
	}
	c, vault, key := setClock(0), new("vault"), new("key")
	_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: vault, ObjectLockEnabledForBucket: new(true)})
	require.NoError(t, err)
	hangarOn(t, s, 0, "bucket", "set", *vault, "--lock", "compliance:30d")
	locked, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: vault, Key: key, Body: strings.NewReader("x")})
	require.NoError(t, err)

	c = setClock(-decade)
	require.NoError(t, put(ctx, c, *key, []byte("x")))
	if _, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: vault, Key: key, Body: strings.NewReader("x")}); code(err) != "ServiceUnavailable" || !strings.Contains(err.Error(), "clock") {
		t.Errorf("upload under Object Lock with the clock behind: %v", err)
	}
	expireAfter(ctx, t, setClock(0), 30)
	hangarOn(t, s, 0, "repair", "lifecycle", "--wait")

	s.Kill()
	c = setClock(decade)
	s.Restart()
	hangarOn(t, s, 1, "worker", "set", "confirm-date", time.Now().Format(time.DateOnly))
	hangarOn(t, s, 0, "repair", "lifecycle", "--wait")
	require.Until(t, "health reports the jump", func() bool { return strings.Contains(hangarOn(t, s, 0, "health"), "jumped forwards by 3650 days") }, require.During(ctx))
	if _, err := get(ctx, c, *key); err != nil {
		t.Errorf("the object has expired early: %v", err)
	}
	if _, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: vault, Key: key, Body: strings.NewReader("x")}); code(err) != "ServiceUnavailable" {
		t.Errorf("upload under a default compliance lock with the clock ahead: got %v, want ServiceUnavailable", err)
	}
	require.Until(t, "health reports the refusals", func() bool { return strings.Contains(hangarOn(t, s, 0, "health", "--json"), "clock-refusal") }, require.During(ctx))
	var export struct{ ConfirmedTime *time.Time }
	require.NoError(t, harness.AdminCall(s.Admin, http.MethodPost, "/v2/ExportControlRecords?after=-", nil, &export))
	if got := export.ConfirmedTime; got == nil || !got.IsZero() {
		t.Errorf("the time by which backups are pruned: got %v, want the zero time", got)
	}
	deletion := &s3.DeleteObjectInput{Bucket: vault, Key: key, VersionId: locked.VersionId}
	if _, err := c.DeleteObject(ctx, deletion); code(err) != "AccessDenied" {
		t.Errorf("deleting the locked version: %v", err)
	}
	weaker := &types.ObjectLockRetention{Mode: types.ObjectLockRetentionModeGovernance, RetainUntilDate: new(time.Now().Add(decade + time.Hour))}
	if _, err := c.PutObjectRetention(ctx, &s3.PutObjectRetentionInput{Bucket: vault, Key: key, Retention: weaker}); code(err) != "AccessDenied" {
		t.Errorf("weakening the retention: %v", err)
	}

	hangarOn(t, s, 0, "worker", "set", "confirm-date", time.Now().Add(decade).Format(time.DateOnly))
	hangarOn(t, s, 0, "repair", "lifecycle", "--wait")
	if _, err := get(ctx, c, *key); code(err) != "NoSuchKey" {
		t.Errorf("the object after the date was confirmed: %v", err)
	}
	_, err = c.DeleteObject(ctx, deletion)
	require.NoError(t, err)
}

// TestExpiryNeedsAMajorityOfClocks moves the clocks of two machines, one after the other, by less
// than either would notice alone.
func TestExpiryNeedsAMajorityOfClocks(t *testing.T) {
	t.Parallel()
	net, ctx := netns.New(t), harness.Context(t)
	a, b := newHome(t, net, "a"), newHome(t, net, "b")
	clockA := filepath.Join(t.TempDir(), "clock")
	clockB := filepath.Join(t.TempDir(), "clock")
	a.found("HANGAR_TEST_CLOCK_FILE=" + clockA)
	b.start([]string{"HANGAR_TEST_CLOCK_FILE=" + clockB}, b.join(a)...)
	a.Hangar("layout", "apply", "--yes", "--wait")
	expireAfter(ctx, t, a.s3(), 1)
	const objects = 32 // enough for each machine to be responsible for some
	for i := range objects {
		require.NoError(t, put(ctx, a.s3(), strconv.Itoa(i), nil))
	}

	left := func() int {
		a.Hangar("repair", "lifecycle", "--wait")
		var info struct{ Objects int }
		require.NoError(t, json.Unmarshal([]byte(a.Hangar("bucket", "info", harness.Bucket, "--json")), &info))
		return info.Objects
	}

	rewrite(t, clockB, "60h")
	if n := left(); n != objects {
		t.Fatalf("one clock of two is ahead, and %d of %d objects are left", n, objects)
	}
	rewrite(t, clockA, "60h")
	require.Until(t, "the objects expire", func() bool { return left() == 0 }, require.During(ctx))
}

func TestControlRestoreDoesNotLockOutAllData(t *testing.T) {
	t.Parallel()
	net := netns.New(t)
	a, b := newHome(t, net, "a"), newHome(t, net, "b")
	a.found()
	b.start(nil, b.join(a)...)
	b.Stop()
	if out, err := b.TryHangar("control", "restore", "--force", "--yes"); err == nil || !strings.Contains(out, "stores no objects") {
		t.Errorf("restore on a machine outside the layout: %v\n%s", err, out)
	}
}
