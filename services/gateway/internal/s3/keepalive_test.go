package s3_test

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	sdk "github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// slow is an object store whose Copy calls block until the test releases them.
type slow struct {
	objects.Store
	finish chan error
	left   chan struct{} // signals a canceled copy
}

func (s *slow) For(objects.Caller) objects.Store { return s }

func (s *slow) Copy(ctx context.Context, in objects.CopyInput) (objects.Info, error) {
	select {
	case err := <-s.finish:
		return objects.Info{Location: in.Target, ETag: "abc"}, err
	case <-ctx.Done():
		s.left <- struct{}{}
		return objects.Info{}, ctx.Err()
	}
}

func (s *slow) CompleteUpload(_ context.Context, in objects.CompleteInput) (objects.Info, error) {
	in.VersionID = "new-version"
	return objects.Info{Location: in.Location, ETag: "abc-1"}, nil
}

func TestVersionedCompletionIsNeverAnsweredEarly(t *testing.T) {
	defer s3.SetKeepAlive(0)()
	client := start(t, setup{store: &slow{}}).client(owner)
	require.Value(client.PutBucketVersioning(ctx, &sdk.PutBucketVersioningInput{
		Bucket: aws.String(bucket), VersioningConfiguration: &types.VersioningConfiguration{Status: types.BucketVersioningStatusEnabled},
	}))(t)

	out := require.Value(client.CompleteMultipartUpload(ctx, &sdk.CompleteMultipartUploadInput{
		Bucket: aws.String(bucket), Key: aws.String("to"), UploadId: aws.String(object.NewVersionID().String()),
		MultipartUpload: &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{PartNumber: aws.Int32(1), ETag: aws.String("abc")}}},
	}))(t)
	if got := aws.ToString(out.VersionId); got != "new-version" {
		t.Errorf("version id: got %q, want new-version", got)
	}
}

func TestLongCopiesKeepTheConnectionAlive(t *testing.T) {
	defer s3.SetKeepAlive(time.Millisecond)()
	store := &slow{finish: make(chan error), left: make(chan struct{}, 1)}
	e := start(t, setup{store: store})
	ask := func() *bufio.Reader {
		_, in := e.wire(e.rawHead(e.signed(owner, "PUT", "/photos/to", nil, "x-amz-copy-source", "photos/from")) + "\r\n")
		resp := require.Value(http.ReadResponse(in, nil))(t)
		body := bufio.NewReader(resp.Body)
		if head, err := body.ReadString('\n'); resp.StatusCode != http.StatusOK || !strings.HasPrefix(head, "<?xml") || err != nil {
			t.Fatalf("got %d %q, %v; want status 200 and an XML declaration", resp.StatusCode, head, err)
		}
		if blanks, err := body.Peek(3); string(blanks) != "   " || err != nil {
			t.Fatalf("got %q, %v; want three spaces", blanks, err)
		}
		return body
	}

	for _, c := range []struct {
		err  error
		want string
	}{
		{nil, "<ETag>&quot;abc&quot;</ETag>"},
		{fault.New(fault.Corrupt, "no good copy"), "<Error><Code>InternalError</Code>"},
	} {
		body := ask()
		store.finish <- c.err
		rest, err := io.ReadAll(body)
		if doc := strings.TrimLeft(string(rest), " "); err != nil || !strings.HasPrefix(doc, "<") || !strings.Contains(doc, c.want) {
			t.Errorf("got %q, %v; want %v", rest, err, c.want)
		}
	}

	conn, in := e.wire(e.rawHead(e.signed(owner, "PUT", "/photos/to", nil, "x-amz-copy-source", "photos/from")) + "\r\n")
	if _, err := in.Peek(1); err != nil {
		t.Fatal(err)
	}
	conn.Close()
	<-store.left
}

// The SDKs detect an error document that follows status 200.
func TestClientsSeeLateErrors(t *testing.T) {
	defer s3.SetKeepAlive(time.Millisecond)()
	store := &slow{finish: make(chan error), left: make(chan struct{}, 1)}
	c := start(t, setup{store: store}).client(owner, func(o *sdk.Options) {
		o.RetryMaxAttempts = 1
		o.HTTPClient = afterHead(func() { store.finish <- fault.New(fault.Precondition, "") })
	})
	_, err := c.CopyObject(ctx, &sdk.CopyObjectInput{Bucket: aws.String(bucket), Key: aws.String("to"), CopySource: aws.String("photos/from")})
	wantCode(t, err, "PreconditionFailed")
}

// afterHead is an HTTP client that calls a function once the response header has arrived.
type afterHead func()

func (f afterHead) Do(r *http.Request) (*http.Response, error) {
	resp, err := http.DefaultClient.Do(r)
	go f()
	return resp, err
}

// HTTP/1.0 clients cannot receive a chunked response, so they wait for the result.
func TestOldClientsWaitForLongCopies(t *testing.T) {
	defer s3.SetKeepAlive(time.Nanosecond)()
	store := &slow{finish: make(chan error, 1)}
	e := start(t, setup{store: store})
	store.finish <- fault.New(fault.Precondition, "")
	head := e.rawHead(e.signed(owner, "PUT", "/photos/to", nil, "x-amz-copy-source", "photos/from"))
	_, in := e.wire(strings.Replace(head, "HTTP/1.1", "HTTP/1.0", 1) + "\r\n")
	if resp := require.Value(http.ReadResponse(in, nil))(t); resp.StatusCode != http.StatusPreconditionFailed {
		t.Errorf("status %d", resp.StatusCode)
	}
}
