package compose

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

// With HANGAR_ZONE_HOSTS, each of three hosts runs the services nats-1, meta-1, blocks-1 and admin-1 for its
// own zone, which zone.yaml configures. RETIRED_SERVICES lists the services that do not run on this host.

const (
	natsPort, routePort, blocksPort = 4222, 6222, 3907
	hostPorts                       = "the ports 4222, 6222, 3906 and 3907"
	// handoverTimeout is long, because a handover waits for the operator, or for a transfer of all data.
	handoverTimeout = "30d"
)

// silentHosts returns the other hosts whose NATS server is unreachable.
func (c *Cluster) silentHosts(ctx context.Context) []string {
	return slices.DeleteFunc(c.otherHosts(), func(host string) bool { return greetNATS(ctx, host) == nil })
}

// requireOtherHosts finds a firewall that blocks one direction, which NATS hides until it blocks both.
func (c *Cluster) requireOtherHosts(ctx context.Context) error {
	if !c.severalHosts() || c.growing() {
		return nil
	}
	if silent := c.silentHosts(ctx); len(silent) > 0 {
		return fmt.Errorf("no response from: %s. Start that host, or open %s in its firewall, and run make up again", strings.Join(silent, " "), hostPorts)
	}
	return nil
}

// needsAllHosts holds for a new cluster, whose first layout must include every zone.
func (c *Cluster) needsAllHosts(ctx context.Context) bool {
	if c.hostIsDown {
		return false // startHost has seen that the cluster is not new
	}
	var layout struct{ Version int }
	output, err := c.output(ctx, c.hangar("layout", "show", "--json"))
	return err != nil || json.Unmarshal([]byte(output), &layout) != nil || layout.Version == 0
}

// startHost reports whether enough hosts run: all three for a new cluster, and later two. Otherwise it leaves
// this host's containers waiting for the others.
func (c *Cluster) startHost(ctx context.Context) (canServe bool, err error) {
	if c.growing() {
		return true, nil
	}
	if c.env.get("AWAIT_HANDOVER") != "" {
		return true, c.takeOver(ctx)
	}

	// A copy of the control state shows that this host was part of a running cluster. This check comes
	// first, because a host that joins at the same time can complete the cluster at any moment.
	output, err := c.output(ctx, c.composeCommand("run", "--rm", "-T", "--entrypoint", "bash", "check-volumes", "-c", "[ ! -f /data/control.export ] || echo yes"))
	if err != nil {
		return false, fmt.Errorf("the volume of admin-1 could not be read: %w", err)
	}
	member := strings.Contains(output, "yes")

	// Of two hosts that start at the same time, at least one must see the other.
	if err := c.startNATS(ctx); err != nil {
		return false, err
	}
	silent := c.silentHosts(ctx)
	c.hostIsDown = len(silent) > 0
	if len(silent) == 0 || len(silent) == 1 && member {
		return true, nil
	}

	c.say("Starting zone %d", c.ownZone())
	if err := c.startRemaining(ctx); err != nil {
		return false, err
	}
	if member {
		return false, fmt.Errorf("zone %d has started, but cannot serve until another host runs. No response from: %s", c.ownZone(), strings.Join(silent, " "))
	}

	c.print("Zone %d has started, and waits for: %s. The hosts need %s of each other.", c.ownZone(), strings.Join(silent, " "), hostPorts)
	if c.applyFile() != "" {
		c.warn("Buckets and keys were not applied. Repeat this command once all hosts run.")
	}
	if c.ownZone() == 1 {
		return false, c.inviteHosts(ctx)
	}
	return false, nil
}

func (c *Cluster) startNATS(ctx context.Context) error {
	responds := func(ctx context.Context) error { return greetNATS(ctx, c.zoneBind()) }
	if responds(ctx) == nil {
		return nil
	}
	if err := c.up("nats-1")(ctx); err != nil {
		return err
	}
	if err := c.await(ctx, responds); err != nil {
		return fmt.Errorf("NATS does not respond (%w). See: docker compose logs forward-nats nats-1", err)
	}
	return nil
}

// finishHost runs once the cluster serves. Every host keeps a join file, so that any other can be replaced.
func (c *Cluster) finishHost(ctx context.Context) error {
	if !c.severalHosts() {
		return nil
	}
	if err := c.await(ctx, func(ctx context.Context) error { return connect(ctx, c.zoneBind(), blocksPort) }); err != nil {
		return fmt.Errorf("the block node is unreachable (%w). See: docker compose logs forward-storage", err)
	}
	if c.env.get("HANGAR_S3_BIND") == "0.0.0.0" {
		c.print("Other machines reach S3 on this host at %s.", c.env.get("HANGAR_CONSOLE_S3_URL"))
	}

	// Before the last handover, only the first host's file makes a new host wait for its turn.
	if c.ownZone() == 2 && !c.succeeds(ctx, c.hangar("node", "wait", "--in-layout", "blocks-host3", "--timeout", "0s")) {
		return nil
	}
	return c.writeJoinFile(ctx)
}

// grow moves the zones 2 and 3 of a cluster that began on one host.
func (c *Cluster) grow(ctx context.Context) error {
	if !c.growing() {
		return nil
	}
	if err := c.inviteHosts(ctx); err != nil {
		return err
	}
	for _, node := range c.here("meta-2", "meta-3") {
		_, zone := splitService(node)
		if err := c.handOver(ctx, zone); err != nil {
			return err
		}
	}
	return c.update(ctx)
}

// retire removes the containers of services, and keeps them from starting again. Their data stays.
func (c *Cluster) retire(services ...string) step {
	return func(ctx context.Context) error {
		retired := append(list(c.env.stored("RETIRED_SERVICES")), services...)
		slices.Sort(retired)
		c.env.set("RETIRED_SERVICES", strings.Join(slices.Compact(retired), ","))
		return inOrder(ctx, c.regenerate, c.savePlacement, c.removal(services...))
	}
}

// handOver runs on the first host, while takeOver runs on the zone's new host. The new NATS server is empty
// and has the name of the old one. So it must start after the old one has stopped, and catch up before the
// next is replaced. The role of its block node tells the new host that the old one has stopped.
func (c *Cluster) handOver(ctx context.Context, zone int) error {
	n, host := strconv.Itoa(zone), c.zoneHost(zone)
	c.say("Waiting for make up on %s", host)
	if err := c.quietly(ctx, c.hangar("node", "wait", "meta-host"+n, "blocks-host"+n, "--timeout", handoverTimeout)); err != nil {
		return err
	}

	c.say("Moving zone %d to %s", zone, host)
	var steps []step
	if !c.handingOver() {
		steps = append(steps, c.stoppable("nats-"+n))
	}
	arriving := "meta-host" + n + ",blocks-host" + n
	steps = append(steps,
		c.retire("nats-"+n, "admin-2"),
		c.healthy(natsServers...),
		func(ctx context.Context) error {
			return c.show(ctx, c.hangar("layout", "resize", "--yes", "--add="+arriving, "--fit="+arriving, "--remove", "meta-"+n+",blocks-"+n))
		},
		func(ctx context.Context) error {
			return patience.Retry{Delay: 3 * time.Second}.Do(ctx, func() error { return greetNATS(ctx, host) })
		},
		c.quiet(c.hangar("zone", "wait", "--timeout", handoverTimeout)),
		c.retire("meta-"+n, "blocks-"+n),
	)
	if err := inOrder(ctx, steps...); err != nil {
		return err
	}
	c.print("Zone %d has moved. The old data of nats-%[1]d, meta-%[1]d and blocks-%[1]d on this host is no longer needed.", zone)
	return nil
}

func (c *Cluster) takeOver(ctx context.Context) error {
	for _, port := range []int{natsPort, routePort} {
		if err := connect(ctx, c.zoneHost(1), port); err != nil {
			return fmt.Errorf("%w. Open %s between the hosts, and run make up again", err, hostPorts)
		}
	}
	if err := inOrder(ctx, c.up("admin-1", "meta-1", "blocks-1"), c.healthy("admin-1", "meta-1", "blocks-1")); err != nil {
		return err
	}

	c.say("Waiting for make up on %s to hand over zone %d", c.zoneHost(1), c.ownZone())
	if err := c.quietly(ctx, c.hangar("node", "wait", "--in-layout", "blocks-host"+strconv.Itoa(c.ownZone()), "--timeout", handoverTimeout)); err != nil {
		return err
	}
	c.env.set("AWAIT_HANDOVER", "")
	return inOrder(ctx, c.regenerate, c.savePlacement, c.up("nats-1"), c.healthy("nats-1"))
}
