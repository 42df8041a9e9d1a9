//go:build compose

package compose

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
)

// watchers are what `make up OBSERVE=yes` starts, but for Grafana, which cannot be
// built from Go alone. Each image has what of its public one the deployment
// relies on: where the program is, as whom it runs, what it may write to.
var watchers = []struct{ service, binary, dockerfile string }{
	{"otel-collector", "COLLECTOR_BIN", `FROM scratch
COPY program /otelcol-contrib
USER 10001:10001
ENTRYPOINT ["/otelcol-contrib"]
CMD ["--config", "/etc/otelcol-contrib/config.yaml"]
`},
	{"jaeger", "JAEGER_BIN", `FROM scratch
COPY program /cmd/jaeger/jaeger-linux
ENV JAEGER_LISTEN_HOST=0.0.0.0
USER 10001
ENTRYPOINT ["/cmd/jaeger/jaeger-linux"]
`},
	{"prometheus", "PROMETHEUS_BIN", `FROM scratch
COPY program /bin/prometheus
COPY --chown=65534:65534 empty /prometheus
WORKDIR /prometheus
USER 65534:65534
VOLUME /prometheus
ENTRYPOINT ["/bin/prometheus"]
CMD ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"]
`},
}

// observed is a deployment that is watched.
type observed struct {
	*deployment
	jaeger, prometheus string // their URLs
	began              time.Time
	blockNodes         int
}

// watch starts the watchers with the configuration that is shipped.
func watch(t *testing.T) *observed {
	t.Helper()
	jaeger, prometheus := freePort(t), freePort(t)
	d := start(t, "OTEL_EXPORTER_OTLP_ENDPOINT=http://otel-collector:4318", "HANGAR_JAEGER_PORT="+jaeger, "HANGAR_PROMETHEUS_PORT="+prometheus)
	var services []string
	for _, w := range watchers {
		d.image(w.service, w.binary, w.dockerfile)
		services = append(services, w.service)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(d.tryCompose(append([]string{"logs", "--no-color", "--tail", "30"}, services...)...))
		}
		t.Log(d.tryCompose(append([]string{"--profile", "observability", "rm", "--stop", "--force"}, services...)...))
	})
	d.compose(append([]string{"--profile", "observability", "up", "-d"}, services...)...)
	return &observed{d, "http://127.0.0.1:" + jaeger, "http://127.0.0.1:" + prometheus, time.Now(), 3}
}

// image makes the image that compose.yaml asks for, unless it is here already.
func (d *deployment) image(service, binary, dockerfile string) {
	d.t.Helper()
	b, err := os.ReadFile(root + "/deploy/compose/compose.yaml")
	require.NoError(d.t, err)
	m := regexp.MustCompile(`(?m)^  ` + service + ":\n(?:    .*\n)*?    image: .*:-(.*)}\"$").FindSubmatch(b)
	if m == nil {
		d.t.Fatalf("compose.yaml names no image of %s", service)
	}
	name := string(m[1])
	if exec.Command("docker", "image", "inspect", name).Run() == nil {
		return
	}
	path := os.Getenv(binary)
	if path == "" {
		d.t.Skipf("there is no image %s, and %s does not say where the program is: see make observe-test", name, binary)
	}
	dir := d.t.TempDir()
	require.NoError(d.t, os.Mkdir(filepath.Join(dir, "empty"), 0o755))
	require.NoError(d.t, os.WriteFile(filepath.Join(dir, "Dockerfile"), []byte(dockerfile), 0o600))
	d.run("cp", path, filepath.Join(dir, "program"))
	d.run("docker", "build", "-q", "-t", name, dir)
	d.t.Cleanup(func() { d.t.Log(d.command("docker", "rmi", "--force", name)) })
}

// TestObserved: whoever watches the deployment with what is shipped finds a
// request in the trace backend, all processes in Prometheus, something in every
// panel of every dashboard, and an alert when processes die.
func TestObserved(t *testing.T) {
	d := watch(t)
	d.aws("mb", "s3://first")
	d.traffic()
	d.await(t, 2*time.Minute, d.scraped)
	t.Run("one request is one trace", func(t *testing.T) {
		d.await(t, 3*time.Minute, func() string { return d.traced("s3.PutObject", isWholePut) })
		d.await(t, time.Minute, func() string { return d.traced("s3.GetObject", isWholeGet) })
	})
	t.Run("nothing fires for a cluster that is well", func(t *testing.T) {
		d.await(t, time.Minute, func() string {
			for name, state := range d.alerts(t) {
				if state == "firing" {
					return name + " fires"
				}
			}
			return ""
		})
	})
	t.Run("two zones die", func(t *testing.T) {
		d.compose("kill", "meta-2", "meta-3")
		d.await(t, 2*time.Minute, func() string { return d.traced("s3.PutObject", failed) })
		d.await(t, time.Minute, func() string {
			if state := d.alerts(t)["HangarProcessDown"]; state == "inactive" {
				return "HangarProcessDown is " + state
			}
			return ""
		})
		d.compose("start", "meta-2", "meta-3")
		d.await(t, 2*time.Minute, d.scraped)
	})
	t.Run("every panel shows something", func(t *testing.T) {
		d.await(t, 5*time.Minute, func() string { return strings.Join(d.emptyPanels(t), "\n") })
	})
	t.Run("added nodes are scraped until they are removed", func(t *testing.T) {
		require.NoError(t, os.WriteFile(d.file("compose.override.yaml"), []byte("services: {grafana: {scale: 0, image: 'hangar-cluster:test'}}"), 0o600))
		for _, d.blockNodes = range []int{4, 3} {
			d.makeUp("OBSERVE=yes", fmt.Sprint("BLOCKS=", d.blockNodes))
			d.await(t, 2*time.Minute, d.scraped)
		}
	})
	t.Run("OBSERVE=no removes the stack", func(t *testing.T) {
		d.makeUp("OBSERVE=no")
		for _, w := range watchers {
			if ids := d.containers(w.service); len(ids) > 0 {
				t.Errorf("%s still has containers: %v", w.service, ids)
			}
		}
	})
}

// await asks until there is no problem.
func (d *observed) await(t *testing.T, limit time.Duration, problem func() string) {
	t.Helper()
	err := require.Poll(t.Context(), func() error {
		text := problem()
		return require.That(text == "", "%s", text)
	}, require.Within(limit), require.Every(time.Second))
	if err != nil {
		t.Errorf("expected complete metrics and traces; %v", err)
	}
}

// traffic makes requests of all kinds until the test ends. Some may fail.
func (d *observed) traffic() {
	ctx, stop := context.WithCancel(context.WithoutCancel(d.t.Context()))
	once := func(o *s3.Options) { o.Retryer = aws.NopRetryer{} }
	bucket := aws.String("first")
	var running sync.WaitGroup
	for worker := range 3 {
		running.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				key := aws.String(fmt.Sprintf("traffic-%d-%d", worker, i%20))
				body := make([]byte, []int{600, 1_200_000}[i%2]) // in a row, in blocks
				_, _ = rand.Read(body)                           // never fails; a block that is there already is not written again
				_, _ = d.sdk.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: key, Body: bytes.NewReader(body)}, once)
				if out, err := d.sdk.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: key}, once); err == nil {
					_, _ = new(bytes.Buffer).ReadFrom(out.Body)
					_ = out.Body.Close()
				}
				_, _ = d.sdk.HeadObject(ctx, &s3.HeadObjectInput{Bucket: bucket, Key: aws.String("not-there")}, once)
				_, _ = d.sdk.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: bucket}, once)
				if i%3 == 0 {
					_, _ = d.sdk.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: bucket, Key: key}, once)
				}
				select { // a machine that tests has other things to do
				case <-ctx.Done():
				case <-time.After(50 * time.Millisecond):
				}
			}
		})
	}
	d.t.Cleanup(func() { stop(); running.Wait() })
}

func (d *observed) get(url string, out any) error {
	resp, err := http.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	return json.NewDecoder(resp.Body).Decode(out)
}

// scraped says which process Prometheus does not reach.
func (d *observed) scraped() string {
	var out struct {
		Data struct {
			ActiveTargets []struct {
				Health, LastError string
				Labels            map[string]string
			}
		}
	}
	if err := d.get(d.prometheus+"/api/v1/targets?state=active", &out); err != nil {
		return err.Error()
	}
	up := map[string]int{}
	for _, target := range out.Data.ActiveTargets {
		if target.Health != "up" {
			return fmt.Sprintf("%s is %s: %s", target.Labels["instance"], target.Health, target.LastError)
		}
		up[target.Labels["service"]]++
	}
	if want := map[string]int{"gateway": 2, "admin": 2, "meta": 3, "blocks": d.blockNodes, "nats": 3}; fmt.Sprint(up) != fmt.Sprint(want) {
		return fmt.Sprintf("%v are up, want %v", up, want)
	}
	return ""
}

// alerts are the rules with their states; all must have been evaluated.
func (d *observed) alerts(t *testing.T) map[string]string {
	t.Helper()
	var out struct {
		Data struct {
			Groups []struct {
				Rules []struct{ Name, Health, State, LastError string }
			}
		}
	}
	require.NoError(t, d.get(d.prometheus+"/api/v1/rules", &out))
	all := map[string]string{}
	for _, g := range out.Data.Groups {
		for _, r := range g.Rules {
			if r.Health == "err" {
				t.Fatalf("%s: %s", r.Name, r.LastError)
			}
			all[r.Name] = r.State
		}
	}
	if len(all) < 15 {
		t.Fatalf("only %d rules are loaded", len(all))
	}
	return all
}

// span is one of a trace in Jaeger.
type span struct {
	ID         string `json:"spanID"`
	Name       string `json:"operationName"`
	Process    string `json:"processID"`
	References []struct {
		RefType string
		SpanID  string
	}
	Tags []struct {
		Key   string
		Value any
	}
	service string
}

func (s span) tag(key string) string {
	for _, t := range s.Tags {
		if t.Key == key {
			return fmt.Sprint(t.Value)
		}
	}
	return ""
}

func (s span) parent() string {
	for _, r := range s.References {
		if r.RefType == "CHILD_OF" {
			return r.SpanID
		}
	}
	return ""
}

// traced looks for a trace of an operation that is as wanted; the last of what is
// wrong with those that there are.
func (d *observed) traced(operation string, wrong func([]span) string) string {
	var out struct {
		Data []struct {
			Spans     []span
			Processes map[string]struct{ ServiceName string }
		}
		Errors []any
	}
	q := url.Values{"service": {"hangar-gateway"}, "operation": {operation}, "limit": {"500"}, "lookback": {"1h"}}
	if err := d.get(d.jaeger+"/api/traces?"+q.Encode(), &out); err != nil || len(out.Errors) > 0 {
		return fmt.Sprint(err, out.Errors)
	}
	problem := "no trace of " + operation
	for _, trace := range out.Data {
		for i, s := range trace.Spans {
			trace.Spans[i].service = trace.Processes[s.Process].ServiceName
		}
		if problem = wrong(trace.Spans); problem == "" {
			return ""
		}
	}
	return problem
}

// isWholePut says what is missing of a PUT into blocks: three replicas of the row
// and of a block, in processes of their own, each down to its disk.
func isWholePut(all []span) string {
	return whole(all, "meta.row > kv.commit", "meta.row > journal.append", "meta.row > journal.sync", "meta.row > badger.apply",
		"blocks.put > segment.append", "blocks.ref > segment.sync", "blocks.ref > badger.commit", "meta.row * 3", "blocks.put * 3")
}

func isWholeGet(all []span) string {
	return whole(all, "meta.row > badger.get", "blocks.get > segment.read", "meta.row * 3", "blocks.get * 1")
}

// whole says what is missing of a trace: one root, the gateway's, which says what
// was asked, and below it all that is in want: "QUESTION * N" is a question that N
// storage processes answered, "QUESTION > NAME" a step that one of them took for it.
func whole(all []span, want ...string) string {
	byID, found, asked := map[string]span{}, map[string]bool{}, map[string]map[string]bool{}
	for _, s := range all {
		byID[s.ID] = s
	}
	roots := 0
	for _, s := range all {
		up, ok := byID[s.parent()]
		switch {
		case s.parent() == "":
			roots++
			for _, key := range []string{"rpc.method", "aws.request_id", "http.response.status_code", "hangar.rounds", "hangar.asked"} {
				if s.tag(key) == "" {
					return fmt.Sprintf("%s says no %s: %v", s.Name, key, s.Tags)
				}
			}
			if s.tag("http.request.body.size")+s.tag("http.response.body.size") == "" {
				return s.Name + " says no size"
			}
		case !ok:
			return s.Name + " has a parent that is not in the trace"
		case up.Name == "ask "+s.Name && up.service == "hangar-gateway" && s.service != up.service:
			if asked[s.Name] == nil {
				asked[s.Name] = map[string]bool{}
			}
			asked[s.Name][s.Process] = true
		}
		for at, steps := s, 0; at.parent() != "" && steps < len(all); steps++ {
			if at = byID[at.parent()]; at.Process == s.Process {
				found[at.Name+" > "+s.Name] = true
			}
		}
	}
	if roots != 1 {
		return fmt.Sprintf("%d roots", roots)
	}
	for question, replicas := range asked {
		for n := range len(replicas) {
			found[fmt.Sprintf("%s * %d", question, n+1)] = true
		}
	}
	for _, name := range want {
		if !found[name] {
			return fmt.Sprintf("no %s in %d spans of one trace", name, len(all))
		}
	}
	return ""
}

// failed: the collector keeps what failed, all of it.
func failed(all []span) string {
	for _, s := range all {
		if s.parent() == "" && s.tag("http.response.status_code") == "503" && s.tag("error.type") != "" {
			return ""
		}
	}
	return "no trace of a request that failed"
}

// quiet are the expressions of which there is nothing as long as nothing is
// wrong, or no layout change under way.
var quiet = []string{
	"hangar_health_ok == 0",
	"sum by (operation, kind) (rate(hangar_rpc_errors_total[5m]))",
	"max by (service) (hangar_admin_layout_partitions)",
	"max by (service) (hangar_admin_layout_partitions_done)",
}

// emptyPanels are the expressions of all dashboards of which Prometheus has had
// nothing since the test began.
func (d *observed) emptyPanels(t *testing.T) (empty []string) {
	t.Helper()
	files, err := glob.In(root, "deploy/observability/dashboards/*.json")
	require.NoError(t, err)
	n := 0
	for _, file := range files {
		b, err := os.ReadFile(file)
		require.NoError(t, err)
		var board struct {
			Title  string
			Panels []struct {
				Title   string
				Targets []struct{ Expr string }
			}
		}
		require.NoError(t, json.Unmarshal(b, &board))
		for _, panel := range board.Panels {
			for _, target := range panel.Targets {
				n++
				if !slices.Contains(quiet, target.Expr) && !d.shows(t, target.Expr) {
					empty = append(empty, fmt.Sprintf("%s, %s: %s", board.Title, panel.Title, target.Expr))
				}
			}
		}
	}
	if n < 50 {
		t.Fatalf("only %d expressions in %d files", n, len(files))
	}
	return empty
}

// shows reports whether an expression has had a value since the test began.
func (d *observed) shows(t *testing.T, expr string) bool {
	t.Helper()
	var out struct {
		Status, Error string
		Data          struct {
			Result []struct{ Values [][2]any }
		}
	}
	q := url.Values{"query": {expr}, "start": {fmt.Sprint(d.began.Unix())}, "end": {fmt.Sprint(time.Now().Unix())}, "step": {"15"}}
	require.NoError(t, d.get(d.prometheus+"/api/v1/query_range?"+q.Encode(), &out))
	if out.Status != "success" {
		t.Fatalf("%s: %s", expr, out.Error)
	}
	for _, series := range out.Data.Result {
		for _, v := range series.Values {
			if v[1] != "NaN" {
				return true
			}
		}
	}
	return false
}
