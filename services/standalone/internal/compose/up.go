package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
)

// Up starts the cluster, or brings a running one to the configured state without downtime. Repeating it
// resumes an interrupted run.
func (c *Cluster) Up(ctx context.Context) error { return inOrder(ctx, c.configure, c.prepare, c.start) }

// RestoreControl rebuilds the control state from the newest copy that a node has, and then starts the cluster.
func (c *Cluster) RestoreControl(ctx context.Context) error {
	if c.severalHosts() {
		return errors.New("on three hosts, restore the control state as in docs/reference/recovery.md")
	}
	if err := inOrder(ctx, c.configure, c.prepare); err != nil {
		return err
	}

	c.say("Stopping all services but NATS")
	others := slices.Concat([]string{"stop", "admin-1", "admin-2"}, nodes(meta, 1, c.defined(meta)), nodes(blocks, 1, c.defined(blocks)))
	if err := inOrder(ctx, c.quiet(c.composeCommand("stop", "--timeout", "60", "gateway")), c.quiet(c.composeCommand(others...))); err != nil {
		return err
	}

	c.say("Restoring the control state")
	if err := c.show(ctx, c.composeCommand("run", "--rm", "-T", "restore")); err != nil {
		return fmt.Errorf("nothing was restored, and make up restarts the stopped services: %w", err)
	}
	return c.start(ctx)
}

// prepare replaces no container that serves requests.
func (c *Cluster) prepare(ctx context.Context) error {
	return inOrder(ctx,
		c.checkApplyFile, c.regenerate, c.checkNeighbours, c.removeRefusedStart, c.chooseSubnet, c.labelFiles,
		c.checkBalancerImage, c.buildImages, c.placeNewNodes, c.savePlacement, c.prepareSecrets,
	)
}

func (c *Cluster) prepareSecrets(ctx context.Context) error {
	c.say("Preparing certificates and passwords in %s", c.shown(c.secret("")))
	if err := os.MkdirAll(c.secret("shared"), 0o755); err != nil { //nolint:gosec // the containers' user reads it
		return err
	}

	// configure has checked the project name, so this records it.
	record := c.composeCommand("run", "--rm", "-T", "check-volumes")
	record.Env = []string{"HANGAR_START_EMPTY=yes"}
	if err := c.quietly(ctx, record); err != nil {
		return err
	}

	err := c.up("renew")(ctx) // it waits for the service secrets
	if err != nil {
		c.printLog(ctx, c.composeCommand("logs", "--no-color", "--tail", "10", "secrets"))
	}
	return err
}

func (c *Cluster) start(ctx context.Context) error {
	members, err := c.members(ctx)
	if err != nil {
		return err
	}
	wasRunning := slices.ContainsFunc(members, func(k container) bool {
		kind, _ := splitService(k.service())
		return k.running() && slices.Contains([]string{"nats", "admin", meta, blocks, "gateway"}, kind)
	})

	if c.severalHosts() {
		canServe, err := c.startHost(ctx)
		if err != nil || !canServe {
			return err
		}
	}

	// NATS comes first, so that each process connects to the server of its zone.
	steps := []step{c.restartDeadDisk, c.startFailed(c.here(natsServers...)), c.startFailed(append(c.here("admin-1", "admin-2"), c.storage()...))}
	if wasRunning {
		steps = append(steps, c.update)
	}
	if err := inOrder(ctx, append(steps, c.scaleGateways)...); err != nil {
		return err
	}

	greeting, err := c.awaitCluster(ctx)
	if err != nil {
		return err
	}
	if err := inOrder(ctx, c.healthy("gateway"), c.resize, c.moveNodes, c.grow, c.startRemaining, c.finishHost); err != nil {
		return err
	}
	c.report(ctx, greeting)
	return c.apply(ctx)
}

// awaitCluster creates the first layout and key if they are missing, and waits until S3 responds.
func (c *Cluster) awaitCluster(ctx context.Context) (greeting string, err error) {
	c.say("Waiting for the cluster")
	metaNodes, blockNodes := c.wanted(meta), c.wanted(blocks)
	if c.severalHosts() && !c.needsAllHosts(ctx) {
		metaNodes, blockNodes = 2, 2
	}
	args := []string{"init", "cluster", "--disks", "--meta", strconv.Itoa(metaNodes), "--blocks", strconv.Itoa(blockNodes), "--wait", c.wait.String()}
	if !c.prebuilt() {
		args = append(args, "--quiet", "--s3", "https://balancer:3900")
	}

	var output strings.Builder
	if err := c.run(ctx, c.hangar(args...), &output, c.stderr); err != nil {
		c.printLog(ctx, c.composeCommand("logs", "--no-color", "--tail", "3", "gateway", "balancer"))
		return "", err
	}
	greeting, _, _ = strings.Cut(output.String(), "Some nodes have no role") // resize gives them one
	return cmp.Or(greeting, "The cluster is ready. Its endpoints and first key are in "+c.shown(c.secret("credentials.json"))+".\n"), nil
}

// resize gives added nodes their data, and decommissions the nodes beyond the configured number.
// HANGAR_LAYOUT_NODES records the last finished change, so that an interrupted one is resumed.
func (c *Cluster) resize(ctx context.Context) error {
	var added, leaving []string
	for _, kind := range []string{meta, blocks} {
		added = append(added, nodes(kind, 4, c.wanted(kind))...)
		leaving = append(leaving, nodes(kind, c.wanted(kind)+1, c.defined(kind))...)
	}
	counts := fmt.Sprintf("%d,%d", c.wanted(meta), c.wanted(blocks))
	zones := c.setting("HANGAR_ZONES", "3")

	if len(leaving) > 0 || len(added) > 0 && c.setting("HANGAR_LAYOUT_NODES", zones+","+zones) != counts {
		c.say("Rebalancing to %d metadata nodes and %d block nodes", c.wanted(meta), c.wanted(blocks))
		c.env.set("HANGAR_LAYOUT_NODES", "pending")
		if err := c.rebalance(ctx, added, leaving); err != nil {
			return err
		}
	}
	c.env.set("HANGAR_LAYOUT_NODES", counts)
	return nil
}

// rebalance removes containers only after their data has moved.
func (c *Cluster) rebalance(ctx context.Context, added, leaving []string) error {
	args := []string{"layout", "resize", "--yes"}
	for _, node := range added {
		args = append(args, "--add", node)
		if slices.Contains(c.placed, node) {
			args = append(args, "--fit", node)
		}
	}
	for _, node := range leaving {
		args = append(args, "--remove", node)
	}

	if len(leaving) > 0 { // only a running node can be identified by its host name
		if err := inOrder(ctx, c.up(append([]string{"--no-recreate"}, leaving...)...), c.healthy(leaving...)); err != nil {
			return err
		}
	}
	if err := c.show(ctx, c.hangar(args...)); err != nil {
		return err
	}
	if err := c.removal(leaving...)(ctx); err != nil {
		return err
	}
	return c.Generate(ctx, c.wanted(meta), c.wanted(blocks))
}

// startRemaining starts the command line, backups, monitoring and the services of the override file.
func (c *Cluster) startRemaining(ctx context.Context) error {
	if c.option("OBSERVE") == "no" {
		return inOrder(ctx, c.removal(observers...), c.up())
	}
	return c.up()(ctx)
}

func (c *Cluster) report(ctx context.Context, greeting string) {
	if c.show(ctx, c.hangar("status")) != nil {
		c.warn("The status is unavailable.")
	}
	fmt.Fprint(c.stdout, greeting)
	if c.run(ctx, c.hangar("zone", "wait", "--timeout", "10s"), io.Discard, c.stderr) != nil {
		c.warn("A zone is not fully up. If its data is gone, see %s.", lostDiskHelp)
	}
}

// applyFile returns the file of buckets and keys, or "".
func (c *Cluster) applyFile() string {
	return cmp.Or(c.option("APPLY"), c.env.get("HANGAR_APPLY_FILE"))
}

func (c *Cluster) checkApplyFile(ctx context.Context) error {
	if c.applyFile() == "" {
		return nil
	}
	return c.quietly(ctx, c.hangarOnHost("apply", c.applyFile(), "--check"))
}

func (c *Cluster) apply(ctx context.Context) error {
	switch {
	case c.applyFile() == "":
		return nil
	case c.prune:
		return c.show(ctx, c.hangarOnHost("apply", c.applyFile(), "--prune"))
	}
	return c.show(ctx, c.hangarOnHost("apply", c.applyFile()))
}
