//go:build compose

package compose

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

func TestDeploymentUpgradeOfThreeHosts(t *testing.T) {
	const published = "HANGAR_ZONE_PORTS=published"
	hosts := newHosts(t, 3)
	first := hosts[0]
	for _, d := range hosts {
		d.checkOutRelease(previousRelease)
	}
	first.makeUp(zoneHosts, "HANGAR_S3_BIND=0.0.0.0", published)
	hosts[1].makeUp(append(joinOptions(first, 2), published)...)
	hosts[2].makeUp(append(joinOptions(first, 3), published)...)
	for _, d := range hosts {
		d.connect()
	}
	checkData := first.seed()

	// The clients use the first host, during its own upgrade and those of the others.
	for i, d := range hosts {
		d.checkOut()
		first.underLoad(fmt.Sprint("upgrade of host ", i+1), func() { d.makeUp() })
	}
	checkData()
	if forwarders := first.containers("forward"); len(forwarders) > 0 {
		t.Errorf("the upgrade started the forwarders %v, want the ports published as before", forwarders)
	}

	first.underLoad("switch to forwarders", func() { first.makeUp("HANGAR_ZONE_PORTS=forwarded") })
	first.checkUpgradedNodes()

	first.bootWithLateAddress()
	hosts[1].hangar("zone", "wait", "zone-1")
	checkData()
}

// checkUpgradedNodes checks versions, unique names, and the direct connections through the forwarders.
func (d *deployment) checkUpgradedNodes() {
	require.Eventually(d.t, "upgraded nodes with direct connections", func() error {
		d.putBlock()
		var status adminv2.ClusterStatus
		require.NoError(d.t, json.Unmarshal([]byte(d.hangar("status", "--json")), &status))

		names := map[string]bool{}
		direct := map[adminv2.NodeID]bool{}
		for _, n := range status.Nodes {
			if !n.IsUp {
				continue
			}
			if names[*n.Hostname] {
				return fmt.Errorf("two nodes are named %s", *n.Hostname)
			}
			names[*n.Hostname] = true
			for _, way := range n.Ways {
				if way.Direct && strings.HasPrefix(*n.Hostname, "zone-1-gateway") {
					direct[way.To] = true
				}
			}
		}
		return require.That(len(status.Outdated) == 0 && len(direct) == 6, "outdated: %v; direct connections to %d of 6 nodes", status.Outdated, len(direct))
	}, require.Every(time.Second))
}

// bootWithLateAddress starts Docker before the host has its address, as with a VPN.
func (d *deployment) bootWithLateAddress() {
	d.engine.stop()
	d.run("ip", "address", "delete", d.hostIP+"/24", "dev", "eth0")
	d.engine.start()
	d.run("ip", "address", "add", d.hostIP+"/24", "dev", "eth0")

	const otherAddress = lan + "101"
	d.run("ip", "address", "add", otherAddress+"/24", "dev", "eth0")
	for _, port := range []string{"4222", "6222", "3906", "3907"} {
		connect := func(address string) error {
			_, err := d.engine.local.command("bash", "-c", ": </dev/tcp/"+address+"/"+port)
			return err
		}
		require.Eventually(d.t, "port "+port+" to open", func() error { return connect(d.hostIP) }, require.Every(time.Second))
		if connect(otherAddress) == nil {
			d.t.Errorf("port %s is open on %s, want it only on the zone's address", port, otherAddress)
		}
	}
}
