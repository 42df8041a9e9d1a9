package differential

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// hiddenListing makes a bucket's objects public, and denies its listing to "*".
func hiddenListing(bucket string) request {
	return call("PUT", bucket, "policy=", fmt.Sprintf(`{"Version":"2012-10-17","Statement":[
		{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::%s/*"},
		{"Effect":"Deny","Principal":"*","Action":"s3:ListBucket","Resource":"arn:aws:s3:::%[1]s"}]}`, bucket[1:]))
}

// TestApplicationAcrossATakeover runs the same seeded application against MinIO throughout, and
// against MinIO and then Hangar.
func TestApplicationAcrossATakeover(t *testing.T) {
	t.Parallel()
	minio, replaced := newVolume(t), newVolume(t)
	minio.serveMinIO()
	replaced.serveMinIO()
	p := pair{minio.store, replaced.store}

	var walks []*walk
	for seed := range seeds(t) {
		w := &walk{random: rand.New(rand.NewPCG(seed, 3)), bucket: fmt.Sprint("/app", seed), versioned: seed%2 == 0, slashes: true}
		p.prepare(t, call("PUT", w.bucket, "", "", "X-Amz-Bucket-Object-Lock-Enabled", fmt.Sprint(w.versioned)))
		walks = append(walks, w)
		p.runApplication(t, w)
	}

	socket := fmt.Sprintf("%s/notify-%d", os.TempDir(), os.Getpid()) // t.TempDir may be too long for a socket
	manager := require.Value(net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket}))(t)
	t.Cleanup(func() {
		require.NoError(t, manager.Close())
		require.NoError(t, os.Remove(socket))
	})
	replaced.serveHangar("NOTIFY_SOCKET="+socket, "MINIO_PROMETHEUS_AUTH_TYPE=public")
	require.NoError(t, manager.SetReadDeadline(time.Now().Add(time.Minute)))
	message := make([]byte, 4096)
	for !bytes.HasPrefix(message, []byte("READY=1")) {
		require.Value(manager.Read(message))(t)
	}

	for _, w := range walks {
		p.runApplication(t, w)
	}
	p.prepare(t, call("PUT", "/extras", "", ""))
	p.testExtras(t)
	testSettingsTable(t, minio, replaced)
	testStoredSlashKeys(t, replaced)
	testHeadAsGet(t, replaced)
	testCurl(t, replaced)
}

// runApplication sets the bucket's policy, as applications do at each start, and sends random requests.
func (p pair) runApplication(t *testing.T, w *walk) {
	p.prepare(t, hiddenListing(w.bucket))
	p.same(t, "an anonymous listing", statusOf(user{}, call("GET", w.bucket, "", "")))
	for range 60 {
		if name, step := w.draw(); !p.same(t, name, step) {
			t.FailNow() // the two buckets differ from here on
		}
	}
	for _, key := range w.present {
		p.same(t, "the public link of "+key, statusOf(user{}, call("GET", w.bucket+"/"+key, "", "")))
	}
}

// testExtras compares the requests of setup scripts, Veeam and Prometheus.
func (p pair) testExtras(t *testing.T) {
	p.prepare(t, call("PUT", "/extras//a//b", "", "x"), call("POST", "/extras", "delete=", "<Delete><Object><Key>/a/b</Key></Object></Delete>"),
		call("PUT", "/extras", "lifecycle=", "<LifecycleConfiguration><Rule><Status>Enabled</Status><NoncurrentVersionExpiration>"+
			"<NewerNoncurrentVersions>3</NewerNoncurrentVersions></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>"))
	p.same(t, "a listing after DeleteObjects", func(s *store) string { return s.describeListing(s.send(root, call("GET", "/extras", "", ""))) })

	p.same(t, "version 4 of the admin API", statusOf(root, call("GET", "/minio/admin/v4/list-users", "", "")))

	elements := regexp.MustCompile(`</?\w+>`)
	for _, file := range []string{"system.xml", "capacity.xml"} {
		p.same(t, "Veeam's "+file, func(s *store) string {
			a := s.send(root, call("GET", "/extras/.system-d26a9498-cb7c-4a87-a44a-8ae204f5ba6c/"+file, "", ""))
			return fmt.Sprint(a.status(), elements.FindAllString(a.body, -1))
		})
	}

	for path, want := range map[string]string{
		"": "minio_cluster_health_capacity_usable_free_bytes ", "/api": `minio_api_requests_total{name="PutObject",type="s3"} `,
		"/cluster/usage/buckets": `minio_cluster_usage_buckets_total_bytes{bucket="extras"} `,
	} {
		if a := p[1].send(user{}, call("GET", "/minio/metrics/v3"+path, "", "")); !strings.Contains(a.body, want) {
			t.Errorf("/minio/metrics/v3%s: %s, want %s in:\n%s", path, a.status(), want, a.body)
		}
	}
}

// testSettingsTable checks that Hangar's table has each setting that MinIO lists. The takeover has
// shown that none of MinIO's defaults counts as a restriction.
func testSettingsTable(t *testing.T, minio, hangar *volume) {
	var exported struct{ Value []byte }
	require.NoError(t, json.Unmarshal(minio.runMC("admin config export root"), &exported))
	// A unit test keeps this page equal to the table, which other modules cannot import.
	table := require.Value(os.ReadFile(harness.Root(t) + "/docs/reference/minio-settings.md"))(t)

	checked := 0
	for line := range strings.Lines(string(exported.Value)) {
		subsystem, pairs, _ := strings.Cut(strings.TrimPrefix(line, "# "), " ")
		for _, key := range regexp.MustCompile(`(?:^| )([a-z0-9_]+)=`).FindAllStringSubmatch(pairs, -1) {
			checked++
			if !regexp.MustCompile("`" + subsystem + `( \w+)* (\*|` + key[1] + ")[ `]").Match(table) {
				t.Errorf("MinIO has the setting %s %s, want it in the table", subsystem, key[1])
			}
		}
	}
	if checked < 200 {
		t.Errorf("MinIO lists %d settings, want at least 200", checked)
	}

	hangar.runMC("admin config reset root scanner")
	hangar.runMC("admin service restart root --wait")
	if out := hangar.runMC("admin config get root site"); !bytes.Contains(out, []byte(`{"key":"region","value":"`+region+`"}`)) {
		t.Errorf("mc admin config get: %s, want the region %s", out, region)
	}
	for change, want := range map[string]string{
		"compression extensions=.html": "success", "api root_access=off": "MINIO_API_ROOT_ACCESS",
		"notify_mysql:1 table=events": "not supported", "scanner sped=slow": "no setting", "site region=" + region: "success",
	} {
		out, err := hangar.mc(t, strings.Fields("admin config set root "+change)...).CombinedOutput()
		if (err == nil) != (want == "success") || !strings.Contains(string(out), want) {
			t.Errorf("mc admin config set %s: %v, want %q:\n%s", change, err, want, out)
		}
	}
}

// testStoredSlashKeys checks that objects and uploads that earlier releases stored under a leading
// slash stay apart from their namesakes.
func testStoredSlashKeys(t *testing.T, v *volume) {
	v.serveHangar("HANGAR_S3_MINIO_REQUESTS=false")
	v.expect(200, root, call("PUT", "/extras//old", "", "slash"), call("PUT", "/extras/old", "", "plain"))
	upload := "uploadId=" + strings.Join(v.send(root, call("POST", "/extras//big", "uploads=", "")).elements("UploadId"), "")

	v.expect(200, root, call("PUT", "/mixed", "", ""), call("PUT", "/mixed//literal/1", "", ""), call("PUT", "/mixed//both/1", "", ""), call("PUT", "/mixed/both/0", "", ""))

	v.serveHangar()
	v.hangar("bucket", "set", "extras", "--leading-slash", "fallback")
	testNewSlashKeys(t, v)
	v.expect(200, root, call("GET", "/extras//big", upload, ""), call("PUT", "/extras/copy", "", "", "X-Amz-Copy-Source", "extras//old"))
	v.expect(204, root, call("DELETE", "/extras//old", "", ""))
	for path, want := range map[string]string{"/extras/copy": "slash", "/extras/old": "plain"} {
		if got := v.send(root, call("GET", path, "", "")).body; got != want {
			t.Errorf("%s has %q, want %q", path, got, want)
		}
	}
	v.hangar("bucket", "set", "extras", "--leading-slash", "drop")
}

// testNewSlashKeys checks that new objects appear in the folders where their application lists them.
func testNewSlashKeys(t *testing.T, v *volume) {
	v.expect(200, root, call("PUT", "/mixed//literal/2", "", ""), call("PUT", "/mixed//both/2", "", ""), call("PUT", "/mixed//new/1", "", ""), call("PUT", "/mixed//bo", "", ""))
	v.expect(409, root, call("DELETE", "/mixed//both/0", "", ""))
	const want = "/bo /both/1 /both/2 /literal/1 /literal/2 /new/1 both/0"
	if got := strings.Join(v.send(root, call("GET", "/mixed", "", "")).elements("Key"), " "); got != want {
		t.Errorf("the bucket has %s, want %s", got, want)
	}

	// A visitor of one folder does not learn which keys exist outside it.
	v.expect(204, root, call("PUT", "/mixed", "policy=", `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::mixed/both/*"},
		{"Effect":"Allow","Principal":"*","Action":"s3:ListBucket","Resource":"arn:aws:s3:::mixed","Condition":{"StringEquals":{"s3:prefix":"both/"}}}]}`))
	v.expect(404, user{}, call("GET", "/mixed//both/1", "", ""), call("GET", "/mixed//both/missing", "", ""))
}

// testHeadAsGet sends the signature of a HEAD with a GET, as a caching proxy does.
func testHeadAsGet(t *testing.T, v *volume) {
	req := require.Value(http.NewRequestWithContext(t.Context(), http.MethodHead, v.url+"/extras/old", nil))(t)
	req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	req = signer.SignV4(*req, root.name, root.secret, "", region)
	req.Method = http.MethodGet
	resp := require.Value(http.DefaultClient.Do(req))(t)
	require.NoError(t, resp.Body.Close())

	if denials := v.hangar("access", "denials"); resp.StatusCode != http.StatusForbidden || !strings.Contains(denials, "signed as HEAD") {
		t.Errorf("got %s, want 403 and the cause in:\n%s", resp.Status, denials)
	}
}

// testCurl uploads with the machine's curl, by a signed PUT and by forms.
func testCurl(t *testing.T, v *volume) {
	curl := func(args ...string) {
		cmd := exec.CommandContext(t.Context(), harness.Program(t, "curl"), append([]string{"-fsS", "--globoff", "--noproxy", "*"}, args...)...)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("curl %s: %v, want success:\n%s", args, err, out)
		}
	}
	file := v.home + "/file"
	require.NoError(t, os.WriteFile(file, []byte("content"), 0o600))
	curl("--aws-sigv4", "aws:amz:"+region+":s3", "-u", root.name+":"+root.secret, "-T", file, v.url+"/extras/curl")

	policy := base64.StdEncoding.EncodeToString([]byte(`{"expiration":"2099-01-01T00:00:00Z","conditions":[{"bucket":"extras"},{"key":"/posted"}]}`))
	for sent, kept := range map[string]bool{"application/pdf": true, "text/html": false, "image/svg+xml": false} {
		curl("-F", "key=/posted", "-F", "policy="+policy, "-F", "AWSAccessKeyId="+root.name, "-F", "signature="+signer.PostPresignSignatureV2(policy, root.secret),
			"-F", "file=@"+file+";type="+sent, v.url+"/extras")
		a := v.send(root, call("GET", "/extras/posted", "", ""))
		if got := a.header.Get("Content-Type"); a.body != "content" || (got == sent) != kept {
			t.Errorf("a posted %s is %s with %q; want its type kept: %t", sent, got, a.body, kept)
		}
	}
}
