package e2e

import (
	"archive/tar"
	"bufio"
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// patientDial is dial with a deadline that is long enough for a loaded machine.
func patientDial(t *testing.T, endpoint string) *net.TCPConn {
	t.Helper()
	c := dial(t, endpoint)
	require.NoError(t, c.SetDeadline(time.Now().Add(3*time.Minute)))
	return c
}

// sendAtOnce sends a request on the given number of connections at once, and returns the responses.
func sendAtOnce(t *testing.T, s *harness.Server, count int, w *wireRequest) []*wireAnswer {
	t.Helper()
	answers := make([]*wireAnswer, count)
	var writers sync.WaitGroup
	conns := make([]*net.TCPConn, count)
	for i := range conns {
		c := patientDial(t, s.S3)
		head, _ := w.head(c.RemoteAddr().String())
		writers.Go(func() { _, _ = (&net.Buffers{[]byte(head), w.body}).WriteTo(c) }) // the server may respond before it has read the body
		conns[i] = c
	}

	for i, c := range conns {
		answers[i] = readAnswer(t, bufio.NewReader(c), w.method)
		c.Close()
	}
	writers.Wait()
	return answers
}

// gzippedHeaders compresses the tar headers of an empty file, after cutting the given number of
// bytes from their end.
func gzippedHeaders(t *testing.T, h tar.Header, cut int) []byte {
	t.Helper()
	var plain, packed bytes.Buffer
	require.NoError(t, tar.NewWriter(&plain).WriteHeader(&h))
	z := gzip.NewWriter(&packed)
	_, err := z.Write(plain.Bytes()[:plain.Len()-cut])
	require.NoError(t, err)
	require.NoError(t, z.Close())
	return packed.Bytes()
}

// TestRefusalsFitInLittleMemory sends several concurrent requests for each kind of oversized input,
// and checks the server's peak memory.
func TestRefusalsFitInLittleMemory(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, cappedHeap)
	document := func(head, unit, tail string) *wireRequest {
		body := head + strings.Repeat(unit, (4<<20-100)/len(unit)) + tail
		return &wireRequest{method: "POST", target: "/" + harness.Bucket + "?delete", body: []byte(body), payload: unsigned}
	}
	archive := func(member []byte, count int) *wireRequest {
		return &wireRequest{method: "PUT", target: objectPath("a.tar"), body: bytes.Repeat(member, count),
			headers: [][2]string{{"x-amz-meta-snowball-auto-extract", "true"}, {"x-amz-meta-minio-snowball-ignore-errors", "true"}}}
	}

	for name, c := range map[string]struct {
		request *wireRequest
		status  int
	}{
		"XML text in pieces":     {document("<Delete>", "aaaaaaaaaaaaaaaaaaaaaaaaaaa<?a?>", "</Delete>"), http.StatusBadRequest},
		"XML elements":           {document("<Delete>", "<a/>", "</Delete>"), http.StatusBadRequest},
		"XML attributes":         {document("<Delete", ` a=""`, "/>"), http.StatusBadRequest},
		"XML encodings":          {document("", `<?xml version="1.0" encoding="latin1"?>`, "\xe9"), http.StatusBadRequest},
		"names of 1 MB":          {archive(gzippedHeaders(t, tar.Header{Name: strings.Repeat("a", 1_000_000)}, 0), 500), http.StatusBadRequest},
		"skipped names of 60 kB": {archive(gzippedHeaders(t, tar.Header{Name: strings.Repeat("a", 60_000)}, 0), 500), http.StatusOK},
		"skipped names of 1 kB":  {archive(gzippedHeaders(t, tar.Header{Name: strings.Repeat("a", 1025)}, 0), 20_000), http.StatusBadRequest},
		"endless PAX headers":    {archive(gzippedHeaders(t, tar.Header{Name: "a", PAXRecords: map[string]string{"a.b": "c"}}, 512), 10_000), http.StatusBadRequest},
	} {
		for _, a := range sendAtOnce(t, s, 3, c.request) {
			if a.StatusCode != c.status {
				t.Errorf("%s: %.300v", name, a)
			}
		}
	}

	t.Run("unfinished documents", func(t *testing.T) {
		const count = 200 // 800 MiB, if the server read all bodies
		w := document("<Delete>", " ", "")
		w.length = len(w.body) + 1
		for range count {
			c := patientDial(t, s.S3)
			head, _ := w.head(c.RemoteAddr().String())
			require.NoError(t, c.SetWriteBuffer(64<<10))
			require.NoError(t, c.SetLinger(0))
			go func() { _, _ = (&net.Buffers{[]byte(head), w.body}).WriteTo(c) }() // ends when c is closed
		}
		awaitActive(t, s, func(active float64) bool { return active >= count })
		require.NoError(t, put(t.Context(), harness.SDK(s.S3, noRetry), "meanwhile", content(1, 2<<20)))
	})

	awaitActive(t, s, func(active float64) bool { return active == 0 })
	if size := len(s.Output()); size > 200<<10 {
		t.Errorf("the log has %d bytes", size)
	}
	wantWithinCap(t, s)
}

// TestIdleConnectionsAreEvicted checks that idle connections cannot lock out new clients, and that
// eviction spares a running upload.
func TestIdleConnectionsAreEvicted(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, cappedHeap)
	upload := patientDial(t, s.S3)
	head, _ := (&wireRequest{method: "PUT", target: objectPath("k"), body: []byte("ab")}).head(upload.RemoteAddr().String())
	_, err := io.WriteString(upload, head+"a")
	require.NoError(t, err)

	awaitActive(t, s, func(active float64) bool { return active == 1 })
	// After a complete request, a connection may stay idle for minutes.
	const limit = 2048
	var oldest *bufio.Reader
	for i := range limit + 100 {
		c := patientDial(t, s.S3)
		_, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: h\r\n\r\n")
		require.NoError(t, err)
		in := bufio.NewReader(c)
		readAnswer(t, in, "GET").want(t, fmt.Sprint("connection ", i), http.StatusForbidden, "AccessDenied")
		if i == 0 {
			oldest = in
			require.NoError(t, c.SetDeadline(time.Now().Add(2*time.Minute)))
		}
	}

	if _, err := oldest.ReadByte(); err != io.EOF { //nolint:errorlint // a clean close
		t.Errorf("the oldest idle connection: %v", err)
	}
	_, err = io.WriteString(upload, "b")
	require.NoError(t, err)
	readAnswer(t, bufio.NewReader(upload), "PUT").want(t, "the running upload", http.StatusOK, "")
	wantWithinCap(t, s)
}

// TestPolicyOnKMSKeyHoldsForEverySpelling needs a real keyring, which the gateway's own tests lack.
func TestPolicyOnKMSKeyHoldsForEverySpelling(t *testing.T) {
	t.Parallel()
	s := harness.Start(t, "HANGAR_SEAL_KEY="+newRootKey(t))
	awaitSealed(t, s.Admin)
	hangarOn(t, s, 0, "seal", "key", "create", "payroll")
	c := harness.SDK(s.S3)

	for operator, wantDenied := range map[string]bool{"StringEquals": true, "StringNotEquals": false} {
		_, err := c.PutBucketPolicy(t.Context(), &s3.PutBucketPolicyInput{Bucket: aws.String(harness.Bucket), Policy: aws.String(
			`{"Statement":{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::` + harness.Bucket + `/*","Condition":{"` + operator +
				`":{"s3:x-amz-server-side-encryption-aws-kms-key-id":"arn:aws:kms:eu-west-1:111122223333:key/payroll"}}}}`)})
		require.NoError(t, err)
		for id, isPayroll := range map[string]bool{
			"payroll": true, "alias/payroll": true, "arn:aws:kms:payroll": true, "arn:aws:kms:us-east-1:000000000000:key/payroll": true,
			"default": false, "": false, "arn:aws:kms:eu-west-1:111122223333:key/payroll:default": false,
		} {
			_, err := c.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String("k"),
				ServerSideEncryption: types.ServerSideEncryptionAwsKms, SSEKMSKeyId: &id})
			if denied := isPayroll == wantDenied; denied && code(err) != "AccessDenied" || !denied && err != nil {
				t.Errorf("Deny %s payroll, upload with %q: %v", operator, id, err)
			}
		}
	}
}

// TestIdleConnectionsDoNotLockOutAdministrators opens more connections than the Admin API serves at once.
func TestIdleConnectionsDoNotLockOutAdministrators(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	for i := range 400 {
		c := patientDial(t, s.Admin)
		_, err := io.WriteString(c, "OPTIONS /v2/ListKeys HTTP/1.1\r\nHost: h\r\n\r\n")
		require.NoError(t, err)
		if a := readAnswer(t, bufio.NewReader(c), "OPTIONS"); a.StatusCode >= http.StatusMultipleChoices {
			t.Fatalf("connection %d: %v", i, a)
		}
	}

	var keys []madeKey
	s.AdminCall("GET", "/v2/ListKeys", nil, &keys)
	if len(keys) != 1 {
		t.Errorf("keys: %v", keys)
	}
}
