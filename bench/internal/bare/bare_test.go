package bare_test

import (
	"bytes"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"hangar.example/hangar.git/bench/internal/bare"
	"hangar.example/hangar.git/internal/test/require"
)

// serve runs a server on loopback until the test ends, and returns its address.
func serve(t *testing.T, run func(net.Listener) error) string {
	t.Helper()
	ln := require.Value(new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0"))(t)
	ended := make(chan error, 1)
	go func() { ended <- run(ln) }()
	t.Cleanup(func() {
		require.NoError(t, ln.Close())
		<-ended
	})
	return ln.Addr().String()
}

// startCluster returns the URL of an object on a gateway, and the files of its three nodes.
func startCluster(t *testing.T) (url string, files []*os.File) {
	t.Helper()
	certified := httptest.NewTLSServer(nil)
	defer certified.Close()
	transport, _ := certified.Client().Transport.(*http.Transport)
	conf := &tls.Config{Certificates: certified.TLS.Certificates, RootCAs: transport.TLSClientConfig.RootCAs, ServerName: "127.0.0.1"}

	replicas := &bare.Replicas{TLS: conf}
	for range 3 {
		file := require.Value(os.Create(filepath.Join(t.TempDir(), "objects")))(t)
		t.Cleanup(func() { require.NoError(t, file.Close()) })
		files = append(files, file)
		replicas.Nodes = append(replicas.Nodes, serve(t, func(ln net.Listener) error { return bare.ServeNode(ln, conf, bare.File{File: file}) }))
	}
	return "http://" + serve(t, func(ln net.Listener) error { return bare.Serve(ln, nil, replicas) }) + "/bucket/key", files
}

// send returns the ETag and the body of a response with the wanted status.
func send(t *testing.T, method, url string, header http.Header, body []byte, status int) (etag string, content []byte) {
	t.Helper()
	request := require.Value(http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader(body)))(t)
	request.Header, request.Close = header, true
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()

	content = require.Value(io.ReadAll(response.Body))(t)
	if response.StatusCode != status {
		t.Fatalf("%s %s: got %s (%.100s), want %d", method, url, response.Status, content, status)
	}
	return response.Header.Get("ETag"), content
}

func signed(content []byte) http.Header {
	return http.Header{"X-Amz-Content-Sha256": {fmt.Sprintf("%x", sha256.Sum256(content))}}
}

// A baseline that skipped some of its work would make every store look slow.
func TestClusterHashesAndReplicatesEveryByte(t *testing.T) {
	url, files := startCluster(t)
	content := make([]byte, 3<<20+5)
	require.Value(rand.Read(content))(t)

	send(t, http.MethodPost, url+"?uploads", http.Header{}, nil, http.StatusOK)
	for i, part := range [][]byte{content[:2<<20], content[2<<20:]} {
		etag, _ := send(t, http.MethodPut, fmt.Sprint(url, "?uploadId=1&partNumber=", i+1), signed(part), part, http.StatusOK)
		if want := fmt.Sprintf(`"%x"`, md5.Sum(part)); etag != want {
			t.Errorf("part %d: got the ETag %s, want %s", i+1, etag, want)
		}
	}
	send(t, http.MethodPost, url+"?uploadId=1", http.Header{}, []byte("<CompleteMultipartUpload/>"), http.StatusOK)

	for _, file := range files {
		if stored := require.Value(os.ReadFile(file.Name()))(t); !bytes.Equal(stored, content) {
			t.Errorf("a node has %d bytes that differ from the upload of %d", len(stored), len(content))
		}
	}
	if _, got := send(t, http.MethodGet, url, http.Header{"Range": {"bytes=1000-"}}, nil, http.StatusPartialContent); !bytes.Equal(got, content[1000:]) {
		t.Errorf("the range has %d bytes that differ from the upload", len(got))
	}
	send(t, http.MethodPut, url, signed([]byte("one")), []byte("two"), http.StatusInternalServerError)
}
