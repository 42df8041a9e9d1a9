package upgrade

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"hangar.example/hangar.git/tests/harness"
)

// application uses a `hangar minio server` as the root user and as the key user-key.
type application struct{ *job }

// The fixtures of this file: stores that began on release 1.1 or 1.2, and one that has run both.
const (
	minioOf11   = release11 + "-minio"
	minioOf12   = release12 + "-minio"
	minioOfBoth = release11 + "-" + release12 + "-minio"
)

func newApplication(t *testing.T) application {
	a := application{&job{t: t, dir: t.TempDir(), server: newServer(t, "")}}
	a.other = a.server
	a.server.Wrapper = asMinIO
	return a
}

// startApplication starts a store with the given release, and creates buckets for both keys.
func startApplication(t *testing.T, commit string, buckets ...string) application {
	a := newApplication(t)
	a.serve(hangarOf(t, commit))
	a.server.Hangar("key", "import", "user-key", harness.SecretKey)
	for _, name := range buckets {
		a.do("PUT " + name)
		a.server.Hangar("bucket", "allow", name, "user-key", "--read", "--write")
	}
	a.prune("{keys: {shop: {secret: {env: SECRET}}}, buckets: {orders: {permissions: {shop: [write]}}}}")
	return a
}

// openApplication starts this build on a fixture.
func openApplication(t *testing.T, name string, env ...string) application {
	a := newApplication(t)
	a.server.Dir = unpackFixture(t, name)
	a.serve(harness.Bin(t, "hangar"), env...)
	return a
}

// save stops the server, and packs its store as a fixture.
func (a application) save(name string) {
	a.server.Stop()
	packFixture(a.t, name, a.server.Dir)
}

// serve restarts the server with the given binary.
func (a application) serve(binary string, env ...string) {
	a.server.Stop()
	a.server.Binary = binary
	a.server.Env = append(a.server.Env, env...)
	a.server.Restart()
	a.server.Process.AwaitReady()
}

// expect sends "METHOD TARGET [BODY]", and returns the response's body. The code 0 means success.
func (a application) expect(code int, key, request string) string {
	a.t.Helper()
	words := append(strings.SplitN(request, " ", 3), "")
	r := a.request(key, words[0], words[1], words[2])
	if r.code != code {
		a.t.Errorf("%s by %s: got the code %d, want %d\n%s", request, key, r.code, code, r.text)
	}
	return fmt.Sprint(r.value)
}

// do sends requests of the root user that must succeed.
func (a application) do(requests ...string) {
	a.t.Helper()
	for _, request := range requests {
		a.expect(0, "root", request)
	}
}

func (a application) contains(got, want string) {
	a.t.Helper()
	if !strings.Contains(got, want) {
		a.t.Errorf("got %q, want it to contain %q", got, want)
	}
}

func (a application) reads(target, want string) {
	a.t.Helper()
	a.contains(a.expect(0, "root", "GET "+target), want)
}

func (a application) prune(file string) result {
	r, _ := a.shell("echo '" + file + "' | plain apply - --prune")
	return r
}

// checkPipeline pipes a file that is unrelated to that of startApplication.
func (a application) checkPipeline() {
	a.t.Helper()
	a.contains(a.prune("keys: {builds: {}}").text, "nothing was changed")
	a.expect(0, "shop", "PUT orders/1 order")
}

// checkQueue empties a queue twice, and expects each job in the listing.
func (a application) checkQueue() {
	a.t.Helper()
	for _, key := range []string{"/inbox/1", "/inbox/2"} {
		a.do("PUT queue/" + key + " job")
		a.reads("queue?prefix=/inbox/", "<Key>"+key+"</Key>")
		a.do("DELETE queue/" + key)
	}
}

func (a application) denyDeletions(bucket string) {
	a.t.Helper()
	a.do(fmt.Sprintf(`PUT %s?policy {"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:DeleteObject","Resource":"arn:aws:s3:::%[1]s/*"}]}`, bucket))
}

// checkScope checks the scope of a bucket's Deny, before and after the policy is set again.
func (a application) checkScope(bucket, scope string) {
	a.t.Helper()
	want := map[string]struct {
		root, user int
		text       string
	}{
		"everyone":    {http.StatusForbidden, http.StatusForbidden, "as on AWS"},
		"except-root": {0, http.StatusForbidden, "but the root user"},
		"anonymous":   {0, 0, "as in MinIO"},
	}[scope]

	for range 2 {
		a.expect(want.root, "root", "DELETE "+bucket+"/ledger")
		a.expect(want.user, "user-key", "DELETE "+bucket+"/ledger")
		a.denyDeletions(bucket)
	}
	a.contains(a.server.Hangar("bucket", "info", bucket), want.text)
	if want.user != 0 {
		a.contains(a.server.Hangar("access", "denials"), want.text)
	}
}

func makeMinIOOf11(t *testing.T) {
	a := startApplication(t, release11, "queue", "files", "old", "new")
	a.do("PUT queue//inbox/0 job", "DELETE queue//inbox/0", "PUT files/a.txt plain", "PUT files//a.txt slash")
	a.denyDeletions("old")
	a.save(minioOf11)
}

func TestMinIOStoreBegunOn11(t *testing.T) {
	t.Parallel()
	a := openApplication(t, minioOf11, "HANGAR_MAX_FEATURE_LEVEL=20")
	a.contains(a.server.Output(), "API: "+a.server.S3)
	a.checkQueue()
	a.reads("files//a.txt", "slash")
	a.do("DELETE files//a.txt", "DELETE files//a.txt")
	a.expect(http.StatusNotFound, "root", "GET files//a.txt")
	a.reads("files/a.txt", "plain")
	a.checkScope("old", "everyone")
	a.denyDeletions("new")
	a.checkScope("new", "except-root")
	a.checkPipeline()

	a.serve(hangarOf(t, release13)) // a rollback widens no access
	a.checkQueue()
	a.expect(http.StatusForbidden, "user-key", "DELETE new/ledger")
}

func makeMinIOOf12(t *testing.T) {
	a := startApplication(t, release12, "queue", "files", "old", "new")
	a.do("PUT files//uploads/a first", "PUT files//")
	a.denyDeletions("old")

	location := t.TempDir()
	a.server.Hangar("backup", location, "--new")
	packFixture(t, minioOf12+"-backup", location)
	a.save(minioOf12)
}

func TestMinIOStoreBegunOn12(t *testing.T) {
	t.Parallel()
	a := openApplication(t, minioOf12, "HANGAR_S3_MINIO_DENY_SCOPE=everyone")
	a.reads("files//uploads/a", "first")
	a.do("PUT files//uploads/b second", "DELETE files//uploads/a")
	a.reads("files/uploads/b", "second")
	a.expect(http.StatusNotFound, "root", "GET files/uploads/a")
	a.expect(http.StatusBadRequest, "root", `PUT files?policy {"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::files//uploads/*"}]}`)
	a.checkScope("old", "anonymous")
	a.denyDeletions("new")
	a.checkScope("new", "everyone")
	a.checkPipeline()

	a.server.Hangar("bucket", "set", "files", "--leading-slash", "keep")
	a.expect(http.StatusNotFound, "root", "GET files//uploads/b")
	a.server.Hangar("bucket", "set", "new", "--deny-scope", "anonymous")
	a.checkScope("new", "anonymous")
	a.server.Hangar("bucket", "set", "old", "--deny-scope", "except-root")
	a.checkScope("old", "except-root")
}

func TestMinIOChoicesOutlastARestoreOfOlderSettings(t *testing.T) {
	t.Parallel()
	a := openApplication(t, minioOf12)
	a.server.Hangar("bucket", "set", "queue", "--leading-slash", "keep")
	a.server.Hangar("restore", unpackFixture(t, minioOf12+"-backup"), "--settings")
	a.denyDeletions("new")
	a.checkScope("new", "except-root")
	a.checkQueue()

	a.do(`PUT queue?policy {"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::queue//inbox/*"}]}`)
	r, _ := a.shell("plain bucket set queue --leading-slash drop")
	a.contains(r.text, "would not protect")
}

func makeMinIOOfBoth(t *testing.T) {
	a := startApplication(t, release11, "queue", "files", "old", "new")
	a.do("PUT queue//inbox/0 job", "PUT files/a.txt plain", "PUT files//a.txt slash", "PUT files/uploads/a first")
	a.denyDeletions("old")
	a.serve(hangarOf(t, release12), "HANGAR_MAX_FEATURE_LEVEL=18")
	a.do("PUT files//uploads/b second")
	a.denyDeletions("new")
	a.save(minioOfBoth)
}

func TestMinIOStoreBegunOn11AndContinuedOn12(t *testing.T) {
	t.Parallel()
	a := openApplication(t, minioOfBoth)
	a.do("DELETE queue//inbox/0")
	a.checkQueue()
	a.reads("files//a.txt", "slash")
	a.do("DELETE files//a.txt", "DELETE files//missing")
	a.expect(http.StatusConflict, "root", "DELETE files//a.txt")
	batch := a.expect(0, "root", "POST files?delete <Delete><Object><Key>/a.txt</Key></Object><Object><Key>uploads/a</Key></Object></Delete>")
	a.contains(batch, "<Key>/a.txt</Key><Code>AmbiguousKey")
	a.contains(batch, "<Deleted><Key>uploads/a")
	a.do("PUT files//a.txt again")
	a.reads("files/a.txt", "plain")
	a.reads("files//uploads/b", "second")
	a.server.Hangar("bucket", "set", "files", "--deny-scope", "everyone")
	a.do(`PUT files?policy {"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::files/uploads/*"}]}`)
	a.expect(http.StatusForbidden, "root", "PUT files//uploads/b replaced")
	a.checkScope("old", "everyone")
	a.checkScope("new", "anonymous")
	a.checkPipeline()

	a.serve(a.server.Binary) // the choice outlasts a restart with an empty queue
	a.checkQueue()
}
