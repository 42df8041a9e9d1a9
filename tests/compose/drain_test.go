//go:build compose

package compose

import (
	"bufio"
	"crypto/rand"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// beginUpload starts an upload that trickles until finish is called, which checks its result.
func (d *deployment) beginUpload() (finish func()) {
	const size = 1 << 20
	t := d.t
	signed := require.Value(s3.NewPresignClient(d.sdk).PresignPutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: aws.String(rand.Text())}))(t)
	body, sender := io.Pipe()
	req := require.Value(http.NewRequestWithContext(t.Context(), http.MethodPut, signed.URL, body))(t)
	req.ContentLength = size

	hurry, result := make(chan struct{}), make(chan error, 1)
	go func() {
		var err error
		for sent := 0; sent < size && err == nil; sent += 1024 {
			_, err = sender.Write(make([]byte, 1024))
			select {
			case <-hurry:
			case <-time.After(time.Second):
			}
		}
		sender.CloseWithError(err)
	}()
	go func() {
		resp, err := d.sdk.Options().HTTPClient.Do(req)
		if err == nil {
			defer resp.Body.Close()
			err = require.That(resp.StatusCode == http.StatusOK, "the long upload got %s", resp.Status)
		}
		result <- err
	}()

	return func() {
		close(hurry)
		if err := <-result; err != nil {
			t.Error(err)
		}
	}
}

// makeUpWhileDraining runs make up, and finishes an upload after the fourth line of progress.
func (d *deployment) makeUpWhileDraining(finish func(), progress string, options ...string) {
	d.t.Helper()
	cmd := d.prepare("make", append(d.makeArgs("up"), options...)...)
	output := require.Value(cmd.StdoutPipe())(d.t)
	cmd.Stderr = cmd.Stdout
	require.NoError(d.t, cmd.Start())

	const reports = 4
	var printed string
	for lines := bufio.NewScanner(output); lines.Scan(); {
		printed += lines.Text() + "\n"
		if strings.Contains(lines.Text(), progress) && strings.Count(printed, progress) == reports {
			finish()
		}
	}
	if err := cmd.Wait(); err != nil || strings.Count(printed, progress) < reports {
		d.t.Fatalf("want make up to wait for the upload, got error %v and:\n%s", err, printed)
	}
}

func TestDeploymentDrainsGateways(t *testing.T) {
	d := newHosts(t, 1)[0]
	d.makeUp("HANGAR_S3_BIND=0.0.0.0", "HOSTS="+d.hostIP)
	d.connect()
	d.seed()

	finish := d.beginUpload()
	d.underLoad("a changed setting", func() { d.makeUpWhileDraining(finish, "waits for its transfers", "HANGAR_S3_LENIENT=true") })

	before := d.gateways()
	d.run("sed", "-i", "/^HANGAR_S3_LENIENT=/d", d.file(".env"))
	d.underLoad("a changed setting, with Compose alone", func() { d.compose("up", "-d") })
	if slices.Equal(before, d.gateways()) {
		t.Error("docker compose up has kept the gateways")
	}
}

func TestDeploymentServesWithoutNATS(t *testing.T) {
	d := newHosts(t, 1)[0]
	d.makeUp("HANGAR_S3_BIND=0.0.0.0", "HOSTS="+d.hostIP)
	d.connect()
	check := d.seed()

	d.underLoad("each gateway opens its direct connections", func() {
		for range 4 * len(d.gateways()) {
			check()
		}
	})
	d.compose("stop", "nats-1", "nats-2", "nats-3")
	for _, id := range d.gateways() {
		d.run("docker", "exec", id, "/gateway", "health")
	}
	check()
}
