package compose

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
)

// update is the rolling update, in the order of docs/guide/upgrade.md. Compose decides which containers
// have changed, and Hangar decides whether a zone may stop and when it is back.
func (c *Cluster) update(ctx context.Context) error {
	var steps []step
	for _, server := range c.here(natsServers...) {
		steps = append(steps, c.replaceInZone(server))
	}
	for _, admin := range c.here("admin-2", "admin-1") {
		steps = append(steps, c.replaceAdmin(admin))
	}

	// The gateways may need the balancer's new ports to order certificates.
	steps = append(steps, c.updateBalancer, c.updateGateways)

	zones := map[int][]string{}
	for _, node := range c.storage() {
		_, zone := splitService(node)
		zones[zone] = append(zones[zone], node)
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) {
		steps = append(steps, c.replaceInZone(zones[zone]...))
	}
	return inOrder(ctx, steps...)
}

// unchanged reports whether Compose would keep the running containers. Before 2.18 it has no dry run, so
// every step runs.
func (c *Cluster) unchanged(ctx context.Context, services ...string) bool {
	plan, err := c.try(ctx, c.composeCommand(append([]string{"--dry-run", "up", "--no-start"}, services...)...))
	return err == nil && strings.Contains(plan, " Running") && !strings.Contains(plan, " Recreate")
}

func (c *Cluster) replaceAdmin(service string) step {
	return func(ctx context.Context) error {
		if c.unchanged(ctx, service) {
			return nil
		}
		c.say("Updating %s", service)
		return inOrder(ctx, c.up(service), c.healthy(service))
	}
}

// replaceInZone updates services of one zone.
func (c *Cluster) replaceInZone(services ...string) step {
	return func(ctx context.Context) error {
		if c.handingOver() || c.unchanged(ctx, services...) {
			return nil
		}
		c.say("Updating %s", strings.Join(services, " "))
		return inOrder(ctx, c.stoppable(services[0]), c.up(services...), c.back(services...))
	}
}

// zoneName returns the name of a service's zone in the layout, which the override file may have changed.
func (c *Cluster) zoneName(ctx context.Context, service string) (string, error) {
	if kind, zone := splitService(service); kind == "nats" {
		service = meta + "-" + strconv.Itoa(zone)
	}
	node, err := c.containerOf(ctx, service)
	return node.getenv("HANGAR_ZONE"), err
}

// stoppable waits until the zone of a service may stop. It also passes once all zones are up, because a
// cluster with fewer than three replicas can never do better. It asks inside the network: the published
// admin port may be changing.
func (c *Cluster) stoppable(service string) step {
	return func(ctx context.Context) error {
		if err := c.requireOtherHosts(ctx); err != nil {
			return err
		}
		zone, err := c.zoneName(ctx, service)
		if err != nil || c.succeeds(ctx, c.hangarInContainer("zone", "can-stop", zone)) {
			return err
		}
		if c.quietly(ctx, c.hangarInContainer("zone", "wait", "--timeout", c.wait.String())) != nil {
			return fmt.Errorf("stopping %s could interrupt requests. Bring back the missing replicas, and run make up again", service)
		}
		return nil
	}
}

// back waits until services of one zone serve their replicas.
func (c *Cluster) back(services ...string) step {
	return func(ctx context.Context) error {
		if err := c.healthy(services...)(ctx); err != nil {
			return err
		}
		zone, err := c.zoneName(ctx, services[0])
		if err != nil {
			return err
		}
		return c.quietly(ctx, c.hangarInContainer("zone", "wait", zone, "--timeout", c.wait.String()))
	}
}
