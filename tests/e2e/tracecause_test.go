package e2e

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// sendSigned sends a request with header name and value pairs, and returns its status and request
// id. Without a secret the request is not signed.
func sendSigned(t *testing.T, service, secret, method, url string, body []byte, headers ...string) (status int, id string) {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, url, bytes.NewReader(body))
	require.NoError(t, err)
	if secret != "" {
		req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
		key := aws.Credentials{AccessKeyID: harness.AccessKey, SecretAccessKey: secret}
		require.NoError(t, v4.NewSigner().SignHTTP(t.Context(), key, req, "UNSIGNED-PAYLOAD", service, "hangar", time.Now()))
	}

	for pair := range slices.Chunk(headers, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	resp, err := http.DefaultClient.Do(req)
	require.NoError(t, err)
	resp.Body.Close()
	return resp.StatusCode, cmp.Or(resp.Header.Get("X-Amz-Request-Id"), resp.Header.Get("X-Request-Id"))
}

// awaitRequest returns the span that has a request id, and the id of its trace.
func (c *spans) awaitRequest(t *testing.T, id string) (trace string, root span) {
	t.Helper()
	require.Eventually(t, "the span of request "+id, func() error {
		c.mu.Lock()
		defer c.mu.Unlock()
		for trace = range c.traces {
			for _, root = range c.traces[trace] {
				if id != "" && root.attrs["aws.request_id"]+root.attrs["k2v.request_id"] == id {
					return nil
				}
			}
		}
		return errors.New("not exported")
	})
	return trace, root
}

const callerSpan = "00f067aa0ba902b7"

func newTraceparent(flags string) (trace []byte, header string) {
	trace = make([]byte, 16)
	rand.Read(trace)
	return trace, fmt.Sprintf("00-%x-%s-%s", trace, callerSpan, flags)
}

func TestTraceparentNeedsASecretKey(t *testing.T) {
	t.Parallel()
	c := collect(t)
	s := harness.Start(t, c.env()...)
	object, item := s.S3+"/"+harness.Bucket+"/k", s.K2V+"/"+harness.Bucket+"/p?sort_key=s"
	presigned, err := s3.NewPresignClient(harness.SDK(s.S3)).PresignPutObject(t.Context(), &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: new("k")})
	require.NoError(t, err)

	for name, tc := range map[string]struct {
		service, secret, url, flags string
		status                      int
		want                        string
	}{
		"S3":                {"s3", harness.SecretKey, object, "01", 200, "continued"},
		"K2V":               {"k2v", harness.SecretKey, item, "01", 204, "continued"},
		"missing bucket":    {"s3", harness.SecretKey, s.S3 + "/missing/k", "01", 404, "continued"},
		"not sampled":       {"s3", harness.SecretKey, object, "00", 200, "linked"},
		"presigned":         {"s3", "", presigned.URL, "01", 200, "linked"},
		"malformed":         {"s3", harness.SecretKey, object, "zz", 200, "ignored"},
		"anonymous":         {"s3", "", object, "01", 403, "ignored"},
		"wrong secret":      {"s3", "wrong", object, "01", 403, "ignored"},
		"K2V, wrong secret": {"k2v", "wrong", item, "01", 403, "ignored"},
	} {
		callerTrace, header := newTraceparent(tc.flags)
		status, id := sendSigned(t, tc.service, tc.secret, http.MethodPut, tc.url, []byte("x"), "traceparent", header, "Expect", "100-continue")
		trace, root := c.awaitRequest(t, id)
		got := "ignored"

		c.mu.Lock()
		if trace == fmt.Sprintf("%x", callerTrace) && root.parent == callerSpan {
			got = "continued"
		} else if bytes.Contains(c.raw, callerTrace) {
			got = "linked"
		}
		c.mu.Unlock()

		if signer := root.attrs["aws.auth.account.access_key"]; (signer == harness.AccessKey) != (status != http.StatusForbidden) {
			t.Errorf("%s: the span has the access key %q, with the status %d", name, signer, status)
		}
		if got != tc.want || status != tc.status || (root.attrs["hangar.error_code"] != "") != (status >= 400) {
			t.Errorf("%s: %d, %s; want %d, %s; span %+v", name, status, got, tc.status, tc.want, root)
		}
	}
}

func TestXRayHeaderContinuesATrace(t *testing.T) {
	t.Parallel()
	c := collect(t)
	s := harness.Start(t, c.env()...)
	for name, tc := range map[string]struct {
		secret, fields      string
		continued, recorded bool
	}{
		"sampled":       {harness.SecretKey, ";Parent=" + callerSpan + ";Sampled=1;Lineage=a87bd80c:1", true, false},
		"not sampled":   {harness.SecretKey, ";Parent=" + callerSpan + ";Sampled=0", false, false},
		"load balancer": {harness.SecretKey, "", false, true},
		"wrong secret":  {"wrong", ";Parent=" + callerSpan + ";Sampled=1", false, false},
	} {
		caller, _ := newTraceparent("01")
		xray := fmt.Sprintf("1-%x-%x", caller[:4], caller[4:])
		_, id := sendSigned(t, "s3", tc.secret, http.MethodPut, s.S3+"/"+harness.Bucket+"/k", nil, "X-Amzn-Trace-Id", "Root="+xray+tc.fields)
		trace, root := c.awaitRequest(t, id)
		continued := trace == fmt.Sprintf("%x", caller) && root.parent == callerSpan
		if recorded := root.attrs["aws.xray.trace_id"] == xray; continued != tc.continued || recorded != tc.recorded {
			t.Errorf("%s: got continued %t and recorded %t, want %t and %t", name, continued, recorded, tc.continued, tc.recorded)
		}
	}
}

func TestOnlySampledRequestsBecomeExemplars(t *testing.T) {
	t.Parallel()
	c, ops := collect(t), harness.FreeAddr(t)
	s := harness.Start(t, append(c.env(), "OTEL_TRACES_SAMPLER=parentbased_always_off", "HANGAR_OPS_ADDR="+ops)...)
	object := s.S3 + "/" + harness.Bucket + "/k"
	_, header := newTraceparent("01")
	sendSigned(t, "s3", "wrong", http.MethodGet, object, nil, "traceparent", header)
	_, id := sendSigned(t, "s3", harness.SecretKey, http.MethodPut, object, nil, "traceparent", header)
	trace, _ := c.awaitRequest(t, id)
	if forced := c.named("s3.GetObject"); len(forced) > 0 {
		t.Errorf("a wrong signature forced sampling: %v", forced)
	}

	for _, endpoint := range []string{"http://" + ops, s.Admin} {
		req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, endpoint+"/metrics", nil)
		require.NoError(t, err)
		req.Header.Set("Accept", "application/openmetrics-text; version=1.0.0")
		resp, err := http.DefaultClient.Do(req)
		require.NoError(t, err)

		text, err := io.ReadAll(resp.Body)
		require.NoError(t, errors.Join(err, resp.Body.Close()))
		var histograms []string
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, `# {trace_id="`+trace+`"}`) {
				histograms = append(histograms, line[:strings.Index(line, "_request_duration")])
			} else if strings.Contains(line, "trace_id") {
				t.Errorf("an exemplar without a trace: %s", line)
			}
		}

		if !slices.Equal(slices.Compact(histograms), []string{"hangar_rpc", "hangar_s3"}) {
			t.Errorf("%s has exemplars in %v", endpoint, histograms)
		}
	}
}

func TestUnavailableNamesFailedNodes(t *testing.T) {
	t.Parallel()
	for _, service := range harness.Size([]string{"meta"}, []string{"meta", "blocks"}) {
		c := collect(t)
		cluster := harness.StartClusterOn(t, t.TempDir(), c.env(), "--gateways", "1")
		var killed []string
		for _, name := range []string{service + "-2", service + "-3"} {
			id, err := os.ReadFile(filepath.Join(cluster.Dir, name, "node-id"))
			require.NoError(t, err)
			killed = append(killed, strings.Split(string(id), "\n")[1])
			cluster.Signal(name, syscall.SIGKILL)
		}

		slices.Sort(killed)
		status, id := sendSigned(t, "s3", harness.SecretKey, http.MethodPut, cluster.S3[0]+"/"+harness.Bucket+"/k", content(1, 100_000))
		if _, root := c.awaitRequest(t, id); status != http.StatusServiceUnavailable || !root.failed || root.attrs["hangar.failed_nodes"] != strings.Join(killed, ",") {
			t.Errorf("without the %s nodes %v: status %d, span %+v", service, killed, status, root)
		}

		log, err := os.ReadFile(filepath.Join(cluster.Dir, "gateway-1.log"))
		require.NoError(t, err)
		if !slices.ContainsFunc(strings.Split(string(log), "\n"), func(line string) bool {
			return strings.Contains(line, id) && strings.Contains(line, fmt.Sprintf(`failed_nodes="%v"`, killed))
		}) {
			t.Errorf("no log line of request %s names %v:\n%s", id, killed, log)
		}
	}
}

// TestCollectorKeepsSlowAndContinuedTraces stalls a download for longer than the collector waits
// for the rest of a trace.
func TestCollectorKeepsSlowAndContinuedTraces(t *testing.T) {
	t.Parallel()
	path := os.Getenv("COLLECTOR_BIN")
	if path == "" {
		t.Skip("COLLECTOR_BIN is not set: see make trace-test")
	}

	kept, listen := collect(t), harness.FreeAddr(t)
	collector := harness.Run(t, nil, path, "--config", shippedBut(t, "otel-collector.yaml", [][2]string{
		{"0.0.0.0:4318", listen}, {"0.0.0.0:4317", harness.FreeAddr(t)},
		{"otlp_grpc", "otlp_http"}, {`"jaeger:4317"`, `"` + kept.http.URL + `", compression: none`},
		{"decision_wait: 5m", "decision_wait: 2s"}, {"root_received: 10s", "root_received: 1s"}, {"sampling_percentage: 5}", "sampling_percentage: 0}"},
		{"service:\n", "service:\n  telemetry: {metrics: {level: none}}\n"},
	}))

	require.Eventually(t, "the collector starts", func() error { return containsText(collector.Output(), "Everything is ready") })
	s := harness.Start(t, append(exportTo("http://"+listen), "HANGAR_TRACE_RATE=0")...)
	require.NoError(t, put(t.Context(), harness.SDK(s.S3), "film", content(1, 64<<20))) // more than socket buffers hold
	_, header := newTraceparent("01")
	sendSigned(t, "s3", "", http.MethodGet, s.S3, nil, "traceparent", header)
	_, continued := sendSigned(t, "s3", harness.SecretKey, http.MethodHead, s.S3+"/"+harness.Bucket, nil, "traceparent", header)
	film, err := harness.SDK(s.S3).GetObject(t.Context(), &s3.GetObjectInput{Bucket: new(harness.Bucket), Key: new("film")})
	require.NoError(t, err)

	time.Sleep(5 * time.Second) // the stall
	_, err = io.Copy(io.Discard, film.Body)
	require.NoError(t, errors.Join(err, film.Body.Close()))
	stalled, _ := middleware.GetRequestIDMetadata(film.ResultMetadata)
	kept.awaitRequest(t, stalled)
	kept.awaitRequest(t, continued)
	if anonymous := kept.named("s3.ListBuckets"); len(anonymous) > 0 {
		t.Errorf("the collector kept a fast anonymous request: %v", anonymous)
	}
}
