//go:build compose

package compose

import (
	"bytes"
	"crypto/rand"
	"net/url"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestObservedRequestIDs starts the profile without any other setting, and looks up every request.
func TestObservedRequestIDs(t *testing.T) {
	port := freePort(t)
	d := &observed{deployment: start(t, "HANGAR_JAEGER_PORT="+port), jaeger: "http://127.0.0.1:" + port}
	d.seed()
	for _, w := range watchers[:2] {
		d.image(w.service, w.binary, w.dockerfile)
	}
	d.compose("--profile", "observability", "up", "-d", "otel-collector", "jaeger")
	d.makeUp() // must keep the monitoring that it has not started

	require.Eventually(t, "the gateways to find the collector", func() error {
		d.putBlock()
		return d.findTrace("{}")
	}, require.Every(time.Second))

	var ids []string
	for tick := time.Tick(time.Second); len(ids) < 100; <-tick {
		ids = append(ids, d.putBlock())
	}
	for _, id := range ids {
		require.Eventually(t, "the trace of request "+id, func() error { return d.findTrace(`{"aws.request_id":"` + id + `"}`) })
	}
}

// putBlock uploads an object that needs a block, and returns the request id.
func (d *deployment) putBlock() string {
	key := rand.Text()
	out, err := d.sdk.PutObject(d.t.Context(), &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: &key, Body: bytes.NewReader(bytes.Repeat([]byte(key), 4000))})
	require.NoError(d.t, err)
	id, _ := middleware.GetRequestIDMetadata(out.ResultMetadata)
	return id
}

// findTrace succeeds if Jaeger has a trace with these tags across gateway, metadata and block services.
// The storage nodes must name their zone and id.
func (d *observed) findTrace(tags string) error {
	var found struct {
		Data []struct {
			Processes map[string]struct {
				ServiceName string
				Tags        []struct{ Key string }
			}
		}
	}
	if err := d.get(d.jaeger+"/api/traces?service=hangar-gateway&tags="+url.QueryEscape(tags), &found); err != nil {
		return err
	}

	services := map[string]bool{}
	for _, trace := range found.Data {
		for _, process := range trace.Processes {
			keys := map[string]bool{}
			for _, tag := range process.Tags {
				keys[tag.Key] = true
			}
			services[process.ServiceName] = keys["hangar.zone"] && keys["service.instance.id"]
		}
	}
	return require.That(services["hangar-meta"] && services["hangar-blocks"], "%d traces have the services %v", len(found.Data), services)
}
