package certificate

import (
	"bytes"
	"crypto/tls"
	"encoding/xml"
	"io"
	"log"
	"net"
	"net/http"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestPlainHTTPGetsAnExplanation(t *testing.T) {
	dir := t.TempDir()
	f := Files{Cert: filepath.Join(dir, "c"), Key: filepath.Join(dir, "k")}
	put(t, f, "server", time.Now())
	conf, err := f.Server()
	require.NoError(t, err)
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	server := &http.Server{Handler: http.NotFoundHandler(), ErrorLog: log.New(io.Discard, "", 0)}
	go func() { _ = server.Serve(Listener(l, conf)) }() // ends with ErrServerClosed
	defer server.Close()
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}}
	send := func(method, scheme, authorization string, body []byte) (int, string) {
		req, err := http.NewRequestWithContext(t.Context(), method, scheme+"://"+l.Addr().String()+"/bucket/key", bytes.NewReader(body))
		require.NoError(t, err)
		req.Header.Set("Authorization", authorization)
		resp, err := client.Do(req)
		require.NoError(t, err)
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		require.NoError(t, err)
		return resp.StatusCode, string(b)
	}

	want := PlainHTTPMessage + " Use https://" + l.Addr().String()
	if status, body := send(http.MethodGet, "http", "", nil); status != http.StatusBadRequest || body != want+"\n" {
		t.Errorf("GET: %d %q", status, body)
	}
	if status, body := send(http.MethodHead, "http", "", nil); status != http.StatusBadRequest || body != "" {
		t.Errorf("HEAD: %d %q", status, body)
	}
	status, body := send(http.MethodPut, "http", "AWS4-HMAC-SHA256 Credential=x", make([]byte, 1<<20))
	var s3Error struct{ Code, Message string }
	require.NoError(t, xml.Unmarshal([]byte(body), &s3Error))
	if status != http.StatusBadRequest || s3Error.Code != "InvalidRequest" || s3Error.Message != want {
		t.Errorf("signed PUT: %d %q", status, body)
	}
	if status, _ := send(http.MethodGet, "https", "", nil); status != http.StatusNotFound {
		t.Errorf("HTTPS does not reach the handler: %d", status)
	}
}
