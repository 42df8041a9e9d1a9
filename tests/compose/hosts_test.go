//go:build compose

package compose

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/features"
	"hangar.example/hangar.git/tests/harness"
)

const (
	lan       = "10.239.50."
	clientIP  = lan + "254"
	zoneHosts = "ZONE_HOSTS=" + lan + "1," + lan + "2," + lan + "3"
)

// threeHosts returns three checkouts, each with a Docker engine in a network namespace of its own.
func threeHosts(t *testing.T) []*deployment {
	t.Helper()
	if _, err := exec.LookPath("dockerd"); err != nil || os.Geteuid() != 0 {
		t.Skip("needs root and dockerd")
	}

	// The bridge has a namespace too, because this machine's Docker drops forwarded packets.
	local := &deployment{t: t}
	local.run("ip", "netns", "add", "hangar-lan")
	t.Cleanup(func() { local.run("sh", "-c", "ip link delete hangar-lan; ip netns delete hangar-lan") })
	local.run("sh", "-ec", `ip -n hangar-lan link add name lan up type bridge
		ip link add name hangar-lan up type veth peer name client netns hangar-lan
		ip -n hangar-lan link set client up master lan
		ip address add $0/24 dev hangar-lan`, clientIP)

	return []*deployment{newHost(local, 1), newHost(local, 2), newHost(local, 3)}
}

func newHost(local *deployment, zone int) *deployment {
	t := local.t
	name := fmt.Sprint("hangar-host", zone)
	address := fmt.Sprint(lan, zone)
	local.run("ip", "netns", "add", name)
	t.Cleanup(func() { local.run("ip", "netns", "delete", name) })
	local.run("sh", "-ec", `ip -n $0 link add name eth0 up type veth peer name $0 netns hangar-lan
		ip -n hangar-lan link set $0 up master lan
		ip -n $0 address add $1/24 dev eth0
		ip -n $0 link set lo up`, name, address)

	dir := require.Value(os.MkdirTemp("", "engine"))(t) // t.TempDir is too long for a socket
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(dir)) })
	socket := "unix://" + dir + "/socket"
	engine := harness.Run(t, nil, "nsenter", "--net=/run/netns/"+name, "dockerd", "--host", socket, "--containerd-namespace", name,
		"--data-root", dir+"/data", "--exec-root", dir+"/run", "--pidfile", dir+"/pid")
	t.Cleanup(func() { engine.Stop() })
	require.Eventually(t, "the engine of "+name+" to start", func() error {
		_, err := local.command("docker", "--host", socket, "version")
		return err
	}, require.Every(time.Second))

	d := newDeployment(t, "DOCKER_HOST="+socket)
	d.environ = slices.DeleteFunc(d.environ, func(e string) bool { return strings.Contains(e, "_PORT=") })
	d.checkOut()
	d.namespace = name
	d.hostIP = address
	return d
}

func joinOptions(first *deployment, zone int) []string {
	return []string{"JOIN=" + first.file("hangar-join.tar"), fmt.Sprint("ZONE=", zone)}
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
	require.Eventually(t, "the control state to accept a change", func() error {
		_, err := hosts[2].command(root+"/bin/hangar", "--data", hosts[2].secrets, "key", "create", "during-outage")
		return err
	}, require.Every(time.Second))
}

func TestDeploymentOnThreeHosts(t *testing.T) {
	disk := t.TempDir() // first, so that it outlasts the cluster
	hosts := threeHosts(t)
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
	hosts[1].makeUp(append(joinOptions(first, 2), "HANGAR_ZONE_2_DIR="+disk)...)
	hosts[2].makeUp(joinOptions(first, 3)...)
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
	first.run("docker", append([]string{"start"}, first.containers("(nats|admin|meta|blocks|gateway|balancer)")...)...) // as at a boot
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

// replaceHost wipes the host, and follows "A lost disk or host" of the manual.
func (d *deployment) replaceHost(remaining *deployment, zone int) {
	d.run("make", d.makeArgs("clean", "DATA_TOO=yes")...)
	d.checkOut() // make clean has removed the binaries
	if out := remaining.makeUp(); !strings.Contains(out, "A storage node is down") {
		d.t.Errorf("want a warning of the lost nodes, got:\n%s", out)
	}
	d.makeUp(joinOptions(remaining, zone)...)

	var status adminv2.ClusterStatus
	require.NoError(d.t, json.Unmarshal([]byte(d.hangar("status", "--json")), &status))
	for _, n := range status.Nodes {
		switch {
		case n.IsUp && n.Duty == adminv2.DutyNone:
			d.hangar("layout", "assign", n.ID, "--zone", n.Zone, "--capacity", "1TiB")
		case !n.IsUp && n.Role != nil:
			d.hangar("layout", "remove", n.ID)
		}
	}
	d.hangar("layout", "apply", "--wait", "--yes")
}

func TestDeploymentGrowsToThreeHosts(t *testing.T) {
	hosts := threeHosts(t)
	first := hosts[0]
	first.makeUp("HANGAR_S3_BIND=0.0.0.0", "HOSTS="+first.hostIP)
	first.connect()
	first.seed()

	check := first.writeDuring(func() {
		results := make(chan error, len(hosts))
		up := func(d *deployment, options ...string) {
			_, err := d.command("timeout", slices.Concat([]string{"20m", "make"}, d.makeArgs("up"), options)...)
			results <- err
		}

		go up(first, zoneHosts)
		require.Eventually(t, "the join file", func() error {
			_, err := os.Stat(first.file("hangar-join.tar"))
			return err
		}, require.Within(10*time.Minute))
		go up(hosts[1], joinOptions(first, 2)...)
		go up(hosts[2], joinOptions(first, 3)...)
		for range hosts {
			require.NoError(t, <-results)
		}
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
