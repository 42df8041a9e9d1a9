package e2e

import (
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

func refusesWrongTargets(t *testing.T, from, to *side) {
	var followed atomic.Bool
	elsewhere := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { followed.Store(true) }))
	defer elsewhere.Close()

	redirecting := httptest.NewServer(http.RedirectHandler(elsewhere.URL, http.StatusTemporaryRedirect))
	defer redirecting.Close()

	key, good, dead := to.key(), to.endpoint()+"/"+to.bucket, newWire(t, to.endpoint())
	dead.cut()
	for _, c := range []struct {
		key       aws.Credentials
		url, want string
	}{
		{aws.Credentials{}, good, "set AWS_ACCESS_KEY_ID"},
		{aws.Credentials{AccessKeyID: key.AccessKeyID, SecretAccessKey: "not-the-secret"}, good, "SignatureDoesNotMatch"},
		{key, to.endpoint() + "/missing", "NoSuchBucket"},
		{key, to.endpoint(), "must be a URL such as"},
		{key, strings.Replace(good, "://", "://id:not-the-secret@", 1), "without credentials"},
		{key, dead.URL + "/bucket", "cannot be reached"},
		{key, redirecting.URL + "/bucket", "redirect (307), which is not followed"},
		{key, from.endpoint() + "/" + from.bucket, "is this bucket itself"},
	} {
		out, err := from.try(c.key, "add", c.url)
		if err == nil {
			t.Errorf("the target %s is taken", c.url)
		}
		if !strings.Contains(out, c.want) || strings.Contains(out, "not-the-secret") {
			t.Errorf("of the target %s it is not said %q, or a secret is: %s", c.url, c.want, out)
		}
	}

	if followed.Load() {
		t.Error("a redirect was followed")
	}
	private := httptest.NewUnstartedServer(newWire(t, to.endpoint()).Config.Handler)
	private.Config.ErrorLog = log.New(io.Discard, "", 0)
	private.StartTLS()
	defer private.Close()

	if out, err := from.try(key, "add", private.URL+"/"+to.bucket); err == nil || !strings.Contains(out, "certificate") {
		t.Errorf("a target with an unknown certificate: %s", out)
	}
	authority := filepath.Join(t.TempDir(), "ca.pem")
	writeFile(t, authority, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: private.Certificate().Raw}))
	from.put("by-tls", "x")
	from.replicateOver(&wire{Server: private}, to, "--target-ca", authority)
	from.agree(to, false, "by TLS")
	if out, err := to.try(from.key(), "add", from.endpoint()+"/"+from.bucket); err == nil || !strings.Contains(out, "loses writes") {
		t.Errorf("both ways without versions: %s", out)
	}

	for _, command := range [][]string{{"replicate", "list"}, {"replicate", "status"}, {"bucket", "info"}} {
		env := []string{"HANGAR_ADMIN_ENDPOINT=" + from.admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}
		if out := harness.Command(t, env, harness.Bin(t, "hangar"), append(command, from.bucket, "--json")...); strings.Contains(out, key.SecretAccessKey) {
			t.Errorf("hangar %v shows the secret", command)
		}
	}
}

// waitsForTheTarget checks that replication catches up after the target has hung, been full, and
// rejected the access key.
func waitsForTheTarget(t *testing.T, from, to *side) {
	w := from.replicate(to)
	from.awaitState("current")
	hanging, release := make(chan struct{}, 1000), make(chan struct{})
	w.disturb(func(_ http.ResponseWriter, r *http.Request) bool {
		hanging <- struct{}{}
		select {
		case <-release:
		case <-r.Context().Done():
		}
		return false
	})
	from.put("first", "12345")
	<-hanging
	for i := range 20 {
		from.put(fmt.Sprint(i), "12345")
	}
	if status := from.await("behind", func(s targetStatus) bool { return s.BehindSeconds > 0 }); status.Waiting != 21 || status.BehindBytes != 105 {
		t.Errorf("while the target hangs: %+v", status)
	}
	w.join()
	close(release)
	from.agree(to, true, "after the target hung")

	quota := func(bytes string) {
		env := []string{"HANGAR_ADMIN_ENDPOINT=" + to.admin, "HANGAR_ADMIN_TOKEN=" + harness.AdminToken}
		harness.Command(t, env, harness.Bin(t, "hangar"), "bucket", "set-quotas", to.bucket, "--max-size", bytes)
	}
	blocked := func(why string) {
		t.Helper()
		from.await("blocked: "+why, func(s targetStatus) bool { return s.State == "blocked" && strings.Contains(s.Problem, why) })
	}
	quota("1kB")
	from.put("large", string(content(1, 5000)))
	blocked("the target is full")
	w.disturb(func(w http.ResponseWriter, _ *http.Request) bool {
		refuseWith(w, http.StatusForbidden, "InvalidAccessKeyId")
		return true
	})
	blocked("InvalidAccessKeyId")
	if out, err := from.try(aws.Credentials{}, "compare"); err == nil || !strings.Contains(out, "InvalidAccessKeyId") {
		t.Errorf("compare says %s", out)
	}
	quota("none")
	w.join()
	from.agree(to, true, "after the target was full")
}

func goesOnWithParts(t *testing.T, from, to *side) {
	w := from.replicate(to)
	var firsts atomic.Int64
	var cut atomic.Bool
	w.disturb(func(_ http.ResponseWriter, r *http.Request) bool {
		switch part := r.URL.Query().Get("partNumber"); {
		case part == "1":
			firsts.Add(1)
		case cut.Load(), part == "2":
			cut.Store(true)
			panic(http.ErrAbortHandler)
		}
		return false
	})

	from.putParts("film", 2)
	from.awaitState("blocked")
	w.disturb(func(_ http.ResponseWriter, r *http.Request) bool {
		switch part := r.URL.Query().Get("partNumber"); {
		case part == "1":
			firsts.Add(1)
		case part == "3" && cut.Swap(false): // this object alone fails, once
			panic(http.ErrAbortHandler)
		}
		return false
	})

	from.agree(to, true, "after the line was cut")
	left, err := to.ListMultipartUploads(to.ctx, &s3.ListMultipartUploadsInput{Bucket: &to.bucket})
	require.NoError(t, err)
	if firsts.Load() != 1 || len(left.Uploads) > 0 {
		t.Errorf("the first part was sent %d times, and %d uploads are left", firsts.Load(), len(left.Uploads))
	}
}

func keepsToTheLimit(t *testing.T, from, to *side) {
	from.put("large", string(content(1, 500_000)))
	from.replicatePaused(to)
	from.awaitState("paused")
	if to.keys() != "" {
		t.Error("something is sent at an hour when nothing may be")
	}

	began := time.Now()
	from.says("at most 2 Mbit/s", "limit", "2Mbit")
	from.awaitState("current")
	if took := time.Since(began); took < 1800*time.Millisecond {
		t.Errorf("4 Mbit took %v at 2 Mbit/s", took)
	}
	from.agree(to, true, "under a limit")
}

func TestConsoleReplicates(t *testing.T) {
	t.Parallel()
	s := sharedServer(t)
	from := sideOn(t, s, "console-original", withVersions)
	to := sideOn(t, s, "console-copy", withVersions)
	from.put("file", "text")
	p := openConsole(t, s)
	p.script(`location.hash = '#/buckets/` + bucketID(t, s, from.bucket) + `'`)
	p.press("Replicate to another store")
	p.shows("Bucket of the other store")
	p.script(fmt.Sprintf(`const [url, key, secret] = document.querySelectorAll('dialog input'); url.value = %q; key.value = %q; secret.value = %q`,
		s.S3+"/"+to.bucket, harness.AccessKey, harness.SecretKey))
	p.tab.Fill("Only keys that begin with", "fi")
	p.press("Replicate")
	p.shows("keeps every version")
	p.shows("prefix fi")
	p.tab.CheckLayout("replication")
	from.agree(to, true, "after the console's order")
	p.press("End")
	p.shows("Existing copies are kept")
	p.press("End")
	p.shows("The bucket is not copied to another store")
}
