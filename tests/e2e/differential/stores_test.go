package differential

import (
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// user is a pair of credentials. The zero user sends no signature.
type user struct{ name, secret string }

var root = user{"root@example.org", "two words!$"}

const region = "eu-central-1"

// store is one of the two servers.
type store struct {
	ctx     context.Context
	url     string
	dataDir string
	home    string // mc's configuration directory
	// real is true for MinIO.
	real bool
	// hook collects the events that the server sends to its webhook.
	hook *eventLog
	// versions lists the version ids in the order of their first appearance in a response.
	versions []string
	// tokens are the session tokens of temporary credentials.
	tokens map[user]string
}

// pair holds the MinIO server and the Hangar server.
type pair [2]*store

// TestSameAnswersAsMinIO runs all comparisons in sequence on one pair of servers. Later subtests
// need the users that testPolicies creates.
func TestSameAnswersAsMinIO(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"minio", "mc"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("MinIO's server is not installed: run `make clients`")
		}
	}

	p := pair{start(t, true), start(t, false)}
	for _, s := range p {
		if !s.awaitWebhook() {
			t.Fatalf("%s sends no events", s.url)
		}
	}

	for seed := range seeds(t) {
		t.Run(fmt.Sprint("objects/seed", seed), func(t *testing.T) { p.testObjects(t, seed) })
	}
	t.Run("expiration", p.testExpiration)
	t.Run("policies", p.testPolicies)
	t.Run("syntax", p.testPolicySyntax)
	t.Run("errors", p.testAdminErrors)
	t.Run("mc", p.testMC)
	t.Run("mirror", p.testMirror)
	t.Run("watchers", p[1].testWatchers)
	t.Run("leniency", p.testLeniency)
	t.Run("forced deletes", p.testForcedDeletes)
	t.Run("differences", p.testDifferences)
}

func seeds(t *testing.T) func(func(uint64) bool) {
	first, last := uint64(1), uint64(2)
	if harness.IsLong() {
		last = 20
	}
	if text := os.Getenv("HANGAR_TEST_SEEDS"); text != "" {
		if _, err := fmt.Sscanf(text, "%d-%d", &first, &last); err != nil {
			t.Fatalf("HANGAR_TEST_SEEDS is written like 1-50: %v", err)
		}
	}
	return func(yield func(uint64) bool) {
		for seed := first; seed <= last && yield(seed); seed++ {
		}
	}
}

func pick[T any](random *rand.Rand, from ...T) T { return from[random.IntN(len(from))] }

// start starts MinIO or Hangar, with the same arguments and environment variables for both.
func start(t *testing.T, real bool) *store {
	addr := harness.FreeAddr(t)
	s := &store{ctx: t.Context(), url: "http://" + addr, dataDir: t.TempDir(), home: t.TempDir(), real: real, hook: new(eventLog), tokens: map[user]string{}}
	command := []string{harness.Bin(t, "hangar"), "minio"}
	if real {
		command = []string{"minio"}
	}
	process := harness.Run(t, []string{
		"HOME=" + s.home, "MINIO_ROOT_USER=" + root.name, "MINIO_ROOT_PASSWORD=" + root.secret, "MINIO_SITE_REGION=" + region,
		"MINIO_UPDATE=off", "MINIO_BROWSER=off", "MINIO_CI_CD=1",
		"MINIO_NOTIFY_WEBHOOK_ENABLE_PRIMARY=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_PRIMARY=" + s.hook.serve(t),
	}, command[0], append(command[1:], "server", s.dataDir, "--address", addr)...)
	process.AwaitHealthy(s.url + "/minio/health/cluster")
	return s
}

// The method `each` runs a step on both servers concurrently.
func (p pair) each(step func(*store) string) (answers [2]string) {
	var both sync.WaitGroup
	for i, s := range p {
		both.Go(func() { answers[i] = step(s) })
	}
	both.Wait()
	return answers
}

// The method `same` runs a step on both servers, and reports whether their answers are equal.
func (p pair) same(t *testing.T, name string, step func(*store) string) bool {
	t.Helper()
	got := p.each(step)
	if got[0] != got[1] || strings.Contains(got[0], noAnswer) {
		t.Errorf("%s\n MinIO: %s\nHangar: %s", name, got[0], got[1])
	}
	return got[0] == got[1]
}

// prepare sends requests of the root user that both servers must accept.
func (p pair) prepare(t *testing.T, requests ...request) {
	t.Helper()
	for _, r := range requests {
		for _, status := range p.each(func(s *store) string { return s.send(root, r).status() }) {
			if status[0] != '2' {
				t.Fatalf("%s: %s", r, status)
			}
		}
	}
}

// await polls another process until the given condition holds, for two minutes at most.
func await(done func() bool) bool {
	check := func() error { return require.That(done(), "not done") }
	return require.Poll(context.Background(), check, require.Within(2*time.Minute), require.Every(50*time.Millisecond)) == nil
}

// request is an S3 or admin API request.
type request struct {
	method, path, query, body string
	// headers alternates names and values.
	headers []string
}

func call(method, path, query, body string, headers ...string) request {
	return request{method, path, query, body, headers}
}

func (r request) String() string {
	return fmt.Sprintf("%s %s?%s %q %.80s", r.method, r.path, r.query, r.headers, r.body)
}

// noAnswer marks a step that failed on the client side. The result of such a step proves nothing.
const noAnswer = "no answer: "

type answer struct {
	code   int
	header http.Header
	body   string
}

// status is the HTTP status and the error code.
func (a answer) status() string {
	if a.code == 0 {
		return noAnswer + a.body
	}
	if a.code < http.StatusBadRequest {
		return fmt.Sprint(a.code)
	}
	return strings.TrimSpace(fmt.Sprint(a.code, " ", strings.Join(a.elements("Code"), " ")))
}

// elements returns the texts of the XML elements with a name.
func (a answer) elements(name string) (texts []string) {
	for _, rest := range strings.Split(a.body, "<"+name+">")[1:] {
		text, _, _ := strings.Cut(rest, "</"+name+">")
		texts = append(texts, text)
	}
	return texts
}

func (s *store) open(u user, r request) (*http.Response, error) {
	query, err := url.ParseQuery(r.query)
	if err != nil {
		return nil, err
	}

	req, err := http.NewRequestWithContext(s.ctx, r.method, s.url+s3utils.EncodePath(r.path)+"?"+s3utils.QueryEncode(query), strings.NewReader(r.body))
	if err != nil {
		return nil, err
	}

	for i := 0; i < len(r.headers); i += 2 {
		req.Header.Set(r.headers[i], r.headers[i+1])
	}
	if digest := md5.Sum([]byte(r.body)); r.body != "" {
		req.Header.Set("Content-Md5", base64.StdEncoding.EncodeToString(digest[:]))
	}
	if digest := sha256.Sum256([]byte(r.body)); u != (user{}) {
		req.Header.Set("X-Amz-Content-Sha256", hex.EncodeToString(digest[:]))
		req = signer.SignV4(*req, u.name, u.secret, s.tokens[u], region)
	}
	return http.DefaultClient.Do(req)
}

func (s *store) send(u user, r request) answer {
	resp, err := s.open(u, r)
	if err != nil {
		return answer{body: err.Error()}
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		return answer{body: err.Error()}
	}
	return answer{resp.StatusCode, resp.Header, string(body)}
}

var times = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)`)

// neutral replaces text that always differs between the servers: times, the address and version
// ids.
func (s *store) neutral(text string) string {
	text = times.ReplaceAllString(strings.ReplaceAll(text, s.url, "URL"), "TIME")
	for n, id := range s.versions {
		text = strings.ReplaceAll(text, id, fmt.Sprint("version", n))
	}
	return text
}
