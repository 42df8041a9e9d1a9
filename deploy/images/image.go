package main

import (
	"archive/tar"
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// user is the unprivileged user id that owns /data and runs the binaries.
const user = 65532

// image describes the content and configuration of one image.
type image struct {
	name, title string
	programs    []string // the binaries; the first is the default entry point
	args        []string
	env         []string
	ports       []string
	health      []string // the health check command; empty if users define their own
	toolbox     bool     // include a shell and common commands
	entrypoint  string   // overrides the default entry point
	root        bool     // run as root, as the images of MinIO and Garage do
	rename      string   // the binary's name in the image, which then has no entry point; its own name is a link
	balancer    bool     // HAProxy's root file system instead of binaries
	forCompose  bool     // for deploy/compose: declares neither the volume /data nor a state directory
}

// balancerFile is the root file system that debian.sh writes, beside the binaries of a processor.
const balancerFile = "balancer.tar"

// toolPath is the directory of the toolbox's commands.
const toolPath = "/usr/bin"

// images lists the single-process images and the image of each service. The admin image also
// contains the command line, which is a client of the Admin API.
var images = []image{
	{
		name: "hangar", title: "Hangar, an S3-compatible object store, in one process", programs: []string{"hangar"}, args: []string{"server", "--data", "/data"},
		// Listen on all interfaces: the container's port mappings decide which ports are reachable.
		env: []string{"HANGAR_S3_ADDR=:3900", "HANGAR_K2V_ADDR=:3904", "HANGAR_ADMIN_ADDR=:3903"}, ports: []string{"3900/tcp", "3902/tcp", "3903/tcp", "3904/tcp"},
		health: []string{"/hangar", "health", "http://127.0.0.1:3903/health"},
	},
	{
		name: "hangar-nats", title: "The message broker of a Hangar cluster", programs: []string{"hangar"}, args: []string{"nats", "--data", "/data", "--listen", ":4222"},
		ports: []string{"4222/tcp", "6222/tcp", "3905/tcp"}, health: []string{"/hangar", "health", "http://127.0.0.1:3905/health"},
	},
	{
		// A Compose file for MinIO must work with only the image name changed.
		name: "hangar-minio", title: "Hangar as a drop-in replacement for MinIO's image", programs: []string{"hangar", "minio-tools"},
		toolbox: true, entrypoint: toolPath + "/docker-entrypoint.sh",
		// /dev/shm is writable for any user, also with a read-only root file system.
		env:   []string{"HANGAR_DATA_LINK=/dev/shm/hangar-data", "MC_CONFIG_DIR=/tmp/.mc"},
		ports: []string{"9000/tcp"}, root: true,
	},
	{
		// The same for Garage, whose Compose files give the whole command, and whose Dockerfiles copy /garage.
		name: "hangar-garage", title: "Hangar as a drop-in replacement for Garage's image", programs: []string{"hangar"},
		rename: "garage", args: []string{"/garage", "server"}, env: []string{"HANGAR_DATA_LINK=/dev/shm/hangar-data"}, root: true,
	},
	{name: "hangar-admin", title: "The Admin API of a Hangar cluster", programs: []string{"admin", "hangar"}, env: []string{"HANGAR_DATA_DIR=/data"}, ports: []string{"3903/tcp", "3905/tcp"}, health: []string{"/admin", "health"}},
	{name: "hangar-meta", title: "A metadata node of a Hangar cluster", programs: []string{"meta"}, env: []string{"HANGAR_DATA_DIR=/data"}, ports: []string{"3905/tcp"}, health: []string{"/meta", "health"}},
	{name: "hangar-blocks", title: "A block node of a Hangar cluster", programs: []string{"blocks"}, env: []string{"HANGAR_DATA_DIR=/data"}, ports: []string{"3905/tcp"}, health: []string{"/blocks", "health"}},
	{name: "hangar-gateway", title: "S3 and K2V of a Hangar cluster", programs: []string{"gateway"}, ports: []string{"3900/tcp", "3902/tcp", "3904/tcp", "3905/tcp"}, health: []string{"/gateway", "health"}},

	// The two images of deploy/compose, which defines their commands, volumes and health checks.
	{name: "hangar-cluster", title: "All services of a Hangar cluster, for Docker Compose", programs: []string{"hangar", "gateway", "meta", "blocks", "admin"}, forCompose: true},
	{name: "hangar-balancer", title: "HAProxy for a Hangar cluster in Docker Compose", balancer: true, forCompose: true},
}

// build holds the inputs that all images of a version share.
type build struct {
	programs, version, revision, licence string
	created                              time.Time
}

// image assembles one image for a processor architecture.
func (b build) image(i image, processor string, layers *layers) (v1.Image, error) {
	base, err := layers.base(b)
	if err != nil {
		return nil, err
	}

	all := []v1.Layer{base}
	for _, p := range i.programs {
		l, err := layers.program(b, filepath.Join(b.programs, processor, p), cmp.Or(i.rename, p))
		if err != nil {
			return nil, err
		}
		all = append(all, l)
	}

	if i.toolbox {
		l, err := layers.toolbox(b, processor)
		if err != nil {
			return nil, err
		}
		all = append(all, l)
	}

	if i.balancer {
		l, err := layers.once(balancerFile, func() ([]byte, error) { return os.ReadFile(filepath.Join(b.programs, processor, balancerFile)) })
		if err != nil {
			return nil, err
		}
		all = append(all, l)
	}

	img, err := mutate.AppendLayers(mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON), all...)
	if err != nil {
		return nil, err
	}

	config, err := img.ConfigFile()
	if err != nil {
		return nil, err
	}

	config = config.DeepCopy()
	config.OS, config.Architecture, config.Created = "linux", processor, v1.Time{Time: b.created}
	for n := range config.History {
		config.History[n] = v1.History{Created: config.Created, CreatedBy: "hangar"}
	}
	config.Config = b.config(i)
	return mutate.ConfigFile(img, config)
}

func (b build) config(i image) v1.Config {
	c := v1.Config{
		User: fmt.Sprintf("%d:%d", user, user), WorkingDir: "/", Env: append([]string{"PATH=/", "XDG_STATE_HOME=/state"}, i.env...),
		Cmd: i.args, ExposedPorts: map[string]struct{}{},
		// Healthcheck is Docker's extension of the OCI format. Other runtimes may ignore it.
		Healthcheck: &v1.HealthConfig{Test: append([]string{"CMD"}, i.health...), Interval: 15 * time.Second, Timeout: 6 * time.Second, StartPeriod: time.Minute, Retries: 3},
		Labels: map[string]string{
			"org.opencontainers.image.title": i.title, "org.opencontainers.image.version": b.version, "org.opencontainers.image.revision": b.revision,
			"org.opencontainers.image.created": b.created.Format(time.RFC3339), "org.opencontainers.image.licenses": "Apache-2.0",
		},
	}

	if i.forCompose {
		c.Env = []string{"PATH=/"}
	}

	switch {
	case i.balancer:
		c.Entrypoint = []string{"/usr/sbin/haproxy"}
		c.Env[0] = "PATH=/usr/sbin:/usr/bin:/bin"
		delete(c.Labels, "org.opencontainers.image.licenses") // /NOTICE lists them
	case i.entrypoint != "":
		c.Entrypoint = []string{i.entrypoint}
		c.Env[0] = "PATH=" + toolPath + ":/bin:/"
	case i.rename == "":
		c.Entrypoint = []string{"/" + i.programs[0]}
	}

	if i.toolbox {
		c.Labels["org.opencontainers.image.licenses"] += " AND GPL-2.0-only AND GPL-3.0-or-later AND LGPL-2.1-or-later AND MPL-2.0"
	}
	if i.root {
		c.User = ""
	}

	if len(i.health) == 0 {
		c.Healthcheck = nil
	}
	for _, p := range i.ports {
		c.ExposedPorts[p] = struct{}{}
	}

	if !i.forCompose && i.name != "hangar-gateway" && i.name != "hangar-garage" { // gateways are stateless, and garage.toml names its own directories
		c.Volumes = map[string]struct{}{"/data": {}}
	}
	return c
}

// layers caches the layers that images share.
type layers struct{ made map[string]v1.Layer }

// base returns the layer with the licence and the writable directories.
func (l *layers) base(b build) (v1.Layer, error) {
	return l.once("", func() ([]byte, error) {
		licence, err := os.ReadFile(b.licence)
		if err != nil {
			return nil, err
		}
		return b.archive(
			file{tar.Header{Name: "LICENSE", Mode: 0o644}, licence},
			file{Header: tar.Header{Name: "data/", Typeflag: tar.TypeDir, Mode: 0o700, Uid: user, Gid: user}},
			file{Header: tar.Header{Name: "state/", Typeflag: tar.TypeDir, Mode: 0o700, Uid: user, Gid: user}}, // records which disk holds /data
			file{Header: tar.Header{Name: "tmp/", Typeflag: tar.TypeDir, Mode: 0o1777}},
		)
	})
}

// program returns the layer with a binary under the given name.
func (l *layers) program(b build, path, name string) (v1.Layer, error) {
	return l.once(path+" as "+name, func() ([]byte, error) {
		program, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		files := []file{{tar.Header{Name: name, Mode: 0o755}, program}}
		if own := filepath.Base(path); own != name {
			files = append(files, file{Header: tar.Header{Name: own, Typeflag: tar.TypeSymlink, Linkname: name}})
		}
		return b.archive(files...)
	})
}

func (l *layers) once(name string, make func() ([]byte, error)) (v1.Layer, error) {
	if made, ok := l.made[name]; ok {
		return made, nil
	}
	content, err := make()
	if err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(content)), nil }
	made, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err == nil {
		l.made[name] = made
	}
	return made, err
}

// file is an entry of a layer.
type file struct {
	tar.Header
	content []byte
}

func (b build) archive(files ...file) ([]byte, error) {
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, f := range files {
		f.ModTime, f.Format, f.Size = b.created, tar.FormatPAX, int64(len(f.content))
		if err := w.WriteHeader(&f.Header); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.content); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}
