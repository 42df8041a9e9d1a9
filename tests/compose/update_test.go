//go:build compose

package compose

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/features"
	"hangar.example/hangar.git/tests/harness"
)

// underLoad runs a step while clients write, read, list and delete without retries.
func (d *deployment) underLoad(name string, step func()) {
	d.t.Helper()
	client := s3.New(d.sdk.Options(), func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
	ctx, stop := context.WithCancel(d.t.Context())
	var workers sync.WaitGroup
	var rounds [2]int

	for i, size := range []int{600, 200_000} { // stored inline, and in a block
		workers.Go(func() {
			for tick := time.Tick(100 * time.Millisecond); ctx.Err() == nil; <-tick {
				if err := useObject(d.t.Context(), client, size); err != nil {
					d.t.Errorf("%s, at %s: %v", name, time.Now().Format(time.TimeOnly), err)
				}
				rounds[i]++
			}
		})
	}
	defer func() {
		stop()
		workers.Wait()
		d.t.Logf("%s: %d requests", name, 4*(rounds[0]+rounds[1]))
	}()
	step()
}

func useObject(ctx context.Context, client *s3.Client, size int) error {
	bucket, key, body := harness.Bucket, rand.Text(), make([]byte, size)
	rand.Read(body)
	if _, err := client.PutObject(ctx, &s3.PutObjectInput{Bucket: &bucket, Key: &key, Body: bytes.NewReader(body)}); err != nil {
		return err
	}
	if err := features.CheckObject(ctx, client, bucket, key, body); err != nil {
		return err
	}

	list, err := client.ListObjectsV2(ctx, &s3.ListObjectsV2Input{Bucket: &bucket, Prefix: &key})
	if err != nil {
		return err
	}
	if len(list.Contents) != 1 {
		return fmt.Errorf("%s is not listed", key)
	}
	_, err = client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: &bucket, Key: &key})
	return err
}

// seed stores an object, and returns a function that checks it.
func (d *deployment) seed() (check func()) {
	_, err := d.sdk.CreateBucket(d.t.Context(), &s3.CreateBucketInput{Bucket: aws.String(harness.Bucket)})
	require.NoError(d.t, err)
	photo := storePhoto(d.t, d.sdk, "seed")
	return func() { photo.check(d.t, d.sdk) }
}

// newRootKey writes a key that the containers' user can read.
func (d *deployment) newRootKey(path string) string {
	d.run(root+"/bin/hangar", "seal", "key", "new", path)
	require.NoError(d.t, os.Chmod(path, 0o644))
	return path
}

func TestDeploymentReconfiguration(t *testing.T) {
	d := start(t)
	check := d.seed()
	for setting, service := range map[string]string{"HANGAR_META_CACHE_MIB": "meta-2", "HANGAR_S3_MAX_REQUESTS": "gateway"} {
		d.underLoad("invalid "+setting, func() {
			before := d.containers(service)
			for range 2 { // the second attempt must not stop a second zone
				if out, err := d.command("make", d.makeArgs("up", setting+"=many")...); err == nil || !strings.Contains(out, setting) {
					t.Errorf("make up does not report the invalid %s: %s", setting, out)
				}
			}
			if !slices.Equal(before, d.containers(service)) {
				t.Errorf("%s was replaced", service)
			}
			d.makeUp(setting + "=")
		})
	}
	d.underLoad("a root key, and a setting of all services", func() {
		before := slices.Concat(d.containers("nats"), d.containers("meta"), d.containers("blocks"))
		d.makeUp("HANGAR_LOG_FORMAT=text", "HANGAR_SEAL_KEY_FILE="+d.newRootKey(filepath.Join(d.dir, "root key")))
		if slices.ContainsFunc(d.containers(""), func(id string) bool { return slices.Contains(before, id) }) {
			t.Error("a container still has the old settings")
		}
	})
	d.checkNothingIsReplaced()
	out, err := d.sdk.PutObject(t.Context(), &s3.PutObjectInput{Bucket: aws.String(harness.Bucket), Key: new("secret"), Body: strings.NewReader("text")})
	require.NoError(t, err)
	if out.ServerSideEncryption == "" {
		t.Error("objects are stored in plaintext")
	}
	d.underLoad("certificate renewal", d.renewCertificates)
	check()

	d.compose("stop", "balancer")
	if code := d.run("docker", "inspect", "-f", "{{.State.ExitCode}}", d.containers("balancer")[0]); strings.TrimSpace(code) != "0" {
		t.Errorf("the balancer did not stop by itself: exit code %s", code)
	}
}

// checkNothingIsReplaced alternates between Compose alone and make up.
func (d *deployment) checkNothingIsReplaced() {
	before := d.containers("")
	if out := d.compose("up", "-d"); !slices.Equal(before, d.containers("")) {
		d.t.Errorf("docker compose up replaced containers although nothing changed: %s", out)
	}

	kept := ""
	if !strings.Contains(d.compose("--help"), "--dry-run") {
		kept = "[^g]" // make up then always replaces the gateways
	}
	before = d.containers(kept)
	if out := d.makeUp(); !slices.Equal(before, d.containers(kept)) {
		d.t.Errorf("make up replaced containers although nothing changed: %s", out)
	}
}

func (d *deployment) renewCertificates() {
	serial := func() string {
		conn, err := tls.Dial("tcp", strings.TrimPrefix(d.access.S3Endpoint, "https://"), &tls.Config{InsecureSkipVerify: true})
		require.NoError(d.t, err)
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0].SerialNumber.String()
	}

	before := serial()
	d.compose("run", "--rm", "-T", "secrets", "--renew")
	require.Eventually(d.t, "the balancer serves the renewed certificate", func() error {
		if serial() == before {
			return errors.New("the serial number is unchanged")
		}
		return nil
	}, require.Within(2*time.Minute))
}

func TestDeploymentScaling(t *testing.T) {
	d := start(t)
	check := d.seed()
	for _, step := range []struct {
		options                string
		meta, blocks, gateways int
	}{
		{"META=4", 4, 3, 2}, {"BLOCKS=5", 4, 5, 2}, {"META=3", 3, 5, 2}, {"BLOCKS=3", 3, 3, 2},
		{"SCALE=4", 3, 3, 4}, {"SCALE=1", 3, 3, 1}, {"ZONES=4", 4, 4, 1},
	} {
		d.underLoad(step.options, func() { d.makeUp(step.options) })
		d.checkSize(map[string]int{"meta": step.meta, "blocks": step.blocks, "gateway": step.gateways})
		check()
	}
}

// checkSize compares the containers, and the nodes that store partitions, with the wanted numbers.
func (d *deployment) checkSize(want map[string]int) {
	d.t.Helper()
	var layout adminv2.ClusterLayout
	require.NoError(d.t, json.Unmarshal([]byte(d.hangar("layout", "show", "--json")), &layout))
	storing := map[string]int{}
	for _, role := range layout.Roles {
		storing[role.Service] += min(role.StoredPartitions, 1)
	}
	for service, n := range want {
		if got := len(d.containers(service)); got != n || service != "gateway" && storing[service] != n {
			d.t.Errorf("%s has %d containers, of which %d store data; want %d", service, got, storing[service], n)
		}
	}
}

func TestDeploymentUpgradeKeepsVolumes(t *testing.T) {
	d := newDeployment(t)
	d.checkOutRelease(previousRelease)
	d.makeUp("ZONES=4")
	d.connect()
	check := d.seed()

	d.checkOut()
	balancer := d.containers("balancer")
	finish := d.beginUpload()
	d.underLoad("the upgrade", func() { d.makeUpWhileDraining(finish, "finish their requests", "HANGAR_MAX_FEATURE_LEVEL=20") })
	if !slices.Equal(balancer, d.containers("balancer")) {
		t.Error("the upgrade replaced the balancer")
	}
	check()
	d.checkSize(map[string]int{"meta": 4, "blocks": 4, "gateway": 2})
	if status := d.hangar("status"); strings.Contains(status, previousRelease) || !strings.Contains(status, "level 20") {
		t.Errorf("want new processes at feature level 20:\n%s", status)
	}
	d.underLoad("the feature level rises, and a zone leaves", func() { d.makeUp("HANGAR_MAX_FEATURE_LEVEL=", "ZONES=3", "DECOMMISSION=yes") })
	check()
	d.checkSize(map[string]int{"meta": 3, "blocks": 3})
}

// TestDeploymentFeatures starts a fresh checkout with Compose alone. It compiles in a container, so
// it needs a registry, or local images in HANGAR_GO_IMAGE and HANGAR_BALANCER_IMAGE.
func TestDeploymentFeatures(t *testing.T) {
	if name, _ := composeCommand(nil); name != "docker" {
		t.Skip("Compose 1 needs make up")
	}
	web := freePort(t)
	d := newDeployment(t, "HANGAR_WEB_PORT="+web)
	d.checkOut()
	hostAddress := func(network string) string {
		// After its first start, Docker reports no gateway for the default bridge. That is the first address.
		config := d.run("docker", "network", "inspect", "-f", "{{with index .IPAM.Config 0}}{{or .Gateway .Subnet}}{{end}}", network)
		config = strings.TrimSpace(config)
		if subnet, err := netip.ParsePrefix(config); err == nil {
			return subnet.Addr().Next().String()
		}
		return config
	}
	receiver := features.Listen(t, hostAddress("bridge")+":0")
	settings := "HANGAR_SEAL_KEY_FILE=secrets/shared/root.key\n"
	for name, value := range features.TraceSettings(receiver.Addr) {
		settings += name + "=" + value + "\n"
	}
	if os.Getuid() != 0 {
		settings += fmt.Sprintf("HANGAR_UID=%d\n", os.Getuid())
	}
	override := fmt.Sprintf("services: {admin-1: &admin {environment: {HANGAR_EVENT_TARGETS: %q}}, admin-2: *admin}", features.EventTargets(receiver.Addr))
	require.NoError(t, os.WriteFile(d.file(".env"), []byte(settings), 0o600))
	require.NoError(t, os.WriteFile(d.file("compose.override.yaml"), []byte(override), 0o600))
	d.newRootKey(d.file("secrets/shared/root.key"))

	d.compose("up", "-d", "--build")
	d.compose("run", "--rm", "-T", "hangar", "health")
	// Docker forwards connections to 127.0.0.1 from the host's address on the container's network.
	features.Run(t, receiver, features.Deployment{Data: d.secrets, Web: "https://127.0.0.1:" + web, ClientIP: hostAddress("hangar-test_outside")})
}
