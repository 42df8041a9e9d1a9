package helm

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/features"
)

const (
	receiverPort = "4318"
	loadStarted  = "the load has started"
)

// inPod skips the test unless it runs in the client pod.
func inPod(t *testing.T) features.Deployment {
	t.Helper()
	ip := os.Getenv("CLIENT_POD_IP")
	if ip == "" {
		t.Skip("the other tests run this one in a pod")
	}
	return features.Deployment{Data: "/tmp", Web: "https://hangar:3902", ClientIP: ip}
}

// TestInPodServices waits until the Services accept connections. kube-proxy routes a Service some time
// after its pods are ready, and Helm does not wait for that.
func TestInPodServices(t *testing.T) {
	inPod(t)
	for _, address := range []string{"hangar:3900", "hangar-admin:3903"} {
		require.Eventually(t, address+" accepts connections", func() error {
			conn, err := net.DialTimeout("tcp", address, 5*time.Second)
			if err != nil {
				return err
			}
			return conn.Close()
		}, require.Within(timeout))
	}
}

func TestInPodFeatures(t *testing.T) {
	d := inPod(t)
	features.Run(t, features.Listen(t, net.JoinHostPort(d.ClientIP, receiverPort)), d)
}

// TestInPodLoad writes and reads objects without retries until its standard input ends. It then
// reads the objects of this run and of all earlier runs.
func TestInPodLoad(t *testing.T) {
	c, ctx, bucket := inPod(t).Client(t), t.Context(), "load"
	earlier, err := os.ReadFile("acknowledged")
	if os.IsNotExist(err) {
		_, err = c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: &bucket})
	}
	require.NoError(t, err)

	keys := strings.Fields(string(earlier))
	content := func(i int) []byte { return bytes.Repeat([]byte(keys[i]), []int{5000, 10}[i%2]) } // in a block, or inline
	stop := make(chan error, 1)
	go func() { _, err := io.Copy(io.Discard, os.Stdin); stop <- err }()
	tick := time.Tick(200 * time.Millisecond)

	for first := len(keys); len(stop) == 0; <-tick {
		i := len(keys)
		keys = append(keys, rand.Text())
		if _, err = c.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &keys[i], Body: bytes.NewReader(content(i))}); err != nil {
			keys = keys[:i]
		} else {
			err = features.CheckObject(ctx, c, bucket, keys[i/2], content(i/2))
		}
		if err != nil {
			t.Errorf("%s: %v", time.Now().Format(time.TimeOnly), err)
		}

		if i == first {
			fmt.Println(loadStarted)
		}
	}

	require.NoError(t, <-stop)
	require.NoError(t, os.WriteFile("acknowledged", []byte(strings.Join(keys, "\n")), 0o600))
	for i, key := range keys {
		require.NoError(t, features.CheckObject(ctx, c, bucket, key, content(i)))
	}
	t.Logf("%d objects so far", len(keys))
}

// TestInPodCertificate waits until S3 is served with the certificate on standard input.
func TestInPodCertificate(t *testing.T) {
	config := inPod(t).Client(t).Options().HTTPClient.(*http.Client).Transport.(*http.Transport).TLSClientConfig
	want, err := io.ReadAll(os.Stdin)
	require.NoError(t, err)
	require.Eventually(t, "the renewed certificate", func() error {
		conn, err := tls.Dial("tcp", "hangar:3900", config)
		require.NoError(t, err)
		defer conn.Close()
		if got := conn.ConnectionState().PeerCertificates[0]; !bytes.Equal(got.Raw, want) {
			return fmt.Errorf("the gateway still has the certificate that expires on %v", got.NotAfter)
		}
		return nil
	}, require.Within(timeout))
}
