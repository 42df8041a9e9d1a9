package compose

import (
	"context"
	"errors"
	"slices"
)

// Stop removes the containers and networks, and keeps the data and the secrets.
func (c *Cluster) Stop(ctx context.Context) error {
	if err := c.findProject(ctx); err != nil {
		return err
	}
	c.say("Stopping the containers; data and secrets are kept")
	return c.removeContainers(ctx)
}

// Delete removes the cluster with its data and secrets, unless confirm, which gets its name, fails.
func (c *Cluster) Delete(ctx context.Context, confirm func(project string) error) error {
	if err := c.findProject(ctx); err != nil {
		return err
	}
	if c.project != "" {
		if err := confirm(c.project); err != nil {
			return err
		}
		c.say("Deleting the containers with their data and secrets")
		if err := inOrder(ctx, c.removeContainers, c.removeVolumes, c.clearDirectories); err != nil {
			return err
		}
	}

	// secrets/shared stays: its keys may still be needed to restore a backup.
	return errors.Join(
		removeAll(c.secret(""), "ca.crt", "ca.key", "credentials.json", "project", "placement.env", "hosts.env", "nats", "gateway", "balancer", "admin", meta, blocks),
		removeAll(c.dir, ".env", "generated.yaml", "generated-v1.yaml", "generated-host.yaml", "zones.yaml", joinFileName),
		removeAll(c.file("../observability"), "added-nodes.yml", "generated-host.yml"),
	)
}

// findProject leaves the project empty if this directory has never run a cluster. It fails if the
// project's cluster belongs to another copy of a release's archive.
func (c *Cluster) findProject(ctx context.Context) error {
	existing, err := c.listVolumes(ctx)
	if err != nil {
		return err
	}
	previous, err := c.previousProject(ctx, existing)
	if err != nil {
		return err
	}
	c.project = c.setting("COMPOSE_PROJECT_NAME", previous)

	if c.project != "" && c.env.get("REQUIRE_SECRETS") != "" && !c.hasSecrets() && existing.hasCluster(c.volumePrefix()) {
		return c.quietly(ctx, c.composeCommand("run", "--rm", "-T", "check-volumes"))
	}
	return nil
}

// removeContainers does not use docker compose down, which selects containers by project and service name
// only. Each container stops before its dependencies.
func (c *Cluster) removeContainers(ctx context.Context) error {
	if c.project == "" {
		return nil
	}
	if err := inOrder(ctx, c.removal("balancer", "backup", "renew"), c.removal("gateway")); err != nil {
		return err
	}

	members, err := c.members(ctx)
	if err != nil {
		return err
	}
	last := func(k container) bool {
		kind, _ := splitService(k.service())
		return kind == "nats" || kind == "forward"
	}
	if err := c.remove(ctx, slices.DeleteFunc(slices.Clone(members), last)); err != nil {
		return err
	}
	if err := c.remove(ctx, members.where(last)); err != nil {
		return err
	}
	if err := c.removeNetworks(ctx, c.project); err != nil {
		return err
	}
	return c.removeRefusedStart(ctx)
}
