package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"io"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

// programs creates a directory with a placeholder for each binary and processor.
func programs(t *testing.T) build {
	t.Helper()
	dir := t.TempDir()
	for _, processor := range []string{"amd64", "arm64"} {
		must(t, os.MkdirAll(filepath.Join(dir, processor, toolboxFolder), 0o755))
		for _, f := range toolboxFiles {
			must(t, os.WriteFile(filepath.Join(dir, processor, toolboxFolder, f.name), []byte(f.name), 0o644))
		}
		root, err := build{}.archive(file{tar.Header{Name: "haproxy"}, []byte(processor)})
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, processor, balancerFile), root, 0o644))
		for _, p := range []string{"hangar", "gateway", "meta", "blocks", "admin", "minio-tools"} {
			must(t, os.WriteFile(filepath.Join(dir, processor, p), []byte(p+" for "+processor), 0o755))
		}
	}

	licence := filepath.Join(dir, "LICENSE")
	must(t, os.WriteFile(licence, []byte("as you like"), 0o644))
	return build{programs: dir, version: "1.2.3", revision: "abc", licence: licence, created: time.Unix(1700000000, 0).UTC()}
}

// TestArchives checks that each image can be found by its tag, and that the same binaries give the
// same archives.
func TestArchives(t *testing.T) {
	b := programs(t)
	var before map[string][]byte
	for range 2 {
		out, made := t.TempDir(), map[string][]byte{}
		must(t, run(t.Context(), b, []string{"amd64", "arm64"}, out, ""))
		for _, processor := range []string{"amd64", "arm64"} {
			for image, file := range archives(b.version, processor) {
				content, err := os.ReadFile(filepath.Join(out, file))
				must(t, err)
				made[file] = content
				tag, err := name.NewTag(image + ":1.2.3")
				must(t, err)
				img, err := tarball.ImageFromPath(filepath.Join(out, file), &tag)
				must(t, err)
				config, err := img.ConfigFile()
				must(t, err)
				user, healthcheck := "65532:65532", true
				if image == "hangar-minio" || image == "hangar-garage" { // like the images that they replace
					user, healthcheck = "", false
				}
				entrypoints := 1
				if image == "hangar-garage" { // Compose files give the whole command
					entrypoints = 0
				}
				if image == "hangar-cluster" || image == "hangar-balancer" { // compose.yaml defines both
					healthcheck = false
					if len(config.Config.Volumes) > 0 {
						t.Errorf("volumes of %s: got %v, want none", image, config.Config.Volumes)
					}
				}

				if config.Architecture != processor || config.Config.User != user || (config.Config.Healthcheck != nil) != healthcheck || len(config.Config.Entrypoint) != entrypoints {
					t.Errorf("%s for %s is %+v", image, processor, config)
				}
			}
		}

		for file, content := range made {
			if before != nil && !bytes.Equal(content, before[file]) {
				t.Errorf("%s is different each time", file)
			}
		}
		before = made
	}
}

// TestPush checks that one tag in the registry serves all processors.
func TestPush(t *testing.T) {
	s := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	t.Cleanup(s.Close)

	place := strings.TrimPrefix(s.URL, "http://") + "/hangar"
	must(t, run(t.Context(), programs(t), []string{"amd64", "arm64"}, t.TempDir(), place))
	for _, i := range images {
		ref, err := name.ParseReference(place + "/" + i.name + ":1.2.3")
		must(t, err)
		if i.forCompose {
			if _, err := remote.Head(ref); err == nil {
				t.Errorf("%s was pushed, want only the repositories that release 1.2 used", i.name)
			}
			continue
		}

		for _, processor := range []string{"amd64", "arm64"} {
			img, err := remote.Image(ref, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: processor}))
			must(t, err)
			must(t, validate.Image(img))
			config, err := img.RawConfigFile()
			must(t, err)
			var has struct{ Architecture string }
			must(t, json.Unmarshal(config, &has))
			if has.Architecture != processor {
				t.Errorf("%s for %s is for %s", i.name, processor, has.Architecture)
			}
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
