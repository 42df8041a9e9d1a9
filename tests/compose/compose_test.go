//go:build compose

// Package compose tests the deployment of containers as it is shipped: what its
// clients see while a zone dies, gateways come and gateways are restarted.
package compose

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

const root = "../.."

// deployment is a running cluster of containers.
type deployment struct {
	t       *testing.T
	dir     string // a copy of the checkout, so that tests leave the developer's .env alone
	secrets string
	environ []string
	access  struct{ S3Endpoint, AccessKey, SecretKey, AdminEndpoint, AdminToken string }
	sdk     *s3.Client
	retries atomic.Int64 // of sdk

	engine *engine // of its host; nil for this machine
	hostIP string
}

func freePort(t *testing.T) string {
	t.Helper()
	_, port, err := net.SplitHostPort(harness.FreeAddr(t))
	require.NoError(t, err)
	return port
}

// start runs make up in a new checkout. environ adds to its environment.
func start(t *testing.T, environ ...string) *deployment {
	t.Helper()
	d := newDeployment(t, environ...)
	d.checkOut()
	d.makeUp()
	d.connect()
	return d
}

// client makes a client that repeats what may be repeated.
func (d *deployment) client() {
	pem, err := os.ReadFile(filepath.Join(d.secrets, "ca.crt"))
	require.NoError(d.t, err)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pem)
	h := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}}}
	d.t.Cleanup(h.CloseIdleConnections)
	d.sdk = s3.New(s3.Options{
		BaseEndpoint: aws.String(d.access.S3Endpoint), Region: "hangar", UsePathStyle: true, HTTPClient: counted{h, &d.retries},
		Credentials: credentials.NewStaticCredentialsProvider(d.access.AccessKey, d.access.SecretKey, ""),
		Retryer: retry.NewStandard(func(o *retry.StandardOptions) {
			o.MaxAttempts = 10
			o.RateLimiter = ratelimit.None
			o.MaxBackoff = 2 * time.Second
		}),
	})
}

// counted counts the answers that are no success.
type counted struct {
	client *http.Client
	failed *atomic.Int64
}

func (c counted) Do(r *http.Request) (*http.Response, error) {
	resp, err := c.client.Do(r)
	if err != nil || resp.StatusCode >= http.StatusInternalServerError {
		c.failed.Add(1)
	}
	return resp, err
}

// prepare returns a command for the deployment's host.
func (d *deployment) prepare(name string, args ...string) *exec.Cmd {
	cmd := exec.Command(name, args...)
	if d.engine != nil {
		cmd = exec.Command("nsenter", append([]string{"--net=/run/netns/" + d.engine.namespace, name}, args...)...)
	}
	cmd.Env = d.environ
	return cmd
}

func (d *deployment) command(name string, args ...string) (string, error) {
	out, err := d.prepare(name, args...).CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("%s %s: %w: %s", name, strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

func (d *deployment) run(name string, args ...string) string {
	d.t.Helper()
	out, err := d.command(name, args...)
	require.NoError(d.t, err)
	return out
}

// composeCommand is how Docker Compose is called here.
func composeCommand(args []string) (name string, all []string) {
	if exec.Command("docker", "compose", "version").Run() == nil {
		return "docker", append([]string{"compose"}, args...)
	}
	return "docker-compose", args
}

func (d *deployment) compose(args ...string) string {
	d.t.Helper()
	name, all := d.composeArgs(args)
	return d.run(name, all...)
}

func (d *deployment) tryCompose(args ...string) string {
	name, all := d.composeArgs(args)
	out, err := d.command(name, all...)
	if err != nil {
		return err.Error()
	}
	return out
}

// aws runs the command line client.
func (d *deployment) aws(args ...string) string {
	d.t.Helper()
	env := []string{
		"AWS_ACCESS_KEY_ID=" + d.access.AccessKey, "AWS_SECRET_ACCESS_KEY=" + d.access.SecretKey,
		"AWS_DEFAULT_REGION=hangar", "AWS_CA_BUNDLE=" + filepath.Join(d.secrets, "ca.crt"), "AWS_MAX_ATTEMPTS=10",
		"AWS_RETRY_MODE=standard", "HOME=" + d.secrets,
	}
	return harness.Command(d.t, env, "aws", append([]string{"--endpoint-url", d.access.S3Endpoint, "s3"}, args...)...)
}

func TestDeployment(t *testing.T) {
	d := start(t, "HANGAR_LOG_LEVEL=DEBUG")
	file := filepath.Join(t.TempDir(), "file")
	content := make([]byte, 9<<20)
	_, _ = rand.Read(content) // never fails
	require.NoError(t, os.WriteFile(file, content, 0o600))
	d.aws("mb", "s3://first")
	d.roundTrip(file, content, "before")

	t.Run("a zone dies", func(t *testing.T) {
		d.compose("kill", "nats-2", "meta-2", "blocks-2", "admin-2")
		d.roundTrip(file, content, "without-zone-2")
		if got := d.aws("ls", "s3://first/"); strings.Count(got, "\n") != 2 {
			t.Errorf("listed %s", got)
		}
		d.compose("start", "nats-2", "meta-2", "blocks-2", "admin-2")
	})
	t.Run("gateways come", func(t *testing.T) {
		d.compose("up", "-d", "--no-recreate", "--scale", "gateway=4")
		d.allServe(t, 4)
	})
	t.Run("gateways are restarted", d.restartGateways)
	t.Run("nothing was refused on NATS, nothing was given away", d.logs)
	t.Run("NATS loses its data", func(t *testing.T) {
		d.loseNATS()
		d.roundTrip(file, content, "restored")
		if got := d.aws("ls", "s3://first/before"); !strings.Contains(got, "before") {
			t.Errorf("after the restore: %s", got)
		}
	})
}

// loseNATS empties the NATS servers and runs make restore-control.
func (d *deployment) loseNATS() {
	d.t.Helper()
	d.compose("stop", "gateway")
	d.compose("stop", "meta-1", "meta-2", "meta-3", "blocks-1", "blocks-2", "blocks-3", "admin-1", "admin-2")
	d.compose("rm", "--stop", "--force", "nats-1", "nats-2", "nats-3")
	d.run("docker", "volume", "rm", "hangar-test_nats-1", "hangar-test_nats-2", "hangar-test_nats-3")
	d.run("make", d.makeArgs("restore-control")...)
}

// roundTrip writes an object and reads it back.
func (d *deployment) roundTrip(file string, content []byte, key string) {
	d.t.Helper()
	d.aws("cp", "--quiet", file, "s3://first/"+key)
	back := file + ".back"
	d.aws("cp", "--quiet", "s3://first/"+key, back)
	got, err := os.ReadFile(back)
	require.NoError(d.t, err)
	if !bytes.Equal(got, content) {
		d.t.Errorf("%s came back different", key)
	}
}

func (d *deployment) gateways() []string { return strings.Fields(d.compose("ps", "-q", "gateway")) }

// allServe sends requests until each of n gateways has answered some.
func (d *deployment) allServe(t *testing.T, n int) {
	t.Helper()
	ids := d.gateways()
	if len(ids) != n {
		t.Fatalf("%d gateways, want %d", len(ids), n)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	for idle := ids; len(idle) > 0; {
		if ctx.Err() != nil {
			t.Fatalf("%d of %d gateways get no requests", len(idle), n)
		}
		for range 20 {
			_, err := d.sdk.HeadObject(ctx, &s3.HeadObjectInput{Bucket: aws.String("first"), Key: aws.String("before")})
			require.NoError(t, err)
		}
		var still []string
		for _, id := range idle {
			if !served(ctx, d.address(id)) {
				still = append(still, id)
			}
		}
		idle = still
	}
}

// address of a container on the network inside.
func (d *deployment) address(id string) string {
	return strings.TrimSpace(d.run("docker", "inspect", "-f", `{{(index .NetworkSettings.Networks "hangar-test_inside").IPAddress}}`, id))
}

// served reports whether a gateway has answered S3 requests.
func served(ctx context.Context, addr string) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+":3905/metrics", nil)
	if err != nil {
		return false
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return false
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	return err == nil && bytes.Contains(b, []byte(`hangar_s3_requests_total{operation="HeadObject"`))
}

// restartGateways restarts one after the other while a client writes and reads.
func (d *deployment) restartGateways(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	var requests int
	d.retries.Store(0)
	go func() {
		for i := 0; ctx.Err() == nil; i++ {
			if err := d.once(t.Context(), fmt.Sprintf("during-%d", i)); err != nil {
				done <- err
				return
			}
			requests += 2
		}
		done <- nil
	}()
	for _, id := range d.gateways() {
		d.run("docker", "restart", "-t", "60", id)
		for ctx.Err() == nil {
			if _, err := d.command("docker", "exec", id, "/gateway", "health"); err == nil {
				break
			}
		}
	}
	stop()
	if err := <-done; err != nil {
		t.Errorf("a request failed: %v", err)
	}
	t.Logf("%d requests, %d attempts had to be repeated", requests, d.retries.Load())
	if requests < 20 {
		t.Errorf("only %d requests", requests)
	}
}

func (d *deployment) once(ctx context.Context, key string) error {
	body := []byte(strings.Repeat(key, 1000))
	if _, err := d.sdk.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String("first"), Key: aws.String(key), Body: bytes.NewReader(body)}); err != nil {
		return err
	}
	out, err := d.sdk.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String("first"), Key: aws.String(key)})
	if err != nil {
		return err
	}
	defer out.Body.Close()
	got, err := io.ReadAll(out.Body)
	if err == nil && !bytes.Equal(got, body) {
		err = fmt.Errorf("%s came back different", key)
	}
	return err
}

// logs looks for what must not be there: refusals by NATS, and secrets.
func (d *deployment) logs(t *testing.T) {
	all := d.compose("logs", "--no-color")
	if !strings.Contains(all, `"DEBUG"`) {
		t.Error("these are not the debug logs")
	}
	for line := range strings.Lines(all) {
		if strings.Contains(line, "iolation") {
			t.Errorf("refused: %s", line)
		}
	}
	secret := map[string]string{"secret key": d.access.SecretKey, "admin token": d.access.AdminToken}
	files, err := glob.In(d.secrets, "*", "*")
	require.NoError(t, err)
	for _, f := range files {
		b, err := os.ReadFile(f)
		require.NoError(t, err)
		switch ext := filepath.Ext(f); {
		case ext == ".password" || ext == ".secret" || ext == ".token":
			secret[f] = strings.TrimSpace(string(b))
		case filepath.Base(f) == "tls.key":
			secret[f] = strings.Split(string(b), "\n")[1]
		}
	}
	if len(secret) < 10 {
		t.Fatalf("only %d secrets are known", len(secret))
	}
	for name, s := range secret {
		if strings.Contains(all, s) {
			t.Errorf("%s is in the logs", name)
		}
	}
}
