package e2e

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// side is one of the two buckets of a replication.
type side struct {
	t   *testing.T
	ctx context.Context
	*s3.Client
	bucket string
	// admin is the address of the Admin API, or empty if the store is not Hangar.
	admin string
}

// The kinds of bucket that newSide creates.
const (
	withoutVersions = iota
	withVersions
	withLocks
)

func newSide(t *testing.T, c *s3.Client, admin, bucket string, kind int) *side {
	t.Helper()
	s := &side{t, harness.Context(t), c, bucket, admin}
	_, err := c.CreateBucket(s.ctx, &s3.CreateBucketInput{Bucket: &bucket, ObjectLockEnabledForBucket: aws.Bool(kind == withLocks)})
	require.NoError(t, err)
	if kind == withVersions {
		s.keepVersions()
	}
	return s
}

func sideOn(t *testing.T, s *harness.Server, bucket string, kind int) *side {
	t.Helper()
	return newSide(t, harness.SDK(s.S3), s.Admin, bucket, kind)
}

func (s *side) keepVersions() {
	s.t.Helper()
	on := &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled}
	_, err := s.PutBucketVersioning(s.ctx, &s3.PutBucketVersioningInput{Bucket: &s.bucket, VersioningConfiguration: on})
	require.NoError(s.t, err)
}

func (s *side) endpoint() string { return *s.Options().BaseEndpoint }

func (s *side) put(key, body string, more ...func(*s3.PutObjectInput)) (version *string) {
	s.t.Helper()
	in := &s3.PutObjectInput{Bucket: &s.bucket, Key: &key, Body: strings.NewReader(body), ContentType: aws.String("text/plain")}
	for _, f := range more {
		f(in)
	}
	out, err := s.PutObject(s.ctx, in)
	require.NoError(s.t, err)
	return out.VersionId
}

// putParts makes a multipart upload of the given number of 5 MiB parts and a short last part, with
// gaps in the part numbers.
func (s *side) putParts(key string, parts int) {
	s.t.Helper()
	up, err := s.CreateMultipartUpload(s.ctx, &s3.CreateMultipartUploadInput{
		Bucket: &s.bucket, Key: &key, ContentType: aws.String("video/mp4"), Tagging: aws.String("cut=yes"), Metadata: map[string]string{"camera": "old"},
	})
	require.NoError(s.t, err)
	var done []types.CompletedPart

	for i := range parts + 1 {
		number, body := aws.Int32(int32(2*i+1)), content(uint64(i), 5<<20)
		if i == parts {
			body = body[:1000]
		}
		out, err := s.UploadPart(s.ctx, &s3.UploadPartInput{Bucket: &s.bucket, Key: &key, UploadId: up.UploadId, PartNumber: number, Body: bytes.NewReader(body)})
		require.NoError(s.t, err)
		done = append(done, types.CompletedPart{ETag: out.ETag, PartNumber: number})
	}

	_, err = s.CompleteMultipartUpload(s.ctx, &s3.CompleteMultipartUploadInput{
		Bucket: &s.bucket, Key: &key, UploadId: up.UploadId, MultipartUpload: &types.CompletedMultipartUpload{Parts: done},
	})
	require.NoError(s.t, err)
}

func (s *side) remove(key string, version *string) (marker *string) {
	s.t.Helper()
	out, err := s.DeleteObject(s.ctx, &s3.DeleteObjectInput{Bucket: &s.bucket, Key: &key, VersionId: version})
	require.NoError(s.t, err)
	return out.VersionId
}

// tag sets the tag "state", or removes all tags.
func (s *side) tag(key string, version *string, state string) {
	s.t.Helper()
	var err error
	if state == "" {
		_, err = s.DeleteObjectTagging(s.ctx, &s3.DeleteObjectTaggingInput{Bucket: &s.bucket, Key: &key, VersionId: version})
	} else {
		tags := &types.Tagging{TagSet: []types.Tag{{Key: aws.String("state"), Value: &state}}}
		_, err = s.PutObjectTagging(s.ctx, &s3.PutObjectTaggingInput{Bucket: &s.bucket, Key: &key, VersionId: version, Tagging: tags})
	}
	require.NoError(s.t, err)
}

func (s *side) hold(key string, version *string, status types.ObjectLockLegalHoldStatus) {
	s.t.Helper()
	_, err := s.PutObjectLegalHold(s.ctx, &s3.PutObjectLegalHoldInput{Bucket: &s.bucket, Key: &key, VersionId: version, LegalHold: &types.ObjectLockLegalHold{Status: status}})
	require.NoError(s.t, err)
}

func (s *side) retain(key string, version *string, d time.Duration) {
	s.t.Helper()
	r := &types.ObjectLockRetention{Mode: types.ObjectLockRetentionModeGovernance, RetainUntilDate: aws.Time(time.Now().Add(d).Truncate(time.Second))}
	_, err := s.PutObjectRetention(s.ctx, &s3.PutObjectRetentionInput{Bucket: &s.bucket, Key: &key, VersionId: version, Retention: r})
	require.NoError(s.t, err)
}

// inventory describes the content and metadata of every version in the bucket, in listing order,
// followed by the delete markers. If the flag `ids` is set, version ids and times are included.
func (s *side) inventory(ids bool) string {
	s.t.Helper()
	var versions, markers []string
	name := func(key, id *string, latest *bool, modified *time.Time) string {
		if !ids {
			return fmt.Sprintf("%q %v", *key, *latest)
		}
		return fmt.Sprintf("%q %v %s %d", *key, *latest, strings.ReplaceAll(*id, "-", ""), modified.Unix())
	}

	for pages := s3.NewListObjectVersionsPaginator(s, &s3.ListObjectVersionsInput{Bucket: &s.bucket}); pages.HasMorePages(); {
		page, err := pages.NextPage(s.ctx)
		require.NoError(s.t, err)
		for _, v := range page.Versions {
			versions = append(versions, name(v.Key, v.VersionId, v.IsLatest, v.LastModified)+" "+s.describe(v.Key, v.VersionId))
		}
		for _, m := range page.DeleteMarkers {
			markers = append(markers, name(m.Key, m.VersionId, m.IsLatest, m.LastModified)+" deleted")
		}
	}
	return strings.Join(slices.Concat(versions, markers), "\n")
}

func (s *side) describe(key, version *string) string {
	o, err := s.GetObject(s.ctx, &s3.GetObjectInput{Bucket: &s.bucket, Key: key, VersionId: version})
	if err != nil {
		return code(err)
	}
	defer o.Body.Close()

	body, err := io.ReadAll(o.Body)
	require.NoError(s.t, err)
	var tags []string
	if aws.ToInt32(o.TagCount) > 0 {
		out, err := s.GetObjectTagging(s.ctx, &s3.GetObjectTaggingInput{Bucket: &s.bucket, Key: key, VersionId: version})
		require.NoError(s.t, err)
		for _, tag := range out.TagSet {
			tags = append(tags, *tag.Key+"="+*tag.Value)
		}
		slices.Sort(tags)
	}

	delete(o.Metadata, "hangar-version")
	return fmt.Sprintf("%x %s %s %s %v %v %s %d %v", md5.Sum(body), *o.ETag, aws.ToString(o.ContentType), aws.ToString(o.CacheControl), o.Metadata, tags,
		o.ObjectLockMode, aws.ToTime(o.ObjectLockRetainUntilDate).Unix(), o.ObjectLockLegalHoldStatus == types.ObjectLockLegalHoldStatusOn)
}

// keys lists the current objects.
func (s *side) keys() string {
	s.t.Helper()
	out, err := s.ListObjectsV2(s.ctx, &s3.ListObjectsV2Input{Bucket: &s.bucket})
	require.NoError(s.t, err)
	var keys []string
	for _, o := range out.Contents {
		keys = append(keys, *o.Key)
	}
	return strings.Join(keys, " ")
}

// try runs hangar replicate COMMAND BUCKET ARGS with an access key of the other store.
func (s *side) try(key aws.Credentials, command string, args ...string) (string, error) {
	s.t.Helper()
	env := []string{
		"HANGAR_ADMIN_ENDPOINT=" + s.admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken,
		"AWS_ACCESS_KEY_ID=" + key.AccessKeyID, "AWS_SECRET_ACCESS_KEY=" + key.SecretAccessKey, "AWS_SESSION_TOKEN=",
	}
	out, err := harness.TryCommand(s.t, env, harness.Bin(s.t, "hangar"), append([]string{"replicate", command, s.bucket}, args...)...)
	if err != nil {
		out += err.Error()
	}
	return out, err
}

// says runs a hangar replicate command, which must succeed and print the given text.
func (s *side) says(text, command string, args ...string) {
	s.t.Helper()
	if out, err := s.try(aws.Credentials{}, command, args...); err != nil || !strings.Contains(out, text) {
		s.t.Fatalf("hangar replicate %s %v does not say %q:\n%s", command, args, text, out)
	}
}

func (s *side) key() aws.Credentials {
	key, err := s.Options().Credentials.Retrieve(s.ctx)
	require.NoError(s.t, err)
	return key
}

// replicate sets up replication to another bucket through a new proxy, and returns the proxy.
func (s *side) replicate(to *side, args ...string) *wire {
	s.t.Helper()
	w := newWire(s.t, to.endpoint())
	s.replicateOver(w, to, args...)
	return w
}

// replicatePaused sets up replication with a bandwidth limit of 0 for this hour and the next.
func (s *side) replicatePaused(to *side) *wire {
	s.t.Helper()
	hour := time.Now().UTC().Hour()
	return s.replicate(to, "--hours", fmt.Sprintf("%02d-%02d=0", hour, (hour+2)%24), "--time-zone", "UTC")
}

func (s *side) replicateOver(w *wire, to *side, args ...string) {
	s.t.Helper()
	if out, err := s.try(to.key(), "add", append([]string{w.URL + "/" + to.bucket}, args...)...); err != nil {
		s.t.Fatal(out)
	}
}

// targetStatus holds the fields of GetReplicationStatus that the tests check.
type targetStatus struct {
	Mutual                        bool
	State, Mode, Problem          string
	Waiting, BehindBytes, Refused int64
	BehindSeconds, CopiedVersions int64
	Target                        struct {
		ARN           string
		GlobalAliases []string
	}
}

// await waits until the status of the bucket's only replication target satisfies the given
// condition.
func (s *side) await(what string, wanted func(targetStatus) bool) targetStatus {
	s.t.Helper()
	return awaitTarget(s.t, s.admin, s.bucket, what, wanted)
}

func awaitTarget(t testing.TB, admin, bucket, what string, wanted func(targetStatus) bool) (status targetStatus) {
	t.Helper()
	var raw json.RawMessage
	require.Eventually(t, "the target of "+bucket+" is "+what, func() error {
		if err := harness.AdminCall(admin, http.MethodGet, "/v2/GetReplicationStatus", nil, &raw); err != nil {
			return err
		}
		var all struct{ Targets []targetStatus }
		require.NoError(t, json.Unmarshal(raw, &all))

		for _, status = range all.Targets {
			if slices.Contains(status.Target.GlobalAliases, bucket) && wanted(status) {
				return nil
			}
		}
		return fmt.Errorf("got %s", raw)
	}, require.Within(3*time.Minute))
	return status
}

func (s *side) awaitState(state string) targetStatus {
	s.t.Helper()
	return s.await(state, func(status targetStatus) bool { return status.State == state })
}

// agree waits until the replication target's state is "current", and then checks that both buckets
// have the same versions.
func (s *side) agree(to *side, ids bool, when string) {
	s.t.Helper()
	s.awaitState("current")
	ours := strings.Split(s.inventory(ids)+"\nthe end", "\n")
	theirs := strings.Split(to.inventory(ids)+"\nthe end", "\n")
	for i := range min(len(ours), len(theirs)) {
		if ours[i] != theirs[i] {
			s.t.Fatalf("%s the bucket has\n%s\nwhere its target has\n%s", when, ours[i], theirs[i])
		}
	}
}

// wire is a fault-injecting proxy in front of a store.
type wire struct {
	*httptest.Server
	// The hook `trouble` sees each request first, and reports whether it has handled the request.
	trouble atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
	// The flag `plain` makes the store look like Amazon S3, which does not accept replicas with their
	// original version ids.
	plain atomic.Bool
	// The counter `writes` counts the requests that changed the store.
	writes atomic.Int64
}

func newWire(t testing.TB, to string) *wire {
	store, err := url.Parse(to)
	require.NoError(t, err)
	w := &wire{}
	proxy := &httputil.ReverseProxy{
		Rewrite:  func(r *httputil.ProxyRequest) { r.SetURL(store); r.Out.Host = r.In.Host },
		ErrorLog: log.New(io.Discard, "", 0),
		ModifyResponse: func(r *http.Response) error {
			if w.plain.Load() {
				r.Header.Del("X-Amz-Id-2")
			}
			r.Header.Set("Server", "proxy")
			if r.StatusCode < 300 && r.Request.Method != http.MethodGet && r.Request.Method != http.MethodHead {
				w.writes.Add(1)
			}
			return nil
		},
	}

	w.Server = httptest.NewServer(http.HandlerFunc(func(to http.ResponseWriter, r *http.Request) {
		if trouble := w.trouble.Load(); trouble != nil && (*trouble)(to, r) {
			return
		}
		if w.plain.Load() && r.Header.Get("X-Minio-Source-Replication-Request") != "" {
			refuseWith(to, http.StatusBadRequest, "InvalidArgument")
			return
		}
		proxy.ServeHTTP(to, r)
	}))
	t.Cleanup(func() { w.CloseClientConnections(); w.Close() })
	return w
}

func refuseWith(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>So says the test.</Message></Error>", code)
}

func (w *wire) disturb(trouble func(http.ResponseWriter, *http.Request) bool) {
	w.trouble.Store(&trouble)
}

func (w *wire) cut() {
	w.disturb(func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) })
}

func (w *wire) join() { w.trouble.Store(nil) }
