//go:build compose

package compose

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/features"
	"hangar.example/hangar.git/tests/harness"
)

func joinOptions(first *deployment, zone int) []string {
	return []string{"JOIN=" + first.file("hangar-join.tar"), fmt.Sprint("ZONE=", zone)}
}

// startMakeUp runs make up in the background.
func (d *deployment) startMakeUp(options ...string) <-chan error {
	result := make(chan error, 1)
	go func() {
		_, err := d.command("timeout", slices.Concat([]string{"20m", "make"}, d.makeArgs("up"), options)...)
		result <- err
	}()
	return result
}

// writeDuring writes objects without retries before, during and after a step. It returns a function that
// checks all acknowledged objects on a host.
func (d *deployment) writeDuring(step func()) (check func(*deployment)) {
	t := d.t
	client := s3.New(d.sdk.Options(), func(o *s3.Options) { o.Retryer = aws.NopRetryer{} })
	written := map[string][]byte{}
	var acknowledged, failed atomic.Int64
	var writer sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer writer.Wait()
	defer stop()

	writer.Go(func() {
		for tick := time.Tick(250 * time.Millisecond); ctx.Err() == nil; <-tick {
			key := rand.Text()
			body := bytes.Repeat([]byte(key), []int{10, 4000}[len(written)%2]) // inline, or in a block
			if _, err := client.PutObject(t.Context(), &s3.PutObjectInput{Bucket: new(harness.Bucket), Key: &key, Body: bytes.NewReader(body)}); err != nil {
				failed.Add(1)
				continue
			}
			written[key] = body
			acknowledged.Add(1)
		}
	})
	awaitWrites := func() {
		want := acknowledged.Load() + 20
		require.Until(t, "20 more acknowledged writes", func() bool { return acknowledged.Load() >= want })
	}
	awaitWrites()
	step()
	awaitWrites()

	return func(reader *deployment) {
		t.Logf("%d writes were acknowledged, and %d failed", acknowledged.Load(), failed.Load())
		for key, body := range written {
			require.NoError(t, features.CheckObject(t.Context(), reader.sdk, harness.Bucket, key, body))
		}
	}
}

// switchOff cuts the link first, so that the other hosts see no closed connections.
func (d *deployment) switchOff() {
	d.run("ip", "link", "set", "eth0", "down")
	d.run("docker", append([]string{"kill"}, d.running()...)...)
}

// checkFirstHostMayFail covers the host on which the cluster was created.
func checkFirstHostMayFail(hosts []*deployment) {
	t := hosts[0].t
	check := hosts[1].writeDuring(hosts[0].switchOff)
	check(hosts[2])
	if out, err := hosts[2].command(root+"/bin/hangar", "--data", hosts[2].secrets, "zone", "can-stop", "zone-3"); err == nil {
		t.Errorf("want no second zone to stop, got: %s", out)
	}
	require.Eventually(t, "the control state to accept a change", func() error {
		_, err := hosts[2].command(root+"/bin/hangar", "--data", hosts[2].secrets, "key", "create", "during-outage")
		return err
	}, require.Every(time.Second))
}

func TestDeploymentOnThreeHosts(t *testing.T) {
	disk := t.TempDir() // first, so that it outlasts the cluster
	hosts := newHosts(t, 3)
	first := hosts[0]
	receiver := features.Listen(t, clientIP+":0")
	first.newRootKey(first.file("secrets/shared/root.key"))
	options := []string{zoneHosts, "HANGAR_SEAL_KEY_FILE=secrets/shared/root.key", "HANGAR_EVENT_TARGETS=" + features.EventTargets(receiver.Addr)}
	for name, value := range features.TraceSettings(receiver.Addr) {
		options = append(options, name+"="+value)
	}
	for _, service := range []string{"S3", "WEB", "ADMIN"} {
		options = append(options, "HANGAR_"+service+"_BIND="+first.hostIP)
	}

	first.makeUp(options...)
	hosts[1].refusesUp("not an address of this host", joinOptions(first, 3)...)
	second := hosts[1].startMakeUp(append(joinOptions(first, 2), "HANGAR_ZONE_2_DIR="+disk)...)
	third := hosts[2].startMakeUp(append(joinOptions(first, 3), "HANGAR_ZONE_PORTS=published")...)
	require.NoError(t, errors.Join(<-second, <-third))
	for _, d := range hosts {
		d.connect()
	}
	checkData := first.seed()
	features.Run(t, receiver, features.Deployment{Data: first.secrets, Web: "https://" + lan + "1:3902", ClientIP: clientIP})

	hosts[1].underLoad("SCALE=3", func() { hosts[1].makeUp("SCALE=3") })
	if got := len(hosts[1].containers("gateway")); got != 3 {
		t.Errorf("the second host has %d gateways, want 3", got)
	}

	checkFirstHostMayFail(hosts)
	first.run("ip", "link", "set", "eth0", "up")
	first.run("docker", append([]string{"start"}, first.containers("(nats|admin|meta|blocks|gateway|balancer|forward)")...)...) // as at a boot
	first.awaitHealthy()
	checkData()

	hosts[1].replaceHost(hosts[2], 2)
	photo := storePhoto(t, hosts[1].sdk, "after-replacement")
	photo.check(t, first.sdk)
}

func (d *deployment) awaitHealthy() {
	require.Eventually(d.t, "the cluster to be healthy", func() error {
		_, err := d.command(root+"/bin/hangar", "--data", d.secrets, "health", "--strict")
		return err
	}, require.Every(time.Second), require.Within(3*time.Minute))
}

// replaceHost wipes the host, and follows "Replace a lost disk or host" of the manual.
func (d *deployment) replaceHost(remaining *deployment, zone int) {
	d.run("make", d.makeArgs("clean", "DATA_TOO=yes")...)
	d.checkOut() // make clean has removed the binaries
	if out := remaining.makeUp(); !strings.Contains(out, "A zone is not fully up") {
		d.t.Errorf("want a warning of the lost nodes, got:\n%s", out)
	}
	d.makeUp(joinOptions(remaining, zone)...)

	d.hangar("recover", "--yes")

	var status adminv2.ClusterStatus
	require.NoError(d.t, json.Unmarshal([]byte(d.hangar("status", "--json")), &status))
	for _, n := range status.Nodes {
		if n.IsUp && n.Duty == adminv2.DutyNone || !n.IsUp && n.Role != nil {
			d.t.Errorf("node %s of %s: got up %t and duty %q, want the new nodes in place of the lost ones", n.ID, n.Zone, n.IsUp, n.Duty)
		}
	}
}

func TestDeploymentGrowsToThreeHosts(t *testing.T) {
	hosts := newHosts(t, 3)
	first := hosts[0]
	first.makeUp("HANGAR_S3_BIND=0.0.0.0", "HOSTS="+first.hostIP)
	first.connect()
	first.seed()

	check := first.writeDuring(func() {
		handover := first.startMakeUp(zoneHosts)
		require.Eventually(t, "the join file", func() error {
			_, err := os.Stat(first.file("hangar-join.tar"))
			return err
		}, require.Within(10*time.Minute))
		second := hosts[1].startMakeUp(joinOptions(first, 2)...)
		third := hosts[2].startMakeUp(joinOptions(first, 3)...)
		require.NoError(t, errors.Join(<-handover, <-second, <-third))
	})

	if left := first.containers("(nats|meta|blocks)-[23]"); len(left) > 0 {
		t.Errorf("the first host still has the containers %v of other zones, want none", left)
	}
	hosts[1].compose("up", "-d")
	if extra := hosts[1].containers("(nats|meta|blocks|admin)-[23]"); len(extra) > 0 {
		t.Errorf("docker compose up started the containers %v of other zones, want none", extra)
	}

	hosts[1].connect()
	hosts[2].connect()
	checkFirstHostMayFail(hosts)
	check(hosts[2])
}
