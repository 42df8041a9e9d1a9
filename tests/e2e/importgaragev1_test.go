package e2e

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/client/k2v"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// asGarage1 serves only the /v1 API of a real Garage 2, without the fields that Garage 1 lacks.
// No package registry has a binary of Garage 1.
func asGarage1(t *testing.T, admin string) string {
	newer := regexp.MustCompile(`"(created|expiration|expired)":\s*[^,]*,`)
	proxy := httputil.NewSingleHostReverseProxy(require.Value(url.Parse(admin))(t))
	proxy.ModifyResponse = func(r *http.Response) error {
		defer r.Body.Close()
		body, err := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(newer.ReplaceAll(body, nil)))
		r.Header.Del("Content-Length")
		return err
	}

	mux := http.NewServeMux()
	mux.Handle("/v1/", proxy)
	mux.HandleFunc("DELETE /v1/key", func(w http.ResponseWriter, r *http.Request) { // Garage 2 has dropped this call
		r.Method = http.MethodPost
		r.URL.Path = "/v2/DeleteKey"
		proxy.ServeHTTP(w, r)
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"code":"InvalidRequest","message":"Bad request: Unknown API endpoint"}`, http.StatusBadRequest)
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return server.URL
}

func TestImportFromGarage1SkipsUnacceptableItems(t *testing.T) {
	t.Parallel()
	g, to, ctx := startGarage(t), harness.Start(t), harness.Context(t)
	k := g.post("CreateKey", `{"name":"app","allow":{"createBucket":true}}`)
	require.Value(k.s3(g.s3).CreateBucket(ctx, &s3.CreateBucketInput{Bucket: new("backup")}))(t)
	require.Value(k.s3(g.s3).PutObject(ctx, &s3.PutObjectInput{Bucket: new("backup"), Key: new("file"), Body: strings.NewReader("x")}))(t)
	long := strings.Repeat("a", 2000)
	require.NoError(t, k.items(t, g.k2v).InsertBatch(ctx, []k2v.Insert{
		{PartitionKey: long, SortKey: "a"}, {PartitionKey: "b", SortKey: long}, {PartitionKey: "b", SortKey: "large", Value: make([]byte, 2<<20)},
		{PartitionKey: "inbox", SortKey: "a", Value: []byte("1")},
	}))
	require.Until(t, "Garage to count three partitions", func() bool {
		return len(require.Value(k.items(t, g.k2v).ReadIndex(ctx, k2v.IndexQuery{}))(t).Partitions) == 3
	})

	run := func(exit int, want string, args ...string) {
		t.Helper()
		cmd := exec.CommandContext(ctx, harness.Bin(t, "hangar"), append([]string{"--data", to.Dir, "import", g.s3}, args...)...)
		cmd.Env = append(harness.Environ(), importState(to), "GARAGE_ADMIN_TOKEN="+harness.AdminToken, "AWS_ACCESS_KEY_ID="+k.AccessKeyID, "AWS_SECRET_ACCESS_KEY="+k.SecretAccessKey)
		if out, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != exit || !strings.Contains(string(out), want) {
			t.Fatalf("import %s: %v, want exit code %d and %q:\n%s", args, err, exit, want, out)
		}
	}
	for range 2 {
		run(6, "3 K2V items not copied", "--garage-admin", asGarage1(t, g.admin), "--garage-k2v", g.k2v)
	}
	if got, want := garageView(t, &garageNode{t, to.S3, to.Admin, to.K2V}, k), garageView(t, g, k); got != want {
		t.Errorf("Hangar has:\n%swant as in Garage:\n%s", got, want)
	}
	run(0, "backup", "backup", "--back") // finds the bucket by its creation time
}
