//go:build compose

package compose

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// box is a container of the all-in-one image.
type box struct {
	d    *deployment // runs the docker commands
	name string
}

// newBox starts an unprivileged container on a network, as in docs/guide/add-machine.md. The given
// options are passed to docker run, and the given command follows the image name.
func newBox(d *deployment, network, host string, options []string, command ...string) box {
	d.t.Helper()
	b := box{d, "hangar-test-" + host}
	image := strings.Replace(minioImage(d.t), "hangar-minio:", "hangar:", 1)
	d.t.Cleanup(func() {
		if d.t.Failed() {
			out, _ := d.command("docker", "logs", "--tail", "40", b.name)
			d.t.Logf("log of %s:\n%s", host, out)
		}
		b.destroy()
	})

	args := []string{"run", "-d", "--name", b.name, "--hostname", host, "--network", network, "-v", b.name + ":/data", "--read-only", "--cap-drop", "ALL"}
	d.run("docker", append(append(append(args, options...), image), command...)...)
	d.says("Ctrl-C stops it.", 1, "docker", "logs", b.name)
	return b
}

func (b box) destroy() {
	_, _ = b.d.command("docker", "rm", "-f", b.name) // the container may not exist
	_, _ = b.d.command("docker", "volume", "rm", b.name)
}

// hangar returns the docker arguments that run a hangar command in the container.
func (b box) hangar(args ...string) []string {
	return append([]string{"exec", b.name, "hangar"}, args...)
}

func (b box) endpoint() string {
	address := b.d.run("docker", "inspect", "-f", "{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}", b.name) // it has one network
	return "http://" + strings.TrimSpace(address) + ":3900"
}

// says waits until a command's output contains the given text exactly the given number of times.
func (d *deployment) says(text string, times int, name string, args ...string) {
	d.t.Helper()
	require.Eventually(d.t, fmt.Sprintf("%v says %q %d times", args, text, times), func() error {
		if out, _ := d.command(name, args...); strings.Count(out, text) != times {
			return errors.New(out)
		}
		return nil
	}, require.Within(2*time.Minute))
}

// photo is a test object of several blocks.
type photo struct {
	key     string
	content []byte
}

func storePhoto(t *testing.T, c *s3.Client, key string) photo {
	t.Helper()
	p := photo{key, make([]byte, 3<<20)}
	_, _ = rand.Read(p.content) // never fails
	require.Eventually(t, key+" is written", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: &p.key, Body: bytes.NewReader(p.content)})
		return err
	}, require.Within(2*time.Minute))
	return p
}

func (p photo) check(t *testing.T, c *s3.Client) {
	t.Helper()
	var got []byte
	require.Eventually(t, p.key+" is read", func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		out, err := c.GetObject(ctx, &s3.GetObjectInput{Bucket: aws.String(harness.Bucket), Key: &p.key})
		if err != nil {
			return err
		}
		defer out.Body.Close()
		got, err = io.ReadAll(out.Body)
		return err
	}, require.Within(2*time.Minute))

	if !bytes.Equal(got, p.content) {
		t.Fatalf("%s came back different", p.key)
	}
}

// TestJoinContainers joins two containers to a first container. The test then destroys the first
// container, and restarts one of the other two with its original join command. Reads and writes
// must continue.
func TestJoinContainers(t *testing.T) {
	minioImage(t) // skips without Docker
	const network = "hangar-test-homes"
	d := &deployment{t: t, environ: os.Environ()}
	d.run("docker", "network", "create", network)
	t.Cleanup(func() { _ = exec.Command("docker", "network", "rm", network).Run() })
	cellar := newBox(d, network, "cellar", []string{
		"-e", "HANGAR_DEFAULT_ACCESS_KEY=" + harness.AccessKey, "-e", "HANGAR_DEFAULT_SECRET_KEY=" + harness.SecretKey, "-e", "HANGAR_DEFAULT_BUCKET=" + harness.Bucket,
	})
	before := storePhoto(t, harness.SDK(cellar.endpoint()), "before")
	join := func(host string) box {
		return newBox(d, network, host, nil, strings.Fields(d.run("docker", cellar.hangar("invite")...))[1:]...)
	}
	attic, office := join("attic"), join("office")
	d.says("buckets, keys and layout", 3, "docker", attic.hangar("machine", "list")...)
	require.Eventually(t, "three copies are staged", func() error { // the control state has just moved
		_, err := d.command("docker", attic.hangar("layout", "config", "--copies", "3")...)
		return err
	}, require.Within(2*time.Minute))
	d.run("docker", attic.hangar("layout", "apply", "--yes", "--wait")...)

	cellar.destroy()
	d.run("docker", "restart", office.name)
	d.says("Ctrl-C stops it.", 2, "docker", "logs", office.name)
	before.check(t, harness.SDK(office.endpoint()))
	storePhoto(t, harness.SDK(attic.endpoint()), "after").check(t, harness.SDK(office.endpoint()))
}

// TestJoinTheDeployment adds a container, as a fourth zone, to a cluster of separate processes. The
// container can reach only the load balancer. The container must keep working when the zone of the
// NATS server that invited it dies, and is finally decommissioned.
func TestJoinTheDeployment(t *testing.T) {
	minioImage(t)
	port := freePort(t)
	d := start(t, "HANGAR_JOIN_PORT="+port, "HANGAR_LOG_LEVEL=INFO")
	const program = root + "/bin/hangar"
	hangar := func(args ...string) []string { return append(args, "--data", d.secrets) }
	_, err := d.sdk.CreateBucket(t.Context(), &s3.CreateBucketInput{Bucket: aws.String(harness.Bucket)})
	require.NoError(t, err)
	before := storePhoto(t, d.sdk, "before")

	line := strings.Fields(d.run(program, hangar("invite", "--address", "balancer:3901")...))[1:]
	require.Eventually(t, "the published port leads to a NATS server", func() error {
		c, err := tls.Dial("tcp", "127.0.0.1:"+port, &tls.Config{InsecureSkipVerify: true})
		if err == nil {
			c.Close()
		}
		return err
	}, require.Within(2*time.Minute))
	attic := newBox(d, "hangar-test_outside", "attic", nil, line...)
	there := harness.SDKWithKey(attic.endpoint(), d.access.AccessKey, d.access.SecretKey)
	d.run(program, hangar("layout", "apply", "--yes", "--wait")...)
	d.says("replicated data", 1, program, hangar("machine", "list")...)
	before.check(t, there)
	d.says("=healthy", 1, "docker", "inspect", "-f", "={{.State.Health.Status}}", attic.name)

	zone := []string{"nats-1", "meta-1", "blocks-1"}
	d.compose(append([]string{"kill"}, zone...)...)
	after := storePhoto(t, there, "without zone 1")
	after.check(t, d.sdk)
	d.compose(append([]string{"start"}, zone...)...)

	require.Eventually(t, "the attic is taken out", func() error {
		_, err := d.command(program, hangar("machine", "remove", "attic", "--yes")...)
		return err
	}, require.Within(2*time.Minute))
	d.says("was removed from its cluster", 1, "docker", "logs", attic.name)
	before.check(t, d.sdk)
	after.check(t, d.sdk)
	if logs := d.compose("logs", "--no-color", "nats-1", "nats-2", "nats-3"); strings.Contains(logs, "iolation") {
		t.Errorf("NATS has refused a message:\n%s", logs)
	}
}
