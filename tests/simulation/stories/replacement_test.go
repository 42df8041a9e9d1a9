package stories

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

func TestAdminDiesWhileFencing(t *testing.T) {
	play(t, simcluster.Options{Gateways: 2}, func(t *testing.T, c *cluster) {
		c.fill(60)
		_, roles := c.successor(c.Meta[2])
		heal := c.Isolate(c.Meta[0], c.Meta[1])
		require.NoError(t, c.ChangeLayout(roles...))
		time.Sleep(5 * time.Second)
		if got := c.progress(simcluster.Meta).Phase; got != adminv2.Fencing {
			t.Fatalf("the phase without a metadata majority: got %q, want %q", got, adminv2.Fencing)
		}

		c.Admins[0].Kill()
		heal()
		c.Admins[0].Start()
		c.awaitStable()
		c.verify()
	})
}

// The admin process is killed later in each round, until a change ends before the kill.
func TestAdminDiesDuringAReplacement(t *testing.T) {
	for _, service := range []string{simcluster.Meta, simcluster.Blocks} {
		t.Run(service, func(t *testing.T) {
			play(t, simcluster.Options{Gateways: 2}, func(t *testing.T, c *cluster) {
				c.fill(harness.Size(30, 300))
				old := c.Meta[2]
				if service == simcluster.Blocks {
					old = c.Blocks[2]
				}

				var phases []adminv2.Phase
				for delay := time.Millisecond; !slices.Contains(phases, ""); delay *= harness.Size[time.Duration](8, 2) {
					next, roles := c.successor(old)
					require.NoError(t, c.ChangeLayout(roles...))
					time.Sleep(delay)
					phases = append(phases, c.progress(service).Phase)
					c.Admins[0].Kill()
					c.Admins[0].Start()
					c.awaitStable()

					old.Stop()
					old = next
					c.verify()
				}

				c.Logf("phases at the kills: %q", phases)
				if !slices.Contains(phases, adminv2.Copying) {
					t.Error("no kill has interrupted the copying")
				}
			})
		})
	}
}

func TestWipedBlockNodeIsRefilledWhileClientsWrite(t *testing.T) {
	play(t, simcluster.Options{}, func(t *testing.T, c *cluster) {
		c.fill(200)
		stop := c.startWriters(writer{oneBlock, 100 * time.Millisecond})
		wiped := c.Blocks[1]
		removal := wiped.Removal()
		wiped.Wipe()
		wiped.Start()
		c.AwaitListed(wiped)
		require.NoError(t, c.ChangeLayout(removal, wiped.Role()))
		c.awaitStable()
		stop()

		c.Kill(c.Blocks[0], c.Blocks[2])
		c.verify()
	})
}

// This is the Helm chart's readiness probe. An added node passes at once, and a node that starts in
// the place of a lost one only after the layout change.
func TestEmptyNodeIsNotReady(t *testing.T) {
	play(t, simcluster.Options{}, func(t *testing.T, c *cluster) {
		probe := func(n *simcluster.Node, want int) error {
			if got, text := c.get(n.URL(simcluster.OpsPort) + "/health"); got != http.StatusOK {
				return fmt.Errorf("the health of %s: got %d %s, want 200", n, got, text)
			}
			got, text := c.get(n.URL(simcluster.OpsPort) + "/health?strict")
			return require.That(got == want, "the readiness of %s: got %d %s, want %d", n, got, text, want)
		}
		awaitReady := func(n *simcluster.Node) {
			c.await(n.Name+" is ready", func() error { return probe(n, http.StatusOK) })
		}

		var roles []adminv2.RoleChange
		var successors []*simcluster.Node
		for _, nodes := range [][]*simcluster.Node{c.Meta, c.Blocks} {
			lost := nodes[0]
			added := c.Add(lost.Service, lost.Zone)
			awaitReady(added)

			lost.Kill()
			empty := c.Add(lost.Service, lost.Zone)
			require.NoError(t, probe(empty, http.StatusServiceUnavailable))
			require.NoError(t, probe(added, http.StatusOK))
			require.NoError(t, probe(nodes[1], http.StatusOK))
			roles = append(roles, lost.Removal(), empty.Role())
			successors = append(successors, empty)
		}

		c.AwaitListed(successors...)
		require.NoError(t, c.ChangeLayout(roles...))
		for _, n := range successors {
			awaitReady(n)
		}
	})
}
