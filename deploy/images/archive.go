package main

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

// refAnnotation holds NAME:VERSION of each image in an archive.
const refAnnotation = "org.opencontainers.image.ref.name"

// archives maps each image to the name of its archive. The single-process images get an archive
// each, because their users need no other image. So does the balancer, which changes with Debian.
func archives(version, processor string) map[string]string {
	all := map[string]string{}
	for _, i := range images {
		all[i.name] = fmt.Sprintf("hangar-services-images-%s-%s.tar", version, processor)
	}
	for _, alone := range []string{"hangar", "hangar-minio", "hangar-garage", "hangar-balancer"} {
		all[alone] = fmt.Sprintf("%s-image-%s-%s.tar", alone, version, processor)
	}
	return all
}

// run writes the image archives. If push names a registry, it also pushes the images.
func run(ctx context.Context, b build, processors []string, out, push string) error {
	if len(processors) == 0 || b.programs == "" || b.version == "" {
		return errors.New("specify -programs, -version and the architectures")
	}

	images := slices.DeleteFunc(slices.Clone(images), func(i image) bool { // debian.sh has printed why its files are missing
		_, err := os.Stat(filepath.Join(b.programs, processors[0], toolboxFolder))
		return (i.toolbox || i.balancer) && err != nil
	})
	together := map[string]v1.ImageIndex{} // the multi-architecture index of each image

	for _, processor := range processors {
		made, files := &layers{map[string]v1.Layer{}}, map[string]map[string]v1.Image{}
		for _, i := range images {
			img, err := b.image(i, processor, made)
			if err != nil {
				return fmt.Errorf("%s for %s: %w", i.name, processor, err)
			}

			file := archives(b.version, processor)[i.name]
			if files[file] == nil {
				files[file] = map[string]v1.Image{}
			}

			files[file][i.name] = img
			if together[i.name] == nil {
				together[i.name] = empty.Index
			}

			together[i.name] = mutate.AppendManifests(together[i.name], mutate.IndexAddendum{
				Add: img, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: processor}},
			})
		}

		for file, imgs := range files {
			if err := write(filepath.Join(out, file), imgs, b.version, b.created); err != nil {
				return err
			}
			fmt.Println(filepath.Join(out, file))
		}
	}

	if push == "" {
		return nil
	}
	for _, i := range images {
		if i.forCompose {
			continue // only a release has the Compose files for them, and the registry may lack their repositories
		}

		ref, err := name.ParseReference(push + "/" + i.name + ":" + b.version)
		if err != nil {
			return err
		}
		if err := remote.WriteIndex(ref, together[i.name], remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)); err != nil {
			return err
		}
		fmt.Println(ref)
	}
	return nil
}

// write creates an archive in the OCI image layout. It adds the manifest.json that older versions
// of Docker need.
func write(file string, imgs map[string]v1.Image, version string, created time.Time) error {
	dir, err := os.MkdirTemp(filepath.Dir(file), ".images-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()

	path, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}

	type entry struct {
		Config   string
		RepoTags []string
		Layers   []string
	}

	var forDocker []entry
	blob := func(h v1.Hash) string { return "blobs/" + h.Algorithm + "/" + h.Hex }
	for _, i := range images {
		img := imgs[i.name]
		if img == nil {
			continue
		}

		tag := i.name + ":" + version
		if err := path.AppendImage(img, layout.WithAnnotations(map[string]string{
			refAnnotation:              tag,
			"io.containerd.image.name": "docker.io/library/" + tag,
		})); err != nil {
			return err
		}

		m, err := img.Manifest()
		if err != nil {
			return err
		}

		e := entry{Config: blob(m.Config.Digest), RepoTags: []string{tag}}
		for _, l := range m.Layers {
			e.Layers = append(e.Layers, blob(l.Digest))
		}
		forDocker = append(forDocker, e)
	}

	manifest, err := json.Marshal(forDocker)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "manifest.json"), manifest, 0o644); err != nil {
		return err
	}
	return pack(dir, file, created)
}

// pack writes a directory to a tar file. The same content always gives the same bytes.
func pack(dir, file string, created time.Time) (err error) {
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	w := tar.NewWriter(f)
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}

		info, err := e.Info()
		if err != nil {
			return err
		}

		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		if err := w.WriteHeader(&tar.Header{Name: filepath.ToSlash(name), Mode: 0o644, Size: info.Size(), ModTime: created, Format: tar.FormatPAX}); err != nil {
			return err
		}

		in, err := os.Open(path)
		if err != nil {
			return err
		}
		defer in.Close()
		_, err = io.Copy(w, in)
		return err
	})
	return errors.Join(err, w.Close())
}
