package main

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"go.yaml.in/yaml/v3"
)

// Helm recognizes a chart in a registry by these media types.
const (
	chartConfigType  = "application/vnd.cncf.helm.config.v1+json"
	chartContentType = "application/vnd.cncf.helm.chart.content.v1.tar+gzip"
)

// chart is a packed Helm chart as an OCI artifact. It implements partial.CompressedImageCore.
type chart struct {
	version  string
	registry string   // the default of image.registry
	config   []byte   // Chart.yaml as JSON
	archive  v1.Layer // the .tgz file
}

// readChart reads a chart's archive, which it unpacks into dir.
func readChart(r io.Reader, dir string) (*chart, error) {
	archive, err := io.ReadAll(r)
	if err != nil {
		return nil, err
	}
	uncompressed, err := gzip.NewReader(bytes.NewReader(archive))
	if err != nil {
		return nil, err
	}
	if err := unpack(uncompressed, dir); err != nil {
		return nil, err
	}

	var metadata map[string]any
	if err := readYAML(filepath.Join(dir, "hangar", "Chart.yaml"), &metadata); err != nil {
		return nil, err
	}
	var values struct{ Image struct{ Registry string } }
	if err := readYAML(filepath.Join(dir, "hangar", "values.yaml"), &values); err != nil {
		return nil, err
	}

	c := &chart{registry: values.Image.Registry, archive: static.NewLayer(archive, chartContentType)}
	c.version, _ = metadata["version"].(string) // an empty version is refused as a tag
	c.config, err = json.Marshal(metadata)
	return c, err
}

func readYAML(path string, into any) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return yaml.Unmarshal(content, into)
}

func (c *chart) MediaType() (types.MediaType, error) { return types.OCIManifestSchema1, nil }

func (c *chart) RawConfigFile() ([]byte, error) { return c.config, nil }

func (c *chart) LayerByDigest(v1.Hash) (partial.CompressedLayer, error) { return c.archive, nil }

func (c *chart) RawManifest() ([]byte, error) {
	config, err := partial.Descriptor(static.NewLayer(c.config, chartConfigType))
	if err != nil {
		return nil, err
	}
	archive, err := partial.Descriptor(c.archive)
	if err != nil {
		return nil, err
	}
	return json.Marshal(v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: *config, Layers: []v1.Descriptor{*archive}})
}
