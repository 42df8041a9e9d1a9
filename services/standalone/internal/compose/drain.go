package compose

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/patience"
)

const (
	drainPoll = 3 * time.Second
	// hangLimit is the time, beyond HANGAR_S3_GRACE, after which a gateway without a health report counts as
	// hung. A draining gateway fails its check, but reports.
	hangLimit = time.Minute
	// defaultGrace is the default of HANGAR_S3_GRACE.
	defaultGrace = 20 * time.Second
)

var (
	drainLine   = regexp.MustCompile(`draining.*transfers[":=]+([0-9]+).*timeout[":=]+([0-9hms]+)`)
	errDraining = errors.New("the gateway has not stopped")
)

// watchingDrain runs a step that may stop gateways. It prints the progress of their transfers, and kills a
// gateway that hangs, for which Docker would wait as long as for the longest transfer.
func (c *Cluster) watchingDrain(ctx context.Context, gateways containers, stop step) error {
	if err := c.env.save(); err != nil { // now, because the watchers run commands too
		return err
	}

	watching, cancel := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer cancel()
	for _, k := range gateways {
		watchers.Go(func() { c.watchGateway(watching, k) })
	}
	return stop(ctx)
}

// watchGateway returns when the gateway has stopped, or ctx ends.
func (c *Cluster) watchGateway(ctx context.Context, k container) {
	grace, err := time.ParseDuration(k.getenv("HANGAR_S3_GRACE"))
	if err != nil {
		grace = defaultGrace
	}
	reported := time.Now()
	var progress string

	err = patience.Retry{Delay: drainPoll}.Do(ctx, func() error {
		// A check that passes prints nothing, and one that fails prints the gateway's report.
		if report, err := c.probe(ctx, k); err == nil || strings.Contains(report, `"checks"`) {
			reported = time.Now()
			progress = c.printDrain(ctx, k, progress)
			return errDraining
		}

		now, err := c.inspect(ctx, k.ID)
		switch {
		case err != nil:
			return err
		case len(now) == 0 || now[0].State.Status == "exited":
			return nil
		case time.Since(reported) < grace+hangLimit:
			return errDraining
		}
		c.warn("Killing %s, which has not answered its health check for %s.", k.name(), grace+hangLimit)
		_, err = c.output(ctx, c.docker("kill", k.ID))
		return err
	})
	if err != nil && ctx.Err() == nil {
		c.warn("%s: %v", k.name(), err)
	}
}

// printDrain prints the gateway's last count of transfers, unless that is the previous one, and returns it.
func (c *Cluster) printDrain(ctx context.Context, k container, previous string) string {
	log, err := c.try(ctx, c.docker("logs", "--since", "15s", k.ID))
	lines := drainLine.FindAllStringSubmatch(log, -1)
	if err != nil || len(lines) == 0 {
		return previous
	}

	last := lines[len(lines)-1]
	if last[0] != previous {
		c.print("%s waits for its transfers: %s running, %s until they are cut", k.name(), last[1], last[2])
	}
	return last[0]
}
