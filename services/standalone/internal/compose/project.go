package compose

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// The project name alone does not identify Hangar's containers, volumes and networks. Compose names a
// project after its directory by default, so a cluster of release 1.1 may share the project "compose"
// with other applications.
const defaultProject = "hangar"

var nodeVolume = regexp.MustCompile(`^(.*)_(nats|admin|meta|blocks)-[0-9]+$`)

// volumes is the list of the engine's volumes.
type volumes []string

func (c *Cluster) listVolumes(ctx context.Context) (volumes, error) {
	return c.words(ctx, c.docker("volume", "ls", "--quiet"))
}

// hasCluster reports whether the volumes of a cluster exist under a prefix.
func (all volumes) hasCluster(prefix string) bool {
	return slices.Contains(all, prefix+"_admin-1") || slices.Contains(all, prefix+"_blocks-1")
}

// previousProject returns the project in which this directory last ran a cluster, or "".
func (c *Cluster) previousProject(ctx context.Context, existing volumes) (string, error) {
	if !c.hasSecrets() {
		return "", nil
	}
	recorded, err := readOptional(c.secret("project")) // see check-volumes.sh
	if err != nil && !os.IsPermission(err) {
		return "", err
	}

	candidates := strings.Fields(recorded)
	if len(candidates) == 0 {
		candidates, err = c.words(ctx, c.docker("ps", "--filter", "label="+composeLabel+"project.working_dir="+c.dir,
			"--format", `{{.Label "`+composeLabel+`project"}}`))
		if err != nil {
			return "", err
		}
		if name := c.env.get("COMPOSE_PROJECT_NAME"); name != defaultProject {
			candidates = append(candidates, name)
		}
		candidates = append(candidates, c.env.stored("COMPOSE_PROJECT_NAME"), filepath.Base(c.dir), defaultProject)
	}

	for _, name := range candidates {
		if existing.hasCluster(name) {
			return name, nil
		}
	}
	return "", nil
}

// recordVolumes remembers the project's other volumes that these containers use. A label cannot mark
// them: Compose offers to recreate a volume whose labels have changed, which deletes its data.
func (c *Cluster) recordVolumes(users containers) {
	used := list(c.env.stored("USED_VOLUMES"))
	for _, k := range users {
		for _, m := range k.Mounts {
			used = append(used, m.Name)
		}
	}
	used = slices.DeleteFunc(used, func(name string) bool {
		return nodeVolume.MatchString(name) || !strings.HasPrefix(name, c.project+"_")
	})
	slices.Sort(used)
	c.env.set("USED_VOLUMES", strings.Join(slices.Compact(used), ","))
}

// ownsVolume reports whether a volume without containers is known to hold only Hangar's data.
func (c *Cluster) ownsVolume(name string) bool {
	if parts := nodeVolume.FindStringSubmatch(name); parts != nil && (parts[1] == c.project || parts[1] == c.volumePrefix()) {
		return true
	}
	return c.project != filepath.Base(c.dir) && slices.Contains(list(c.env.stored("USED_VOLUMES")), name)
}

// inUse reports whether a container, even a stopped one, matches a filter of docker ps.
func (c *Cluster) inUse(ctx context.Context, filter string) (bool, error) {
	users, err := c.words(ctx, c.docker("ps", "--all", "--quiet", "--filter", filter))
	return len(users) > 0, err
}

// removeVolumes must run after Hangar's containers were removed.
func (c *Cluster) removeVolumes(ctx context.Context) error {
	for _, project := range slices.Compact([]string{c.project, c.volumePrefix()}) {
		names, err := c.words(ctx, c.docker("volume", "ls", "--quiet", "--filter", "label="+composeLabel+"project="+project))
		if err != nil {
			return err
		}
		for _, name := range names {
			used, err := c.inUse(ctx, "volume="+name)
			if err != nil {
				return err
			}
			if used || !c.ownsVolume(name) {
				c.print("Keeping the volume %s, which may belong to another application.", name)
				continue
			}
			if err := c.quietly(ctx, c.docker("volume", "rm", name)); err != nil {
				return err
			}
		}
	}
	return nil
}

func (c *Cluster) listNetworks(ctx context.Context, project string) ([]string, error) {
	return c.words(ctx, c.docker("network", "ls", "--filter", "label="+composeLabel+"project="+project, "--format", "{{.Name}}"))
}

// removeNetworks removes Hangar's networks, unless a container is attached.
func (c *Cluster) removeNetworks(ctx context.Context, project string) error {
	names, err := c.listNetworks(ctx, project)
	if err != nil {
		return err
	}
	for _, name := range names {
		used, err := c.inUse(ctx, "network="+name)
		if err != nil {
			return err
		}
		if used || !slices.Contains([]string{project + "_inside", project + "_outside", project + "_proxy"}, name) {
			continue
		}
		if err := c.quietly(ctx, c.docker("network", "rm", name)); err != nil {
			return err
		}
	}
	return nil
}

// checkNeighbours fails if Compose would replace another application's container.
func (c *Cluster) checkNeighbours(ctx context.Context) error {
	all, err := c.inProject(ctx, c.project)
	theirs := all.where(func(k container) bool { return !c.owns(k) })
	if err != nil || len(theirs) == 0 {
		return err
	}

	ours, err := c.words(ctx, c.composeCommand("config", "--services"))
	if err != nil {
		return err
	}
	ours = slices.DeleteFunc(ours, func(service string) bool { // Compose 1 lists all profiles
		return service == "hangar" || service == "restore" || slices.Contains(observers, service)
	})
	if c.observed() {
		ours = append(ours, observers...)
	}

	common := slices.DeleteFunc(ours, func(service string) bool { return len(theirs.of(service)) == 0 })
	if len(common) == 0 {
		return nil
	}
	return fmt.Errorf("another application also uses the Compose project %q, with the same service names: %s. "+
		"No container was changed. To move Hangar to a project of its own, with its data, run: "+
		"make down && make up COMPOSE_PROJECT_NAME=hangar-cluster HANGAR_VOLUME_PREFIX=%s",
		c.project, strings.Join(common, ", "), c.volumePrefix())
}

// removeRefusedStart removes the containers and networks that a refused docker compose up has left
// under the default project name. They occupy the cluster's subnet.
func (c *Cluster) removeRefusedStart(ctx context.Context) error {
	if c.project == defaultProject {
		return nil
	}
	all, err := c.inProject(ctx, defaultProject)
	if err != nil || slices.ContainsFunc(all.where(c.owns), container.running) {
		return err
	}

	left := all.where(func(k container) bool { return k.workDir() == c.dir })
	if len(left) == 0 {
		return nil
	}
	if err := c.quietly(ctx, c.docker(append([]string{"rm", "--volumes"}, left.ids()...)...)); err != nil {
		return err
	}
	return c.removeNetworks(ctx, defaultProject)
}

// chooseSubnet avoids a conflict of the default subnet between balancer and gateways.
func (c *Cluster) chooseSubnet(ctx context.Context) error {
	if c.env.get("HANGAR_PROXY_NETWORK") != "" {
		return nil
	}
	names, err := c.listNetworks(ctx, c.project)
	if err != nil || slices.Contains(names, c.project+"_proxy") {
		return err
	}

	probe := fmt.Sprintf("%s_probe-%d", c.project, os.Getpid())
	for i, prefix := range []string{"10.239.39", "10.239.40", "10.239.41", "10.239.42", "172.31.239", "192.168.239"} {
		if !c.succeeds(ctx, c.docker("network", "create", "--internal", "--subnet", prefix+".0/24", probe)) {
			continue
		}
		if i > 0 {
			c.warn("The subnet 10.239.39.0/24 is in use, so the balancer uses %s.0/24 (HANGAR_PROXY_NETWORK).", prefix)
			c.env.set("HANGAR_PROXY_NETWORK", prefix)
		}
		return c.quietly(ctx, c.docker("network", "rm", probe))
	}
	return nil // Compose reports the conflict
}
