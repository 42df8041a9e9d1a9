package e2e

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// minioVolume is a volume that the real MinIO and Hangar serve in turn, with the same arguments.
type minioVolume struct {
	t                           *testing.T
	ctx                         context.Context
	dir, drives, addr, mc, home string
	env                         []string
	root                        *s3.Client
}

func newMinIOVolume(t *testing.T, drives string, env ...string) *minioVolume {
	if _, err := exec.LookPath("minio"); err != nil {
		t.Skip("MinIO's server is not installed: run `make clients`")
	}
	v := &minioVolume{t: t, ctx: harness.Context(t), dir: t.TempDir(), addr: harness.FreeAddr(t), mc: t.TempDir(), home: t.TempDir()}
	v.drives, v.root = v.dir+"/"+drives, harness.SDKWithKey("http://"+v.addr, "root-user", "root-password")
	v.env = append(env, "HOME="+v.home, "MINIO_ROOT_USER=root-user", "MINIO_ROOT_PASSWORD=root-password", "MINIO_UPDATE=off", "MINIO_BROWSER=off",
		"MINIO_CI_CD=1", "MC_HOST_m=http://root-user:root-password@"+v.addr, "HANGAR_DATA_LINK="+t.TempDir()+"/link")
	return v
}

func (v *minioVolume) startMinIO(flags ...string) *harness.Process {
	v.t.Helper()
	p := harness.Run(v.t, v.env, "minio", append([]string{"server", v.drives, "--address", v.addr}, flags...)...)
	p.AwaitHealthy("http://" + v.addr + "/minio/health/cluster")
	v.await(p, func() bool { _, err := v.root.ListBuckets(v.ctx, &s3.ListBucketsInput{}); return err == nil })
	return p
}

func (v *minioVolume) startHangar(env ...string) *harness.Process {
	p := harness.Run(v.t, slices.Concat(v.env, env), harness.Bin(v.t, "hangar"), "minio", "server", v.drives, "--address", v.addr)
	return p
}

func (v *minioVolume) await(p *harness.Process, done func() bool) {
	v.t.Helper()
	p.Await("the server reaches the awaited state", func() error {
		return require.That(done(), "its output is:\n%s", p.Output())
	}, require.During(v.ctx))
}

func (v *minioVolume) awaitLog(p *harness.Process, text string) *harness.Process {
	v.t.Helper()
	p.AwaitOutput(text, require.During(v.ctx))
	return p
}

// refusesToStart starts Hangar and expects it to exit with an error that contains all the given
// texts.
func (v *minioVolume) refusesToStart(env []string, texts ...string) {
	v.t.Helper()
	p := v.startHangar(env...)
	code, err := p.Wait(2 * time.Minute)
	for _, text := range texts {
		if err != nil || code == 0 || !strings.Contains(p.Output(), text) {
			v.t.Fatalf("exit code %d, %v, want a refusal with %q:\n%s", code, err, text, p.Output())
		}
	}
}

// admin runs each line of the script as an mc command against the alias m.
func (v *minioVolume) admin(script string) (out string) {
	v.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(script)) {
		out += harness.Command(v.t, v.env, "mc", append([]string{"--config-dir", v.mc}, strings.Fields(line)...)...)
	}
	return out
}

// hangar runs a command with the server's environment, as docker exec does.
func (v *minioVolume) hangar(exit int, want string, args ...string) {
	v.t.Helper()
	cmd := exec.CommandContext(v.ctx, harness.Bin(v.t, "hangar"), args...)
	cmd.Env = append(harness.Environ(), v.env...)
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState.ExitCode() != exit || !strings.Contains(string(out), want) {
		v.t.Fatalf("hangar %s: %v, want exit code %d and %q:\n%s", args, err, exit, want, out)
	}
}

func (v *minioVolume) put(bucket, key, body string, options ...func(*s3.Options)) {
	v.t.Helper()
	_, err := v.root.PutObject(v.ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: strings.NewReader(body)}, options...)
	require.NoError(v.t, err)
}

// files hashes everything on the drives except Hangar's folders.
func (v *minioVolume) files() map[string][sha256.Size]byte {
	all := map[string][sha256.Size]byte{}
	require.NoError(v.t, filepath.WalkDir(v.dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && strings.HasPrefix(e.Name(), ".hangar") {
			return fs.SkipDir
		}
		if err != nil || e.IsDir() {
			return err
		}
		content, err := os.ReadFile(path)
		all[path] = sha256.Sum256(content)
		return err
	}))
	return all
}

// addUsers creates the access keys that wantRights describes. Checking their permissions needs a
// bucket named "plain" with an object named "a".
func (v *minioVolume) addUsers() {
	for name, statement := range map[string]string{
		"no-writes": `{"Effect":"Deny","Action":["s3:PutObject"],"Resource":["arn:aws:s3:::plain/*"]}`,
		"get":       `{"Effect":"Allow","Action":["s3:GetObject"],"Resource":["arn:aws:s3:::plain/*"]},{"Effect":"Allow","Action":["admin:ServerInfo"]}`,
	} {
		require.NoError(v.t, os.WriteFile(filepath.Join(v.mc, name), []byte(`{"Version":"2012-10-17","Statement":[`+statement+`]}`), 0o600))
	}
	v.admin(strings.ReplaceAll(`
		admin policy create m no-writes DIR/no-writes
		admin user add m app secret-app
		admin user add m ann@example.org secret-ann@example.org
		admin user add m off secret-off
		admin policy attach m consoleAdmin --user app
		admin policy attach m readwrite --user ann@example.org
		admin policy attach m readwrite --user off
		admin user disable m off
		admin group add m auditors ann@example.org
		admin policy attach m no-writes --group auditors
		admin user svcacct add m app --access-key inherits --secret-key secret-inherits
		admin user svcacct add m app --access-key limited --secret-key secret-limited --policy DIR/get
		admin user svcacct add m root-user --access-key of-root --secret-key secret-of-root --policy DIR/get
		admin user svcacct add m app --access-key revoked --secret-key secret-revoked
		admin user svcacct disable m revoked`, "DIR", v.mc))
}

const wantRights = "app:rw ann@example.org:r off: inherits:rw limited:r of-root:r revoked: "

// rights reports the read and write access of each key of addUsers on a server.
func (v *minioVolume) rights(endpoint string) (all string) {
	for _, id := range []string{"app", "ann@example.org", "off", "inherits", "limited", "of-root", "revoked"} {
		c := harness.SDKWithKey(endpoint, id, "secret-"+id)
		all += id + ":"
		if _, err := c.HeadObject(v.ctx, &s3.HeadObjectInput{Bucket: aws.String("plain"), Key: aws.String("a")}); err == nil {
			all += "r"
		}
		probe := aws.String("probe")
		if _, err := c.PutObject(v.ctx, &s3.PutObjectInput{Bucket: aws.String("plain"), Key: probe}); err == nil {
			all += "w"
			_, err = c.DeleteObject(v.ctx, &s3.DeleteObjectInput{Bucket: aws.String("plain"), Key: probe})
			require.NoError(v.t, err)
		}
		all += " "
	}
	return all
}

func (v *minioVolume) status(path string) int {
	r, err := http.NewRequestWithContext(v.ctx, http.MethodGet, "http://"+v.addr+path, nil)
	if err != nil {
		return 0
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

// stall makes the next reader of an object hang, by putting a named pipe in place of one of the
// object's shards. After the returned function is called, the reader continues with the other
// shards.
func (v *minioVolume) stall(object string) (resume func()) {
	parts, err := glob.In(v.dir, "d1", object, "*", "part.1")
	if err != nil || len(parts) != 1 {
		v.t.Fatalf("parts %q, %v", parts, err)
	}
	require.NoError(v.t, os.Rename(parts[0], v.mc+"/shard"))
	require.NoError(v.t, exec.CommandContext(v.t.Context(), "mkfifo", "-m", "600", parts[0]).Run())
	return func() {
		pipe, err := os.OpenFile(parts[0], os.O_RDWR, 0)
		require.NoError(v.t, err)
		v.t.Cleanup(func() { pipe.Close() })
		require.NoError(v.t, os.Rename(v.mc+"/shard", parts[0]))
	}
}

// TestTakeover starts Hangar on four drives that the real MinIO has filled. The test also imports
// from these drives.
func TestTakeover(t *testing.T) {
	t.Parallel()
	v := newMinIOVolume(t, "d{1...4}", "MINIO_KMS_SECRET_KEY="+miniosKey, "AWS_ACCESS_KEY_ID=root-user", "AWS_SECRET_ACCESS_KEY=root-password")
	p := v.startMinIO()
	fillMinIO(v.ctx, t, v.root, "plain", "locked")
	v.addUsers()
	v.admin("anonymous set download m/plain/b\nquota set m/plain --size 1GiB\nencrypt set sse-kms my-key m/locked\nilm rule add m/plain --expire-days 900")
	see := func() string {
		return states(v.ctx, t, v.root, "plain") + states(v.ctx, t, v.root, "locked") + v.rights("http://"+v.addr) +
			fmt.Sprintln(v.status("/plain/b/empty"), v.status("/plain/a")) + v.admin("quota info m/plain\nencrypt info m/locked\nilm rule export m/plain")
	}
	want := see()
	if !strings.Contains(want, wantRights+"200 403") {
		t.Fatalf("MinIO itself:\n%s", want)
	}
	v.importUsers("http://" + v.addr)
	p.Stop()
	before := v.files()
	v.importUsers(v.drives)

	v.refusesToStart([]string{"HANGAR_BLOCKS_RESERVE_MIB=1000000000"}, "not enough free space")
	v.refusesToStart([]string{"MINIO_KMS_SECRET_KEY="}, "set MINIO_KMS_SECRET_KEY to the key my-key")
	resume := v.stall("plain/whole")
	p = v.awaitLog(v.startHangar(), "Takeover: bucket locked")
	for _, check := range []string{"live", "ready", "cluster"} {
		if status := v.status("/minio/health/" + check); status != http.StatusOK {
			t.Errorf("during the takeover the health check %s answers %d", check, status)
		}
	}
	v.await(p, func() bool { // the admin service collects warnings periodically
		return strings.Contains(harness.Command(t, v.env, harness.Bin(t, "hangar"), "status"), "S3 clients wait")
	})
	v.hangar(1, "has not finished", "minio", "cleanup", "--yes")
	p.Kill()

	p = v.awaitLog(v.startHangar(), "0 imported")
	early := make(chan error, 1)
	go func() {
		_, err := v.root.HeadObject(v.ctx, &s3.HeadObjectInput{Bucket: aws.String("plain"), Key: aws.String("whole")}, func(o *s3.Options) { o.RetryMaxAttempts = 10 })
		early <- err
	}()
	v.hangar(0, "", "status")
	resume()
	if err := <-early; err != nil {
		t.Errorf("a request during the takeover: %v", err)
	}
	if got := see(); got != want {
		t.Errorf("got\n%s\nwant\n%s\n%s", got, want, p.Output())
	}
	if !maps.Equal(v.files(), before) {
		t.Error("MinIO's files have changed")
	}

	require.NoError(t, os.WriteFile(v.dir+"/d2/plain/notes.txt", nil, 0o600))
	v.put("plain", "packed.txt", "overwritten")
	v.admin("rm m/plain/sealed")
	v.hangar(6, `"plain/sealed"`, "minio", "cleanup", "--yes")
	v.hangar(0, "1 version overwritten", "minio", "cleanup", "--yes", "--accept-missing")
	if left := slices.Collect(maps.Keys(v.files())); !slices.Equal(left, []string{v.dir + "/d2/plain/notes.txt"}) {
		t.Errorf("after the cleanup there are %q", left)
	}
	want = see()
	p.Stop()
	v.awaitLog(v.startHangar(), "Hangar is ready")
	if got := see(); got != want {
		t.Errorf("without MinIO's files:\n%s\nwant\n%s", got, want)
	}
}

// TestTakeoverAndBack lets Hangar take over MinIO's drives, rolls back to MinIO, and takes over
// again. During the second takeover, one object is corrupt.
func TestTakeoverAndBack(t *testing.T) {
	t.Parallel()
	events := make(chan string, 16)
	hook := httptest.NewTLSServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var event struct{ Key string }
		if json.NewDecoder(r.Body).Decode(&event) == nil && event.Key != "" {
			events <- event.Key
		}
	}))
	t.Cleanup(hook.Close)
	v := newMinIOVolume(t, "d1", "MINIO_NOTIFY_WEBHOOK_ENABLE_HOOK=on", "MINIO_NOTIFY_WEBHOOK_ENDPOINT_HOOK="+hook.URL)
	v.writeCertificate("CAs/hook.crt", "CERTIFICATE", hook.Certificate().Raw)
	expect := func(p *harness.Process, want string) {
		t.Helper()
		out, err := v.root.ListObjectsV2(v.ctx, &s3.ListObjectsV2Input{Bucket: aws.String("plain")})
		require.NoError(t, err)
		var keys []string
		for _, o := range out.Contents {
			keys = append(keys, *o.Key)
		}
		if got := strings.Join(keys, " "); got != want {
			t.Fatalf("the bucket has %q, want %q:\n%s", got, want, p.Output())
		}
	}
	const ready = "Hangar is ready"
	p := v.startMinIO()
	v.admin("mb m/plain")
	v.put("plain", "a", "of MinIO")
	v.admin("event add m/plain arn:minio:sqs::HOOK:webhook --event put")
	p.Stop()
	p = v.awaitLog(v.startHangar(), ready)
	v.put("plain", "b", "of Hangar")
	v.await(p, func() bool { return len(events) > 0 })
	if key := <-events; key != "plain/b" { // the takeover itself causes no events
		t.Errorf("the first event is about %s", key)
	}
	p.Stop()
	p = v.startMinIO()
	expect(p, "a")
	p.Stop()
	p = v.awaitLog(v.startHangar(), ready) // MinIO has changed nothing
	expect(p, "a b")
	require.NoError(t, os.Mkdir(v.dir+"/d1/folder", 0o700))
	v.await(p, func() bool {
		_, err := v.root.HeadBucket(v.ctx, &s3.HeadBucketInput{Bucket: aws.String("folder")})
		return err == nil
	})
	p.Stop()

	p = v.startMinIO()
	v.put("plain", "c", "of MinIO")
	v.put("plain", "lost", "of MinIO")
	p.Stop()
	require.NoError(t, os.WriteFile(v.dir+"/d1/plain/lost/xl.meta", []byte("corrupt"), 0o600))
	v.refusesToStart(nil, "MinIO has changed objects", "HANGAR_MINIO_TAKEOVER=again")
	v.refusesToStart([]string{"HANGAR_MINIO_TAKEOVER=again"}, "failed: plain/lost", "HANGAR_MINIO_TAKEOVER=partial")
	p = v.awaitLog(v.startHangar("HANGAR_MINIO_TAKEOVER=partial", "MINIO_NOTIFY_WEBHOOK_ENABLE_HOOK=off"), ready)
	expect(p, "a c")
	v.hangar(6, "At the takeover: notifications of plain not taken over", "minio", "cleanup", "--yes", "--accept-missing")
	aside, err := glob.In(v.dir, "d1/.hangar-2*/credentials.json")
	if _, missing := os.Stat(v.dir + "/d1/plain/a/xl.meta"); errors.Join(err, missing) != nil || len(aside) != 1 {
		t.Errorf("the earlier store: %q, %v; MinIO's files: %v", aside, err, missing)
	}
}

// importUsers imports the users of addUsers into a plain `hangar server` and checks their
// permissions.
func (v *minioVolume) importUsers(from string) {
	v.t.Helper()
	to := harness.Start(v.t)
	defer to.Stop()
	v.hangar(0, "9 imported", "import", from, "--data", to.Dir, "--accept-missing", "--accept-plaintext") // the server has no root key
	if got := v.rights(to.S3); got != wantRights {
		v.t.Errorf("imported from %s: got %s, want %s", from, got, wantRights)
	}
}

// TestMinIOCertificates serves with a certificate that does not name the loopback address.
func TestMinIOCertificates(t *testing.T) {
	t.Parallel()
	v := newMinIOVolume(t, "d1", "MINIO_DEFAULT_BUCKETS=photos")
	public, private, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	template := &x509.Certificate{DNSNames: []string{"minio"}, NotAfter: time.Now().Add(time.Hour)}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	require.NoError(t, err)

	key, err := x509.MarshalPKCS8PrivateKey(private)
	require.NoError(t, err)
	v.writeCertificate("public.crt", "CERTIFICATE", certificate)
	v.writeCertificate("private.key", "PRIVATE KEY", key)
	v.awaitLog(v.startHangar(), "Hangar is ready")
	v.hangar(0, "photos", "bucket", "list")
	v.writeCertificate("public.crt", "CERTIFICATE", []byte("of another server"))
	v.hangar(3, "certificate is not the one in", "bucket", "list")
}

func (v *minioVolume) writeCertificate(name, kind string, content []byte) {
	path := filepath.Join(v.home, ".minio", "certs", name)
	require.NoError(v.t, os.MkdirAll(filepath.Dir(path), 0o700))
	require.NoError(v.t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: content}), 0o600))
}
