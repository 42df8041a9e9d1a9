package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"hangar.example/hangar.git/internal/test/oidctest"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// Cookies and links name a host, so requests use these names, as behind a load balancer.
const balancedConsole, balancedS3 = "console.test", "s3.test"

// pairs is a cluster with two gateways and two admin processes.
type pairs struct {
	t   *testing.T
	dir string
	// token is the configured admin token for the next start.
	token   string
	cluster *harness.Cluster
	second  *harness.Process
	admins  [2]string
	// secondDir is the data directory of the second admin process.
	secondDir string
	provider  *oidctest.Provider
	counter   int
}

// entryPoint builds a request with one credential for a gateway or an admin process.
type entryPoint func(minioServer) *http.Request

func startPairs(t *testing.T) *pairs {
	c := &pairs{t: t, dir: t.TempDir(), token: harness.AdminToken, provider: oidctest.Start(t)}
	c.start()

	s := c.side(0)
	s.must(s.signed(minioRoot, http.MethodPut, s.S3+"/"+harness.Bucket+"/file", "content"))
	return c
}

func (c *pairs) start() {
	env := []string{
		"HANGAR_ADMIN_TOKEN=" + c.token, "HANGAR_OIDC_ISSUER=" + c.provider.URL, "HANGAR_OIDC_CLIENT_ID=" + oidctest.ClientID,
		"HANGAR_OIDC_POLICY_CLAIM=policy", "HANGAR_OIDC_BUILTIN_POLICIES=readonly",
	}
	c.cluster = harness.StartClusterOn(c.t, c.dir, env, "--meta", "1", "--blocks", "1", "--gateways", "2", "--replication-factor", "1")

	addr := harness.FreeAddr(c.t)
	c.secondDir = c.t.TempDir()
	env = append(env, "HANGAR_NATS_URL="+c.cluster.NATS, "HANGAR_ADMIN_ADDR="+addr, "HANGAR_OPS_ADDR="+harness.FreeAddr(c.t),
		"HANGAR_REPLICATION_FACTOR=1", "HANGAR_DATA_DIR="+c.secondDir)
	c.second = harness.Run(c.t, env, harness.Bin(c.t, "admin"))
	c.admins = [2]string{c.cluster.Admin, "http://" + addr}
	c.second.AwaitHealthy(c.admins[1] + "/health")
}

func (c *pairs) restart() {
	c.second.Stop()
	c.cluster.Stop()
	c.start()
}

// saveControlState returns the path of a copy of the control state that has all changes so far.
func (c *pairs) saveControlState() string {
	marker := fmt.Sprint("marker-", c.next())
	c.call("CreateBucket", anyJSON{"globalAlias": marker}, nil)

	var export []byte
	require.Eventually(c.t, "the export is current", func() (err error) {
		export, err = os.ReadFile(filepath.Join(c.secondDir, "control.export"))
		return errors.Join(err, require.That(bytes.Contains(export, []byte(marker)), "it lacks %s", marker))
	})
	path := filepath.Join(c.t.TempDir(), "saved.export")
	require.NoError(c.t, os.WriteFile(path, export, 0o600))
	return path
}

// side returns a client of one gateway and one admin process.
func (c *pairs) side(i int) minioServer {
	return minioServer{&harness.Server{S3: c.cluster.S3[i], K2V: c.cluster.K2V[i], Admin: c.admins[i]}, c.t, c.t.Context()}
}

func (c *pairs) next() int {
	c.counter++
	return c.counter
}

func (c *pairs) encode(v any) string { return string(require.Value(json.Marshal(v))(c.t)) }

// decode sends a request that must succeed, and decodes the response unless out is nil.
func (c *pairs) decode(r *http.Request, out any) {
	c.t.Helper()
	_, body := c.side(0).must(r)
	if out != nil {
		require.NoError(c.t, json.Unmarshal([]byte(body), out))
	}
}

func (c *pairs) call(operation string, in anyJSON, out any) {
	c.t.Helper()
	body := ""
	if in != nil {
		body = c.encode(in)
	}
	c.decode(bearerRequest(c.side(0), c.token, http.MethodPost, operation, body), out)
}

func (c *pairs) allow(keyID string) {
	var b struct{ ID string }
	c.decode(bearerRequest(c.side(0), c.token, http.MethodGet, "GetBucketInfo?globalAlias="+harness.Bucket, ""), &b)
	c.call("AllowBucketKey", anyJSON{"bucketId": b.ID, "accessKeyId": keyID, "permissions": anyJSON{"read": true}}, nil)
}

// newUser creates an access key that may read, and a service account of it.
func (c *pairs) newUser() (key, account aws.Credentials) {
	key = aws.Credentials{AccessKeyID: fmt.Sprint("user-number-", c.next()), SecretAccessKey: "secret-of-the-user"}
	account = aws.Credentials{AccessKeyID: key.AccessKeyID + "-app", SecretAccessKey: "secret-of-the-account"}
	c.call("ImportUsers", anyJSON{
		"users":           []anyJSON{{"accessKeyId": key.AccessKeyID, "secretAccessKey": key.SecretAccessKey, "policies": []string{"readwrite"}}},
		"serviceAccounts": []anyJSON{{"accessKeyId": account.AccessKeyID, "secretAccessKey": account.SecretAccessKey, "parent": key.AccessKeyID}},
	}, nil)
	c.allow(key.AccessKeyID)
	return key, account
}

// signIn returns the cookie of a new console session.
func (c *pairs) signIn(with anyJSON) string {
	s := c.side(0)
	header, _ := s.must(consoleRequest(s, "", http.MethodPost, "/console/login", c.encode(with)))
	return cookieIn(header)
}

func (c *pairs) signInLink(token string) string {
	var link struct{ Path string }
	c.decode(bearerRequest(c.side(0), token, http.MethodPost, "CreateConsoleLink", ""), &link)
	return link.Path
}

// share returns the entry point of a link that a console session signs.
func (c *pairs) share(cookie string) []entryPoint {
	var links []string
	request := []anyJSON{{"method": "GET", "bucket": harness.Bucket, "key": "file", "seconds": 3600, "endpoint": "http://" + balancedS3}}
	c.decode(consoleRequest(c.side(1), cookie, http.MethodPost, "/console/sign", c.encode(request)), &links)

	return []entryPoint{linkEntry(links[0])}
}

func linkEntry(link string) entryPoint {
	return func(s minioServer) *http.Request {
		r := s.request(http.MethodGet, s.S3+strings.TrimPrefix(link, "http://"+balancedS3), "")
		r.Host = balancedS3
		return r
	}
}

// admits is minioServer.succeeds, but also knows K2V, which answers an invalid session token with 400.
func admits(s minioServer, r *http.Request) bool {
	if !strings.HasPrefix(r.URL.String(), s.K2V+"/") || r.Header.Get("X-Amz-Security-Token") == "" {
		return s.succeeds(r)
	}
	status, _, body := s.do(r)
	if status != http.StatusOK && status != http.StatusBadRequest {
		s.t.Errorf("%s %s: got %d %s, want 200 or 400", r.Method, r.URL, status, body)
	}
	return status == http.StatusOK
}

func bearerRequest(s minioServer, token, method, operation, body string) *http.Request {
	return s.request(method, s.Admin+"/v2/"+operation, body, "Authorization", "Bearer "+token)
}

func consoleRequest(s minioServer, cookie, method, path, body string) *http.Request {
	r := s.request(method, s.Admin+path, body, "X-Hangar-Console", "1", "Cookie", cookie)
	r.Host = balancedConsole
	return r
}

func cookieIn(header http.Header) string {
	cookie, _, _ := strings.Cut(header.Get("Set-Cookie"), ";")
	return cookie
}

// enterConsole opens a sign-in link. The cookie is empty if the link is refused.
func enterConsole(s minioServer, link string) (cookie string) {
	header, _ := s.must(consoleRequest(s, "", http.MethodGet, link, ""))
	return cookieIn(header)
}

func sessionEntry(cookie, path string) entryPoint {
	return func(s minioServer) *http.Request { return consoleRequest(s, cookie, http.MethodGet, path, "") }
}

// signedEntries returns the entry points of S3, K2V and STS.
func signedEntries(as aws.Credentials) []entryPoint {
	return []entryPoint{
		func(s minioServer) *http.Request {
			return s.signed(as, http.MethodGet, s.S3+"/"+harness.Bucket+"/file", "")
		},
		func(s minioServer) *http.Request { return s.signed(as, http.MethodGet, s.K2V+"/"+harness.Bucket, "") },
		func(s minioServer) *http.Request {
			const form = "Action=GetCallerIdentity&Version=2011-06-15"
			r := s.request(http.MethodPost, s.S3+"/", form, "Content-Type", "application/x-www-form-urlencoded")
			require.NoError(s.t, v4.NewSigner().SignHTTP(s.ctx, as, r, fmt.Sprintf("%x", sum([]byte(form))), "sts", harness.Region, time.Now()))
			return r
		},
	}
}
