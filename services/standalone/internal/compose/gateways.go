package compose

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

// balancer controls HAProxy. It does nothing if it has no container, as while the balancer is stopped.
type balancer struct {
	*Cluster
	id     string
	script string // this version of haproxy.sh; the container's own copy may be older
}

// findBalancer does not check that the container runs.
func (c *Cluster) findBalancer(ctx context.Context) (balancer, error) {
	found, err := c.containersOf(ctx, "balancer")
	if err != nil || len(found) == 0 {
		return balancer{Cluster: c}, err
	}
	script, err := os.ReadFile(c.file("haproxy.sh"))
	return balancer{c, found[0].ID, string(script)}, err
}

// control runs a command of haproxy.sh.
func (b balancer) control(ctx context.Context, args ...string) (string, error) {
	if b.id == "" {
		return "", nil
	}
	output, err := b.try(ctx, b.docker(append([]string{"exec", b.id, "bash", "-c", b.script, "haproxy.sh"}, args...)...))
	if err != nil { // its text would be the whole script
		return "", fmt.Errorf("the balancer failed to %s. See: docker compose logs balancer", args[0])
	}
	return strings.TrimSpace(output), nil
}

func (b balancer) step(args ...string) step {
	return func(ctx context.Context) error {
		_, err := b.control(ctx, args...)
		return err
	}
}

func (c *Cluster) updateBalancer(ctx context.Context) error {
	b, err := c.findBalancer(ctx)
	if err != nil || b.id == "" || c.unchanged(ctx, "balancer") {
		return err
	}

	c.say("Updating the balancer, which refuses connections if it is replaced")
	if err := c.up("balancer")(ctx); err != nil {
		return err
	}
	b, err = c.findBalancer(ctx)
	if err != nil {
		return err
	}
	return c.await(ctx, b.step("resume"))
}

// updateGateways removes the gateways that do not start, and replaces the others if they have changed or one
// is unhealthy.
func (c *Cluster) updateGateways(ctx context.Context) error {
	all, err := c.containersOf(ctx, "gateway")
	if err != nil {
		return err
	}
	var old, down containers
	anyUnhealthy := false
	for _, k := range all {
		switch {
		case !c.failed(ctx, k):
			old = append(old, k)
		case k.unhealthy() && !c.lacksLayout(ctx, k):
			old = append(old, k)
			anyUnhealthy = true
		default:
			down = append(down, k)
		}
	}
	if err := c.remove(ctx, down); err != nil {
		return err
	}

	b, err := c.findBalancer(ctx)
	if err != nil {
		return err
	}
	if b.step("resume")(ctx) != nil {
		b.id = "" // it is stopped
	}
	if len(old) == 0 || !anyUnhealthy && c.unchanged(ctx, "gateway") {
		return nil
	}

	c.say("Updating the gateways")
	err = c.replaceGateways(ctx, b, old)
	return errors.Join(err, b.step("resume")(context.WithoutCancel(ctx)))
}

// lacksLayout reports whether a gateway waits for the cluster's first layout, as after an interrupted first
// start. It serves nothing, and no successor could become healthy.
func (c *Cluster) lacksLayout(ctx context.Context, k container) bool {
	report, _ := c.probe(ctx, k) // a failed check has a report too
	return strings.Contains(report, "no layout has been applied")
}

// replaceGateways starts new gateways beside the old ones, and then moves all requests at once. They must
// not serve side by side: a gateway without the root key cannot read encrypted objects.
func (c *Cluster) replaceGateways(ctx context.Context, b balancer, old containers) error {
	scale := "gateway=" + strconv.Itoa(c.gatewayCount()+len(old))
	if err := inOrder(ctx, b.step("hold"), c.up("--no-recreate", "--scale", scale, "gateway")); err != nil {
		return err
	}
	all, err := c.containersOf(ctx, "gateway")
	if err != nil {
		return err
	}
	started := all.where(func(k container) bool { return !slices.Contains(old.ids(), k.ID) })

	err = c.awaitHealthy(ctx, started)
	if err == nil {
		err = c.await(ctx, b.step("switch", strconv.Itoa(c.gatewayCount())))
	}
	if err != nil {
		return errors.Join(fmt.Errorf("the old gateways keep serving, because the new ones did not become ready: %w", err), c.remove(context.WithoutCancel(ctx), started))
	}

	if old[0].getenv("HANGAR_S3_DRAIN_TIMEOUT") == "" {
		b.awaitHeldRequests(ctx)
	}
	return c.remove(ctx, old)
}

// awaitHeldRequests waits up to an hour for gateways of release 1.3, which do not drain by themselves.
func (b balancer) awaitHeldRequests(ctx context.Context) {
	err := patience.Retry{Delay: 5 * time.Second, Within: time.Hour}.Do(ctx, func() error {
		count, err := b.control(ctx, "held")
		if err != nil || number(count) == 0 {
			return nil //nolint:nilerr // a balancer that has stopped has no requests
		}
		b.print("The old gateways finish their requests: %s running", count)
		return fmt.Errorf("%s requests still run", count)
	})
	if err != nil && ctx.Err() == nil {
		b.warn("The old gateways stop after an hour, although %v.", err)
	}
}

// scaleGateways starts or stops gateways until their number is right.
func (c *Cluster) scaleGateways(ctx context.Context) error {
	gateways, err := c.containersOf(ctx, "gateway")
	if err != nil {
		return err
	}
	return c.watchingDrain(ctx, gateways, c.up("gateway", "balancer"))
}
