package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// The data of each zone moves to its HANGAR_ZONE_N_DIR. Variables such as DATA_META_1 record where a node's
// data is now, and compose.yaml mounts that place.

// placementLine matches the lines of .env that locate the data.
var placementLine = regexp.MustCompile(`^(DATA_(NATS|META|BLOCKS)_[0-9]+|(ZONE|MOVING)_[A-Z0-9_]+|` +
	`HANGAR_(ZONE_HOSTS|ZONE_BIND|ZONE_PORTS|HOST_ZONE|UID|VOLUME_PREFIX)|COMPOSE_(FILE|PROJECT_NAME)|RETIRED_SERVICES|AWAIT_HANDOVER|PLACEMENT_SAVED)=`)

// savePlacement saves .env, and copies the lines that locate the data to the secrets. Without these lines,
// nodes would start on empty volumes, so checkPlacement and check-volumes.sh refuse an .env that has lost them.
func (c *Cluster) savePlacement(context.Context) error {
	copied := c.secret("placement.env")
	if len(c.dataDirectories()) == 0 && !c.severalHosts() && !isFile(copied) {
		return nil
	}

	c.env.set("PLACEMENT_SAVED", "yes")
	if err := errors.Join(c.env.save(), os.MkdirAll(c.secret(""), 0o755)); err != nil { //nolint:gosec // the containers' user enters it
		return err
	}
	lines := slices.DeleteFunc(slices.Clone(c.env.lines), func(line string) bool { return !placementLine.MatchString(line) })
	return replacePublic(copied, joinLines(lines))
}

// currentPlace returns the node's directory or volume.
func (c *Cluster) currentPlace(node string) string {
	return c.setting(variable("DATA", node), c.volumePrefix()+"_"+node)
}

// wantedPlace returns the node's subdirectory in the directory of its zone, or "" if the zone has none.
func (c *Cluster) wantedPlace(node string) string {
	_, zone := splitService(node)
	if zone == 1 {
		zone = c.ownZone()
	}
	dir := c.env.get("HANGAR_ZONE_" + strconv.Itoa(zone) + "_DIR")
	if dir == "" {
		return ""
	}
	return filepath.Join(dir, node)
}

// misplaced returns the nodes whose data is not yet in their zone's directory.
func (c *Cluster) misplaced() []string {
	return slices.DeleteFunc(append(c.here(natsServers...), c.storage()...), func(node string) bool {
		return c.wantedPlace(node) == "" || c.wantedPlace(node) == c.currentPlace(node)
	})
}

// setPlace records durably where the node's data is. An empty directory means its volume.
func (c *Cluster) setPlace(node, dir string) step {
	return func(ctx context.Context) error {
		c.env.set(variable("DATA", node), dir)
		return errors.Join(c.env.save(), c.savePlacement(ctx))
	}
}

// mountedPlace returns the volume or directory that the node's container has at /data.
func (c *Cluster) mountedPlace(ctx context.Context, node string) (string, error) {
	k, err := c.containerOf(ctx, node)
	data, _ := k.mountAt("/data")
	return strings.TrimPrefix(cmp.Or(data.Name, data.Source), "/host_mnt"), err // Docker Desktop adds the prefix
}

// moveData returns the step that runs a command of move-data.sh on the data at a place. Without a place, that
// data is empty. The command clear takes no node.
func (c *Cluster) moveData(command, place, node string) step {
	return func(ctx context.Context) error {
		// The copy of an interrupted run may still be running, and would mix its files with this one's.
		name := c.project + "_move-data"
		if c.succeeds(ctx, c.docker("container", "inspect", name)) {
			if err := c.quietly(ctx, c.docker("rm", "--force", name)); err != nil {
				return err
			}
		}

		args := []string{
			"run", "--rm", "--name", name, "--network", "none", "--user", "0:0", "--env", "OWNER=" + c.uid(), "--entrypoint", "bash",
			"--volume", strings.TrimPrefix(place+":/old", ":"), "--volume", c.file("move-data.sh") + ":/move-data.sh:ro",
		}
		if node != "" {
			args = append(args, "--volume", filepath.Dir(c.wantedPlace(node))+":/zone")
		}
		args = append(args, c.setting("HANGAR_BALANCER_IMAGE", publicBalancer), "/move-data.sh", command, node)
		if c.show(ctx, c.docker(args...)) != nil {
			return cmp.Or(ctx.Err(), fmt.Errorf("the step %q failed for the data of %s", command, cmp.Or(node, place)))
		}
		return nil
	}
}

// placeNewNodes gives nodes that have never run their directory from the start.
func (c *Cluster) placeNewNodes(ctx context.Context) error {
	members, err := c.members(ctx)
	if err != nil {
		return err
	}
	existing, err := c.listVolumes(ctx)
	if err != nil {
		return err
	}
	command := "copy"
	if c.hasSecrets() {
		command = "adopt"
	}

	for _, node := range c.misplaced() {
		if place := c.currentPlace(node); filepath.IsAbs(place) || slices.Contains(existing, place) || len(members.of(node)) > 0 {
			continue
		}
		if err := inOrder(ctx, c.moveData(command, "", node), c.setPlace(node, c.wantedPlace(node))); err != nil {
			return err
		}
		c.placed = append(c.placed, node)
	}
	return nil
}

func overrideError(node string) error {
	return fmt.Errorf("the override file sets /data of %s. Remove that line, or unset the directory of its zone", node)
}

// moveNodes checks all moves before it makes the first.
func (c *Cluster) moveNodes(ctx context.Context) error {
	misplaced := c.misplaced()
	var fit []string
	for _, node := range misplaced {
		mounted, err := c.mountedPlace(ctx, node)
		if err != nil {
			return err
		}
		if mounted != c.currentPlace(node) {
			return overrideError(node)
		}
		if err := c.moveData("check", mounted, node)(ctx); err != nil {
			return err
		}
	}

	for _, node := range misplaced {
		k, err := c.containerOf(ctx, node)
		if err != nil {
			return err
		}
		if err := c.moveNode(ctx, node, k.ID); err != nil {
			return err
		}
		if !slices.Contains(natsServers, node) {
			fit = append(fit, "--fit", k.Config.Hostname)
		}
	}
	if len(fit) == 0 {
		return nil
	}

	c.say("Setting the capacities to the sizes of the new disks")
	if c.show(ctx, c.hangar(append([]string{"layout", "resize", "--yes"}, fit...)...)) != nil {
		return fmt.Errorf("the data has moved. To finish, run: hangar layout resize %s", strings.Join(fit, " "))
	}
	return nil
}

// moveNode deletes the old copy only after the node serves its replicas from the new one.
func (c *Cluster) moveNode(ctx context.Context, node, id string) error {
	from, to := c.currentPlace(node), c.wantedPlace(node)
	recorded := c.env.stored(variable("DATA", node))

	c.say("Moving the data of %s from %s to %s", node, from, to)
	if err := inOrder(ctx, c.stoppable(node), c.quiet(c.docker("stop", id))); err != nil {
		return err
	}
	if err := c.moveData("copy", from, node)(ctx); err != nil {
		if err := c.quietly(context.WithoutCancel(ctx), c.docker("start", id)); err != nil {
			return err
		}
		return fmt.Errorf("%s continues with its data in %s: %w", node, from, err)
	}

	// From here on the old container must not run again: it would write to the old copy.
	if err := inOrder(ctx, c.quiet(c.docker("rm", id)), c.setPlace(node, to), c.up(node)); err != nil {
		return err
	}
	mounted, err := c.mountedPlace(ctx, node)
	if err != nil {
		return err
	}
	if mounted == from {
		return errors.Join(overrideError(node), inOrder(ctx, c.setPlace(node, recorded), c.moveData("clear", to, "")))
	}

	// A node on an empty directory would be healthy too, but as a new node without replicas.
	if mounted != to || c.back(node)(ctx) != nil {
		return fmt.Errorf("not all replicas are available after the move of %s, so its old copy stays in %s. See hangar status", node, from)
	}
	return c.moveData("clear", from, "")(ctx)
}

func (c *Cluster) clearDirectories(ctx context.Context) error {
	for _, dir := range c.dataDirectories() {
		if !isDir(dir) {
			c.warn("%s is not accessible, so its data was not deleted.", dir)
			continue
		}
		if err := c.moveData("clear", dir, "")(ctx); err != nil {
			return err
		}
	}
	return nil
}
