package e2e

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/child"
	"hangar.example/hangar.git/tests/harness"
)

// aGatewayThatSlept pauses a gateway while an access key, a bucket and an object are created.
// Whether a request arrives during the pause or after it, the gateway must not report the new key,
// bucket or object as missing. Clients would conclude from such a report that their data is gone.
func aGatewayThatSlept(ctx context.Context, t *testing.T, c *harness.Cluster) {
	const awake, sleeper, sleepers = 0, 1, "gateway-2"
	k := newKey(ctx, t, c, map[string]any{"name": "makes buckets", "allow": map[string]bool{"createBucket": true}})
	c.Signal(sleepers, child.Pause)
	wake := func() { c.Signal(sleepers, child.Resume) }
	t.Cleanup(wake)

	late := newKey(ctx, t, c, map[string]any{"name": "made meanwhile"})
	bucket := "made-meanwhile"
	if _, err := k.clients[awake].CreateBucket(ctx, &s3.CreateBucketInput{Bucket: aws.String(bucket)}); err != nil {
		t.Fatal(err)
	}
	if _, err := k.clients[awake].PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(bucket), Key: aws.String("k")}); err != nil {
		t.Fatal(err)
	}
	if err := itemsOf(t, c.K2V[awake], bucket, k).InsertItem(ctx, "p", "s", k2v.Unseen, []byte("x")); err != nil {
		t.Fatal(err)
	}

	refusedDeletion(ctx, t, c.S3[awake], bucket, k) // must also work while a gateway hangs
	type waiting struct {
		target string
		answer *bufio.Reader
		method string
	}

	var asked []waiting
	for _, q := range []struct {
		method, target string
		by             *gatewayKey
	}{
		{"GET", "/k", k}, {"HEAD", "/k", k}, {"GET", "?list-type=2", k}, {"HEAD", "", k}, {"PUT", "/new", k}, {"GET", "?location", k},
		{"GET", "", late},
	} {
		conn := dial(t, c.S3[sleeper])
		w := &wireRequest{method: q.method, target: "/" + bucket + q.target, keyID: q.by.ID, secret: q.by.Secret}
		if q.by == late {
			w.target = "/" // ListBuckets, as this key has no bucket
		}
		head, _ := w.head(conn.RemoteAddr().String())
		if _, err := conn.Write([]byte(head)); err != nil {
			t.Fatal(err)
		}
		asked = append(asked, waiting{q.method + " " + w.target, bufio.NewReader(conn), q.method})
	}

	wake()
	for _, w := range asked {
		if a := readAnswer(t, w.answer, w.method); a.StatusCode != http.StatusOK && a.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("%s: %v", w.target, a)
		}
	}

	// The SDK retries a 503.
	if err := reading(ctx, bucket, "k")(k.clients[sleeper]); err != nil {
		t.Error(err)
	}
	out, err := k.clients[sleeper].ListBuckets(ctx, &s3.ListBucketsInput{})
	if err != nil || len(out.Buckets) != 1 {
		t.Errorf("got %+v, %v; want one bucket", out, err)
	}
	if item, err := itemsOf(t, c.K2V[sleeper], bucket, k).ReadItem(ctx, "p", "s"); err != nil || len(item.Values) != 1 {
		t.Errorf("got %+v, %v; want one value", item, err)
	}
}

// refusedDeletion repeatedly tries to delete a non-empty bucket. A concurrent writer, with retries
// disabled, must see no error.
func refusedDeletion(ctx context.Context, t *testing.T, endpoint, bucket string, k *gatewayKey) {
	t.Helper()
	c := harness.SDK(endpoint, func(o *s3.Options) {
		o.Credentials = credentials.NewStaticCredentialsProvider(k.ID, k.Secret, "")
		o.RetryMaxAttempts = 1
	})
	over, wrote := make(chan struct{}), make(chan error)
	var writes atomic.Int64

	go func() {
		for {
			_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(bucket), Key: aws.String("k")})
			writes.Add(1)
			select {
			case <-over:
				wrote <- err
				return
			default:
			}
			if err != nil {
				wrote <- err
				return
			}
		}
	}()

	for tries := 0; tries < 10 || writes.Load() == 0; tries++ {
		if _, err := c.DeleteBucket(ctx, &s3.DeleteBucketInput{Bucket: aws.String(bucket)}); code(err) != "BucketNotEmpty" {
			t.Errorf("a bucket that is not empty: %v", err)
		}
	}

	close(over)
	if err := <-wrote; err != nil {
		t.Errorf("a write while somebody tried to delete the bucket: %v", err)
	}
}

func itemsOf(t *testing.T, endpoint, bucket string, k *gatewayKey) *k2v.Client {
	t.Helper()
	c, err := k2v.New(k2v.Options{Endpoint: endpoint, Region: harness.Region, Bucket: bucket, AccessKeyID: k.ID, SecretAccessKey: k.Secret})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// twoAtOnce calls the given function concurrently for gateways 0 and 1.
func twoAtOnce(do func(gateway int) error) (errs [2]error) {
	begin, done := make(chan struct{}), make(chan struct{})
	for i := range errs {
		go func() {
			<-begin
			errs[i] = do(i)
			done <- struct{}{}
		}()
	}
	close(begin)
	<-done
	<-done
	return errs
}

// theSameAtOnce sends the same request to two gateways concurrently, as happens when a client
// retries a slow request.
func theSameAtOnce(ctx context.Context, t *testing.T, c *harness.Cluster) {
	k := newKey(ctx, t, c, map[string]any{"name": "hasty", "allow": map[string]bool{"createBucket": true}})
	for round := range 10 {
		bucket := aws.String("at-once-" + string(rune('a'+round)))
		errs := twoAtOnce(func(i int) error {
			_, err := k.clients[i].CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket})
			return err
		})
		if first, second := code(errs[0]), code(errs[1]); first+second != "BucketAlreadyOwnedByYou" || errs[0] != nil && errs[1] != nil {
			t.Errorf("two who make a bucket: %v", errs)
		}

		up, err := k.clients[0].CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: aws.String("k")})
		if err != nil {
			t.Fatal(err)
		}

		part, err := k.clients[1].UploadPart(ctx, &s3.UploadPartInput{Bucket: bucket, Key: aws.String("k"), UploadId: up.UploadId, PartNumber: aws.Int32(1)})
		if err != nil {
			t.Fatal(err)
		}

		whole := &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: aws.Int32(1), ETag: part.ETag}}}
		var answers [2]*s3.CompleteMultipartUploadOutput
		errs = twoAtOnce(func(i int) (err error) {
			answers[i], err = k.clients[i].CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{
				Bucket: bucket, Key: aws.String("k"), UploadId: up.UploadId, MultipartUpload: whole})
			return err
		})

		if err := errors.Join(errs[:]...); err != nil || aws.ToString(answers[0].ETag) != aws.ToString(answers[1].ETag) {
			t.Errorf("two who complete an upload: %v", err)
		}
	}
}
