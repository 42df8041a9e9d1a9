package compose

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"hangar.example/hangar.git/internal/glob"
)

const (
	publicBalancer = "haproxy:3.2" // as in compose.yaml
	localBalancer  = "hangar-balancer:local"
)

// compileStage matches the first stage of the Dockerfile.
var compileStage = regexp.MustCompile(`(?m)^.* AS build\n(.+\n)*\n`)

func (c *Cluster) image() string {
	return c.setting("HANGAR_IMAGE", "hangar-cluster") + ":" + c.setting("HANGAR_TAG", "latest")
}

func (c *Cluster) hasImage(ctx context.Context, name string) bool {
	return c.succeeds(ctx, c.docker("image", "inspect", name))
}

// checkBalancerImage refuses an image without bash, such as haproxy:alpine.
func (c *Cluster) checkBalancerImage(ctx context.Context) error {
	name := c.setting("HANGAR_BALANCER_IMAGE", localBalancer)
	if name == localBalancer {
		return nil
	}

	const commandNotFound = 127
	_, err := c.try(ctx, c.docker("run", "--rm", "--network", "none", "--entrypoint", "bash", name, "-c", ":"))
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == commandNotFound {
		return fmt.Errorf("%s has no bash, which the balancer needs. Choose another HANGAR_BALANCER_IMAGE, or remove it from .env", name)
	}
	return nil // Compose reports any other problem with the image
}

// buildImages needs no registry if make has compiled the binaries.
func (c *Cluster) buildImages(ctx context.Context) error {
	switch {
	case c.env.get("HANGAR_IMAGE") != "" && c.hasImage(ctx, c.image()):
		return nil
	case c.env.get("HANGAR_IMAGE") != "":
		return c.quietly(ctx, c.docker("pull", c.image()))
	case !c.prebuilt():
		c.say("Building the image")
		return c.quietly(ctx, c.composeCommand("build", "secrets"))
	}

	c.say("Building the images")
	content, err := os.ReadFile(c.file("Dockerfile"))
	if err != nil {
		return err
	}
	dockerfile := strings.NewReplacer(" --from=build", "", " /out/", " ").Replace(compileStage.ReplaceAllString(string(content), ""))
	buildContext := filepath.Join(filepath.Dir(c.program), "images")
	if err := replacePublic(filepath.Join(buildContext, "Dockerfile"), dockerfile); err != nil {
		return err
	}
	build := c.docker("build", "--tag", c.image(), "--build-arg", "UID="+c.uid(), "--build-arg", "BASE_IMAGE="+c.setting("HANGAR_BASE_IMAGE", "scratch"), buildContext)
	return inOrder(ctx, c.quiet(build), c.buildBalancer)
}

// buildBalancer builds an image from the host's HAProxy, or from its package, if the public one is missing.
func (c *Cluster) buildBalancer(ctx context.Context) error {
	installed := isFile("/usr/sbin/haproxy")
	switch c.env.get("HANGAR_BALANCER_IMAGE") {
	case localBalancer:
	case "":
		if c.hasImage(ctx, publicBalancer) || !installed && c.show(ctx, c.docker("pull", "--quiet", publicBalancer)) == nil {
			return nil
		}
	default:
		return nil
	}

	buildContext := filepath.Join(filepath.Dir(c.program), "balancer")
	if installed || !isFile(filepath.Join(buildContext, "root/bin/sync")) {
		if err := c.show(ctx, Command{Args: []string{c.file("balancer.sh"), filepath.Join(buildContext, "root")}, Dir: c.dir}); err != nil {
			return err
		}
	}
	if err := replacePublic(filepath.Join(buildContext, "Dockerfile"), "FROM scratch\nCOPY root /\n"); err != nil {
		return err
	}
	if err := c.quietly(ctx, c.docker("build", "--tag", localBalancer, buildContext)); err != nil {
		return err
	}
	c.env.set("HANGAR_BALANCER_IMAGE", localBalancer)
	return nil
}

// labelFiles sums up the files that each service reads only at its start. The sums become labels, so that
// Compose replaces a container whose files have changed.
func (c *Cluster) labelFiles(context.Context) error {
	observability := c.file("../observability")
	rules, err := glob.In(observability, "*.yml")
	if err != nil {
		return err
	}

	type label struct {
		name, settings string
		paths          []string
	}
	labels := []label{
		{"HANGAR_COLLECTOR_FILES", "", []string{observability + "/otel-collector.yaml"}},
		{"HANGAR_JAEGER_FILES", "", []string{observability + "/jaeger.yaml"}},
		{"HANGAR_PROMETHEUS_FILES", "", rules},
		{"HANGAR_GRAFANA_FILES", "", []string{observability + "/grafana", observability + "/dashboards"}},
		{"HANGAR_GATEWAY_FILES", c.fingerprint("gateway", "gateway"), []string{c.file("nsswitch.conf")}},
		{"HANGAR_ADMIN_FILES", c.fingerprint("admin", "admin"), nil},
		{"HANGAR_BACKUP_FILES", c.fingerprint("backup", "admin"), nil},
	}
	if c.severalHosts() {
		labels = append(labels, label{"ZONE_FILES", "", []string{c.file("forwarder.cfg")}})
	}

	for _, l := range labels {
		sum := crc32.ChecksumIEEE([]byte(l.settings))
		add := func(path string, _ fs.DirEntry, err error) error {
			if err != nil || !isFile(path) {
				return err
			}
			content, err := os.ReadFile(path)
			sum = crc32.Update(sum, crc32.IEEETable, content)
			return err
		}
		for _, path := range l.paths {
			if err := filepath.WalkDir(path, add); err != nil {
				return err
			}
		}
		c.env.set(l.name, strconv.FormatUint(uint64(sum), 10))
	}
	c.env.set("HANGAR_BALANCER_FILES", "") // of release 1.3
	return nil
}

// fingerprint describes the files that the settings of a kind of service name. It does not read them,
// because they may be readable only for the containers' user.
func (c *Cluster) fingerprint(kind, secretsDir string) string {
	var text strings.Builder
	for _, path := range c.settingFiles(kind) {
		if name, ok := strings.CutPrefix(strings.TrimPrefix(path, "/"), "secrets/"); ok && !isFile(c.file(path)) {
			path = c.secret(name)
		} else if name, ok := strings.CutPrefix(path, "/etc/hangar/"); ok {
			path = c.secret(filepath.Join(secretsDir, name))
		}
		if info, err := os.Stat(c.file(path)); err == nil {
			fmt.Fprintln(&text, info.Size(), info.ModTime().UnixNano())
		}
	}
	return text.String()
}
