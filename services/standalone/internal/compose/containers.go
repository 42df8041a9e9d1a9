package compose

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

const composeLabel = "com.docker.compose."

// container is the part of docker inspect that this package reads.
type container struct {
	ID           string `json:"Id"`
	Name         string
	RestartCount int
	State        struct {
		Status string
		Health struct{ Status string }
	}
	Config struct {
		Image, Hostname string
		Env             []string
		Labels          map[string]string
		Healthcheck     struct{ Test []string }
	}
	Mounts          []mount
	NetworkSettings struct {
		Ports map[string][]struct{ HostPort string }
	}
}

type mount struct{ Name, Source, Destination string }

func (k container) name() string    { return strings.TrimPrefix(k.Name, "/") }
func (k container) service() string { return k.Config.Labels[composeLabel+"service"] }
func (k container) workDir() string { return k.Config.Labels[composeLabel+"project.working_dir"] }
func (k container) running() bool   { return k.State.Status == "running" }

// unhealthy reports whether a container that stays up fails Docker's checks. On an overloaded host, it may
// still serve.
func (k container) unhealthy() bool { return k.running() && k.State.Health.Status == "unhealthy" }

// getenv returns a variable of the container's environment.
func (k container) getenv(name string) string {
	for _, entry := range k.Config.Env {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

func (k container) mountAt(destination string) (mount, bool) {
	for _, m := range k.Mounts {
		if m.Destination == destination {
			return m, true
		}
	}
	return mount{}, false
}

type containers []container

func (all containers) where(keep func(container) bool) containers {
	return slices.DeleteFunc(slices.Clone(all), func(k container) bool { return !keep(k) })
}

// of selects the containers of services. It leaves out the one-off containers of docker compose run.
func (all containers) of(services ...string) containers {
	return all.where(func(k container) bool {
		return slices.Contains(services, k.service()) && k.Config.Labels[composeLabel+"oneoff"] != "True"
	})
}

func (all containers) ids() (ids []string) {
	for _, k := range all {
		ids = append(ids, k.ID)
	}
	return ids
}

// inspect leaves out the containers that have been removed meanwhile.
func (c *Cluster) inspect(ctx context.Context, ids ...string) (found containers, err error) {
	if len(ids) == 0 {
		return nil, nil
	}
	output, err := c.output(ctx, c.docker(append([]string{"container", "inspect"}, ids...)...))
	if err != nil && !strings.Contains(strings.ToLower(err.Error()), "no such container") {
		return nil, err
	}
	if err := json.Unmarshal([]byte(output), &found); err != nil {
		return nil, fmt.Errorf("the output of docker inspect: %w", err)
	}
	return found, nil
}

// inProject returns all containers of a project, even if they are stopped or belong to another application.
func (c *Cluster) inProject(ctx context.Context, project string) (containers, error) {
	ids, err := c.words(ctx, c.docker("ps", "--all", "--quiet", "--filter", "label="+composeLabel+"project="+project))
	if err != nil {
		return nil, err
	}
	return c.inspect(ctx, ids...)
}

// owns reports whether a container of the project is Hangar's. Containers of earlier releases and of the
// override file lack Hangar's label, and are recognized by their directory or their secrets.
func (c *Cluster) owns(k container) bool {
	if k.Config.Labels["hangar.deployment"] == "compose" || sameFile(k.workDir(), c.dir) {
		return true
	}
	_, hasSecrets := k.mountAt("/etc/hangar")
	return strings.HasSuffix(k.workDir(), "/deploy/compose") && (hasSecrets || strings.HasPrefix(k.Config.Image, "hangar-cluster:"))
}

// members returns Hangar's containers.
func (c *Cluster) members(ctx context.Context) (containers, error) {
	all, err := c.inProject(ctx, c.project)
	return all.where(c.owns), err
}

// containersOf returns Hangar's containers of these services.
func (c *Cluster) containersOf(ctx context.Context, services ...string) (containers, error) {
	all, err := c.members(ctx)
	return all.of(services...), err
}

// containerOf returns the container of a service that has exactly one.
func (c *Cluster) containerOf(ctx context.Context, service string) (container, error) {
	found, err := c.containersOf(ctx, service)
	if err != nil {
		return container{}, err
	}
	if len(found) != 1 {
		return container{}, fmt.Errorf("%s has %d containers instead of one. See: docker compose ps --all", service, len(found))
	}
	return found[0], nil
}

// remove stops and removes containers, with their anonymous volumes only.
func (c *Cluster) remove(ctx context.Context, doomed containers) error {
	if len(doomed) == 0 {
		return nil
	}
	c.recordVolumes(doomed)

	stop := c.quiet(c.docker(append([]string{"stop"}, doomed.ids()...)...))
	if err := c.watchingDrain(ctx, doomed.of("gateway"), stop); err != nil {
		return err
	}

	left, err := c.inspect(ctx, doomed.ids()...) // those of docker compose run --rm are gone
	if err != nil {
		return err
	}
	left = left.where(func(k container) bool { return k.State.Status != "removing" })
	if len(left) == 0 {
		return nil
	}
	return c.quietly(ctx, c.docker(append([]string{"rm", "--volumes"}, left.ids()...)...))
}

// removal returns the step that removes the containers of services.
func (c *Cluster) removal(services ...string) step {
	return func(ctx context.Context) error {
		doomed, err := c.containersOf(ctx, services...)
		if err != nil {
			return err
		}
		return c.remove(ctx, doomed)
	}
}
