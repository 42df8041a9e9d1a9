package compose

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

// probeTimeout bounds a health check that hangs, as in a frozen container.
const probeTimeout = 30 * time.Second

var (
	errKeepsExiting = errors.New("it keeps exiting")

	diskCheck  = regexp.MustCompile(`"disk":"([^"]*)`)
	dataDenied = regexp.MustCompile(`(?s)/data.*permission denied`)
)

// probe runs the container's health check now, because Docker's last result may be outdated.
func (c *Cluster) probe(ctx context.Context, k container) (report string, err error) {
	test := k.Config.Healthcheck.Test
	if len(test) < 2 {
		return "", fmt.Errorf("%s has no health check", k.name())
	}
	command := test[1:]
	if test[0] == "CMD-SHELL" {
		command = []string{"sh", "-c", test[1]}
	}

	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return c.try(ctx, c.docker(append([]string{"exec", k.ID}, command...)...))
}

// failed reports whether Docker's last result and a new check agree that a container does not serve. One
// check alone may time out on a busy host.
func (c *Cluster) failed(ctx context.Context, k container) bool {
	if k.running() && k.State.Health.Status == "healthy" {
		return false
	}
	_, err := c.probe(ctx, k)
	return err != nil
}

// healthy returns the step that waits for the containers of services.
func (c *Cluster) healthy(services ...string) step {
	return func(ctx context.Context) error {
		started, err := c.containersOf(ctx, services...)
		if err != nil {
			return err
		}
		return c.awaitHealthy(ctx, started)
	}
}

// awaitHealthy fails with the log of a container that keeps exiting or stays unhealthy. A single exit is
// normal: a process gives up if NATS takes long to start.
func (c *Cluster) awaitHealthy(ctx context.Context, started containers) error {
	retry := patience.Retry{Delay: time.Second, Within: c.wait, If: func(err error) bool { return !errors.Is(err, errKeepsExiting) }}
	for _, k := range started {
		err := retry.Do(ctx, func() error {
			if _, err := c.probe(ctx, k); err == nil {
				return nil
			}
			now, err := c.inspect(ctx, k.ID)
			if err == nil && (len(now) == 0 || now[0].RestartCount >= k.RestartCount+2) {
				return errKeepsExiting
			}
			return errors.New("its health check fails")
		})
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return c.explainUnhealthy(ctx, k, err)
		}
	}
	return nil
}

func (c *Cluster) explainUnhealthy(ctx context.Context, k container, cause error) error {
	advice := "Fix the cause"
	log := c.printLog(ctx, c.docker("logs", "--tail", "5", k.ID))
	switch {
	case dataDenied.MatchString(log):
		advice = "Check that its disk is mounted (for a new disk, see " + lostDiskHelp + ")"
	case strings.Contains(log, "permission denied"):
		advice = "Give the containers' user, " + c.uid() + ", access to the file"
	}
	return fmt.Errorf("%s is not healthy (%w), so no further container is replaced. %s, and run make up again", k.name(), cause, advice)
}

// startFailed comes before any replacement: after a failed update, a second zone must not stop.
//
// On an overloaded host, containers of all zones can fail their checks although they serve. So these get
// their new configuration one at a time. NATS servers do not, because one alone cannot become healthy.
func (c *Cluster) startFailed(services []string) step {
	return func(ctx context.Context) error {
		members, err := c.members(ctx)
		if err != nil {
			return err
		}
		var down []string
		var unhealthy containers
		for _, service := range services {
			switch found := members.of(service); {
			case len(found) == 0:
				down = append(down, service)
			case found[0].unhealthy() && !slices.Contains(natsServers, service):
				unhealthy = append(unhealthy, found[0])
			case c.failed(ctx, found[0]):
				down = append(down, service)
			}
		}

		if err := c.startServices(ctx, down...); err != nil {
			return err
		}
		for _, k := range unhealthy {
			if !c.failed(ctx, k) {
				continue
			}
			if err := c.startServices(ctx, k.service()); err != nil {
				return err
			}
		}
		return nil
	}
}

func (c *Cluster) startServices(ctx context.Context, services ...string) error {
	if len(services) == 0 {
		return nil
	}
	c.say("Starting %s", strings.Join(services, " "))
	return inOrder(ctx, c.up(services...), c.healthy(services...))
}

// restartDeadDisk restarts the zone whose nodes fail the health check "disk". A running container keeps
// the old disk, even if another one is mounted at its path.
func (c *Cluster) restartDeadDisk(ctx context.Context) error {
	members, err := c.members(ctx)
	if err != nil {
		return err
	}
	var zones []string
	for _, k := range members {
		if !k.running() || !nodeService.MatchString(k.service()) {
			continue
		}
		report, _ := c.probe(ctx, k) // a failed check has a report too
		if check := diskCheck.FindStringSubmatch(report); check != nil && check[1] != "ok" && check[1] != "does not answer" {
			_, zone, _ := strings.Cut(k.service(), "-")
			zones = append(zones, zone)
		}
	}

	slices.Sort(zones)
	zones = slices.Compact(zones)
	if len(zones) == 0 {
		return nil
	}
	if len(zones) > 1 { // the open files of these processes may be the last replicas
		return fmt.Errorf("the disks of the zones %s have failed. No container was restarted. See hangar status, and docs/guide/recovery.md", strings.Join(zones, ", "))
	}

	c.say("Restarting the nodes of zone %s, whose disk has failed", zones[0])
	services := []string{"nats-" + zones[0], "meta-" + zones[0], "blocks-" + zones[0]}
	restart := c.docker(append([]string{"restart", "-t", "10"}, members.of(services...).ids()...)...)
	return inOrder(ctx, c.quiet(restart), c.healthy(services...))
}
