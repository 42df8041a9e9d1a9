package main

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

// release holds the parts of a finished release that go to a registry.
type release struct {
	chart  *chart
	images map[string]v1.ImageIndex // the multi-architecture index, by image name
}

// readRelease verifies the files that SHA256SUMS lists in dir, and ignores all others. The images
// are unpacked into scratch, which must exist for as long as they are used.
func readRelease(dir, scratch string) (*release, error) {
	sums, err := os.ReadFile(filepath.Join(dir, "SHA256SUMS"))
	if err != nil {
		return nil, err
	}

	r := &release{images: map[string]v1.ImageIndex{}}
	for line := range strings.Lines(string(sums)) {
		sum, file, _ := strings.Cut(strings.TrimSpace(line), "  ")
		if err := r.addFile(filepath.Join(dir, file), sum, scratch); err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
	}

	if r.chart == nil || len(r.images) == 0 {
		return nil, errors.New("the release lacks the images or the chart, which need Linux on amd64 or arm64")
	}
	if r.chart.registry == "" {
		return nil, errors.New("the release was built without a registry")
	}
	return r, nil
}

func (r *release) addFile(path, sum, scratch string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()

	digest, size, err := v1.SHA256(f)
	if err != nil {
		return err
	}
	if digest.Hex != sum {
		return errors.New("the file does not match SHA256SUMS")
	}

	content := io.NewSectionReader(f, 0, size)
	switch filepath.Ext(path) {
	case ".tar":
		err = r.addImages(content, filepath.Join(scratch, sum))
	case ".tgz":
		r.chart, err = readChart(content, filepath.Join(scratch, sum))
	}
	return err
}

// addImages unpacks an image archive into dir, and adds its manifests unchanged to their indexes.
func (r *release) addImages(archive io.Reader, dir string) error {
	if err := unpack(archive, dir); err != nil {
		return err
	}
	index, err := layout.ImageIndexFromPath(dir)
	if err != nil {
		return err
	}
	manifest, err := index.IndexManifest()
	if err != nil {
		return err
	}

	for _, entry := range manifest.Manifests {
		img, err := index.Image(entry.Digest)
		if err != nil {
			return err
		}
		config, err := img.ConfigFile()
		if err != nil {
			return err
		}

		name, _, _ := strings.Cut(entry.Annotations[refAnnotation], ":")
		if r.images[name] == nil {
			r.images[name] = empty.Index
		}
		r.images[name] = mutate.AppendManifests(r.images[name], mutate.IndexAddendum{Add: img, Descriptor: v1.Descriptor{Platform: config.Platform()}})
	}
	return nil
}

// unpack writes the regular files of a tar archive to dir.
func unpack(archive io.Reader, dir string) error {
	entries := tar.NewReader(archive)
	for {
		header, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if !filepath.IsLocal(header.Name) {
			return fmt.Errorf("the path %q leaves the archive", header.Name)
		}
		if header.Typeflag != tar.TypeReg {
			continue
		}

		content, err := io.ReadAll(entries)
		if err != nil {
			return err
		}
		path := filepath.Join(dir, header.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return err
		}
	}
}
