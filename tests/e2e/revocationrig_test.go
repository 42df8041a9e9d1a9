package e2e

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha512"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"golang.org/x/crypto/argon2"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// minioServer is a server in MinIO mode, with raw HTTP access to all its APIs.
type minioServer struct {
	*harness.Server
	t   *testing.T
	ctx context.Context
}

var minioRoot = aws.Credentials{AccessKeyID: harness.AccessKey, SecretAccessKey: harness.SecretKey}

func startMinIOMode(t *testing.T, env ...string) minioServer {
	t.Helper()
	s3 := harness.FreeAddr(t)
	k2v := harness.FreeAddr(t)
	console := harness.FreeAddr(t)
	env = append(env, "HOME="+t.TempDir(), "MINIO_ROOT_USER="+harness.AccessKey, "MINIO_ROOT_PASSWORD="+harness.SecretKey,
		"HANGAR_ADMIN_TOKEN="+harness.AdminToken, "HANGAR_K2V_ADDR="+k2v)
	p := harness.Run(t, env, harness.Bin(t, "hangar"), "minio", "server", t.TempDir(), "--address", s3, "--console-address", console)
	s := minioServer{&harness.Server{S3: "http://" + s3, K2V: "http://" + k2v, Admin: "http://" + console}, t, harness.Context(t)}
	p.AwaitHealthy(s.Admin + "/health")
	return s
}

func (s minioServer) request(method, url, body string, header ...string) *http.Request {
	r, err := http.NewRequestWithContext(s.ctx, method, url, strings.NewReader(body))
	require.NoError(s.t, err)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	return r
}

// The method `signed` builds a signed request for S3, K2V or MinIO's admin API.
func (s minioServer) signed(as aws.Credentials, method, url, body string, header ...string) *http.Request {
	r := s.request(method, url, body, append(header, "X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")...)
	service := "s3"
	if strings.HasPrefix(url, s.K2V+"/") {
		service = "k2v"
	}
	require.NoError(s.t, v4.NewSigner().SignHTTP(s.ctx, as, r, "UNSIGNED-PAYLOAD", service, harness.Region, time.Now()))
	return r
}

// do sends a request, and returns the status, header and body of the response. The status is 0 if
// no response arrives.
func (s minioServer) do(r *http.Request) (int, http.Header, string) {
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, nil, err.Error()
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, nil, err.Error()
	}
	return resp.StatusCode, resp.Header, string(body)
}

// succeeds sends a request that must either succeed or be refused for its credentials.
func (s minioServer) succeeds(r *http.Request) bool {
	status, _, body := s.do(r)
	if status/100 != 2 && status != http.StatusForbidden && !strings.Contains(body, "InvalidToken") {
		s.t.Errorf("%s %s: %d %s", r.Method, r.URL.Path, status, body)
	}
	return status/100 == 2
}

func (s minioServer) must(r *http.Request) (http.Header, string) {
	s.t.Helper()
	status, header, body := s.do(r)
	if status/100 != 2 {
		s.t.Fatalf("%s %s: %d %s", r.Method, r.URL.Path, status, body)
	}
	return header, body
}

// mcAdmin calls MinIO's admin API as the root user. The request body is encrypted in the same way
// as by mc.
func (s minioServer) mcAdmin(method, command, body string) {
	s.t.Helper()
	if body != "" {
		const headBytes = 32 + 1 + 8 // salt, cipher and nonce, all zero
		first, second := make([]byte, 12), make([]byte, 12)
		second[8] = 1
		last := rootCipher().Seal([]byte{0x80}, first, nil, nil)
		body = string(rootCipher().Seal(make([]byte, headBytes), second, []byte(body), last))
	}
	s.must(s.signed(minioRoot, method, s.S3+"/minio/admin/v3/"+command, body))
}

var rootCipher = sync.OnceValue(func() cipher.AEAD {
	block, err := aes.NewCipher(argon2.IDKey([]byte(harness.SecretKey), make([]byte, 32), 1, 64<<10, 4, 32))
	if err != nil {
		panic(err)
	}
	gcm, err := cipher.NewGCM(block)
	if err != nil {
		panic(err)
	}
	return gcm
})

func (s minioServer) adminAPI(operation string, in, out any) {
	s.t.Helper()
	require.NoError(s.t, harness.AdminCall(s.Admin, http.MethodPost, "/v2/"+operation, in, out))
}

func (s minioServer) assumeRole(as aws.Credentials) aws.Credentials {
	s.t.Helper()
	const form = "Action=AssumeRole&Version=2011-06-15"
	r := s.request(http.MethodPost, s.S3+"/", form, "Content-Type", "application/x-www-form-urlencoded")
	require.NoError(s.t, v4.NewSigner().SignHTTP(s.ctx, as, r, fmt.Sprintf("%x", sum([]byte(form))), "sts", harness.Region, time.Now()))
	_, body := s.must(r)
	var out struct {
		ID     string `xml:"AssumeRoleResult>Credentials>AccessKeyId"`
		Secret string `xml:"AssumeRoleResult>Credentials>SecretAccessKey"`
		Token  string `xml:"AssumeRoleResult>Credentials>SessionToken"`
	}
	require.NoError(s.t, xml.Unmarshal([]byte(body), &out))
	return aws.Credentials{AccessKeyID: out.ID, SecretAccessKey: out.Secret, SessionToken: out.Token}
}

// A probe reports whether a credential or a running request still gives access.
type probe func() bool

func (s minioServer) lists(as aws.Credentials) probe {
	return func() bool { return s.succeeds(s.signed(as, http.MethodGet, s.S3+"/data", "")) }
}

func (s minioServer) presigns(as aws.Credentials) probe {
	r := s.request(http.MethodGet, s.S3+"/data?X-Amz-Expires=3600", "")
	url, _, err := v4.NewSigner().PresignHTTP(s.ctx, as, r, "UNSIGNED-PAYLOAD", "s3", harness.Region, time.Now())
	require.NoError(s.t, err)
	return func() bool { return s.succeeds(s.request(http.MethodGet, url, "")) }
}

func (s minioServer) scrapes(as aws.Credentials) probe {
	encode := base64.RawURLEncoding.EncodeToString
	mac := hmac.New(sha512.New, []byte(as.SecretAccessKey))
	claims := fmt.Sprintf(`{"iss":"prometheus","sub":%q,"exp":%d}`, as.AccessKeyID, time.Now().Add(time.Hour).Unix())
	token := encode([]byte(`{"alg":"HS512","typ":"JWT"}`)) + "." + encode([]byte(claims))
	mac.Write([]byte(token))
	return func() bool {
		return s.succeeds(s.request(http.MethodGet, s.S3+"/minio/v2/metrics/cluster", "", "Authorization", "Bearer "+token+"."+encode(mac.Sum(nil))))
	}
}

// inConsole returns a console request with the session cookie from the sign-in response's header.
func (s minioServer) inConsole(signIn http.Header, method, path, body string) *http.Request {
	cookie, _, _ := strings.Cut(signIn.Get("Set-Cookie"), ";")
	return s.request(method, s.Admin+path, body, "X-Hangar-Console", "1", "Cookie", cookie)
}

func (s minioServer) signsIn(as aws.Credentials) probe {
	header, _ := s.must(s.inConsole(nil, http.MethodPost, "/console/login", fmt.Sprintf(`{"accessKeyId":%q,"secretAccessKey":%q}`, as.AccessKeyID, as.SecretAccessKey)))
	return func() bool { return s.succeeds(s.inConsole(header, http.MethodGet, "/console/me", "")) }
}

// streams opens a streaming request. The returned check reads until the marker appears or the
// server ends the stream.
func (s minioServer) streams(as aws.Credentials, path, marker string) probe {
	resp, err := http.DefaultClient.Do(s.signed(as, http.MethodGet, s.S3+path, "")) //nolint:bodyclose // the probe closes it
	require.NoError(s.t, err)
	if resp.StatusCode != http.StatusOK {
		s.t.Fatalf("%s: %s", path, resp.Status)
	}

	return func() bool {
		defer resp.Body.Close()
		var read []byte
		for chunk := make([]byte, 4096); !bytes.Contains(read, []byte(marker)); {
			n, err := resp.Body.Read(chunk)
			read = append(read, chunk[:n]...)
			if err != nil {
				require.NoError(s.t, s.ctx.Err())
				break
			}
		}
		return bytes.Contains(read, []byte(marker))
	}
}

// begins sends a request in the background. The returned check awaits the response.
func (s minioServer) begins(r *http.Request) probe {
	done := make(chan bool, 1)
	go func() { done <- s.succeeds(r) }()
	return func() bool { return <-done }
}

// uploads begins an upload. The returned check sends the rest of the body.
func (s minioServer) uploads(as aws.Credentials) probe {
	const part = 32 << 10
	r := s.signed(as, http.MethodPut, s.S3+"/data/upload", strings.Repeat("x", 2*part), "Expect", "100-continue")
	rest, w := io.Pipe()
	r.Body, r.GetBody = rest, nil
	answer := s.begins(r)
	_, err := w.Write(make([]byte, part)) // returns after the server has accepted the headers
	require.NoError(s.t, err)
	return func() bool {
		_, _ = w.Write(make([]byte, part)) // fails if the server has refused already
		w.Close()
		return answer()
	}
}
