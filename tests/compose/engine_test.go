//go:build compose

package compose

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

const (
	lan       = "10.239.50."
	clientIP  = lan + "254"
	zoneHosts = "ZONE_HOSTS=" + lan + "1," + lan + "2," + lan + "3"
)

// engine is a Docker engine in a network namespace, which also confines its firewall rules.
type engine struct {
	local          *deployment
	namespace, dir string
	process        *harness.Process
}

func (e *engine) socket() string { return "unix://" + e.dir + "/socket" }

func (e *engine) start() {
	e.process = harness.Run(e.local.t, nil, "nsenter", "--net=/run/netns/"+e.namespace, "dockerd", "--host", e.socket(), "--dns", "127.0.0.1",
		"--containerd-namespace", e.namespace, "--data-root", e.dir+"/data", "--exec-root", e.dir+"/run", "--pidfile", e.dir+"/pid")
	e.local.t.Cleanup(e.stop)
	e.process.Await("the engine of "+e.namespace+" to start", func() error {
		_, err := e.local.command("docker", "--host", e.socket(), "version")
		return err
	}, require.Every(time.Second))
}

// stop also stops the containers, as the shutdown of a host does.
func (e *engine) stop() {
	if e.process.Exited() {
		return
	}
	e.process.Signal(syscall.SIGTERM)
	require.Value(e.process.Wait(2 * time.Minute))(e.local.t)

	// Docker leaves this mount behind once a container has used the host's network.
	e.local.run("sh", "-c", `! mountpoint -q "$0" || umount "$0"`, e.dir+"/run/netns/default")
}

// newHosts returns checkouts on a common network without a way out, each with its own engine.
func newHosts(t *testing.T, count int) (hosts []*deployment) {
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

	for i := range count {
		hosts = append(hosts, newHost(local, i+1))
	}
	return hosts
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

	e := &engine{local: local, namespace: name, dir: require.Value(os.MkdirTemp("", "engine"))(t)} // t.TempDir is too long for a socket
	t.Cleanup(func() { require.NoError(t, os.RemoveAll(e.dir)) })
	e.start()

	d := newDeployment(t, "DOCKER_HOST="+e.socket())
	d.environ = slices.DeleteFunc(d.environ, func(e string) bool { return strings.Contains(e, "_PORT=") })
	d.checkOut()
	d.engine = e
	d.hostIP = address
	return d
}
