package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// holder is a client that uses one secret of an access key, or temporary credentials derived from
// that secret.
type holder struct {
	madeKey
	Token string
}

func (h holder) uses(ctx context.Context, t *testing.T, s *harness.Server, bucket string) error {
	t.Helper()
	c := harness.SDK(s.S3, func(o *s3.Options) {
		o.Credentials = credentials.NewStaticCredentialsProvider(h.ID, h.Secret, h.Token)
	})
	_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: aws.String("object"), Body: strings.NewReader("hello")})
	if h.Token != "" {
		return err
	}

	items, failed := k2v.New(k2v.Options{Endpoint: s.K2V, Region: harness.Region, Bucket: bucket, AccessKeyID: h.ID, SecretAccessKey: h.Secret})
	require.NoError(t, failed)
	_, failed = items.ReadIndex(ctx, k2v.IndexQuery{})
	if err == nil {
		return failed // the secret may have expired between the two requests
	}
	if !errors.Is(failed, k2v.ErrDenied) {
		t.Errorf("S3 answers %v and K2V %v", err, failed)
	}
	return err
}

// session requests temporary credentials from STS.
func (h holder) session(t *testing.T, s *harness.Server) (made holder, ends time.Time) {
	t.Helper()
	var out struct {
		Credentials struct {
			AccessKeyID     string `json:"AccessKeyId"`
			SecretAccessKey string
			SessionToken    string
			Expiration      time.Time
		}
	}
	require.NoError(t, json.Unmarshal([]byte(harness.Command(t, h.env(t.TempDir(), s.S3), "aws", "sts", "get-session-token", "--output", "json", "--endpoint-url", s.S3)), &out))
	c := out.Credentials
	return holder{madeKey{c.AccessKeyID, c.SecretAccessKey}, c.SessionToken}, c.Expiration
}

// TestRotatedKey rotates a key's secret while clients use it, as described in docs/guide/keys.md.
func TestRotatedKey(t *testing.T) {
	t.Parallel()
	s, ctx := sharedServer(t), t.Context()
	bucket := newBucket(t, s)
	name := "renewed-" + bucket
	first := holder{madeKey: makeKey(t, s, name)}
	hangarOn(t, s, 0, "bucket", "allow", bucket, name, "--read", "--write")
	renew := func(args ...string) (h holder) {
		t.Helper()
		require.NoError(t, json.Unmarshal([]byte(hangarOn(t, s, 0, append([]string{"--json", "key", "renew", name}, args...)...)), &h.madeKey))
		return h
	}
	expect := func(when string, want string, all ...holder) {
		t.Helper()
		for i, h := range all {
			if err := h.uses(ctx, t, s, bucket); answer(err) != want {
				t.Errorf("%s, client %d: %v, want %q", when, i, err, want)
			}
		}
	}
	session, _ := first.session(t, s)
	expect("at first", "", first, session)
	link, err := s3.NewPresignClient(harness.SDKWithKey(s.S3, first.ID, first.Secret)).PresignGetObject(ctx, &s3.GetObjectInput{Bucket: &bucket, Key: aws.String("object")})
	require.NoError(t, err)

	second := renew("--keep", "1h")
	late, ends := first.session(t, s)
	expect("with two secrets", "", first, second, session, late)
	if ends.After(time.Now().Add(time.Hour)) {
		t.Errorf("a temporary key lasts until %s, longer than the secret that it was made with", ends)
	}
	resp, err := http.Get(link.URL)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	if resp.StatusCode != http.StatusOK {
		t.Errorf("a link signed with the old secret: %s", resp.Status)
	}
	if info := hangarOn(t, s, 0, "key", "info", name); !strings.Contains(info, "Old secret") {
		t.Error(info)
	}

	renew("--finish")
	expect("after the old secret was ended", "SignatureDoesNotMatch", first)
	expect("after the old secret was ended", "InvalidToken", session, late)
	expect("after the old secret was ended", "", second)

	third := renew("--keep", "3s")
	require.Until(t, "the secret expires", func() bool { return second.uses(ctx, t, s, bucket) != nil }, require.During(ctx))
	expect("after the end of the old secret", "SignatureDoesNotMatch", second)
	expect("after the end of the old secret", "", third)

	fourth := renew("--keep", "0")
	expect("after a renewal that keeps nothing", "SignatureDoesNotMatch", third)
	expect("after a renewal that keeps nothing", "", fourth)
}
