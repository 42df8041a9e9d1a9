package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/remote/transport"
)

// chartRepository is the chart's path below the registry. Helm requires it to end in the chart's name.
const chartRepository = "charts/hangar"

// artifact is an image index or a chart, with its tag in the registry.
type artifact struct {
	tag     name.Tag
	content remote.Taggable
}

// publish pushes the release in dir to the registry that its chart names. It never changes a
// published version, and a second call completes an interrupted one. If the caller names a registry,
// it must be the same.
func publish(ctx context.Context, dir, registry string) error {
	scratch, err := os.MkdirTemp("", "hangar-publish-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(scratch) }()

	r, err := readRelease(dir, scratch)
	if err != nil {
		return fmt.Errorf("%w; run make release REGISTRY=HOST/PATH", err)
	}
	if registry != "" && !strings.EqualFold(registry, r.chart.registry) {
		return fmt.Errorf("the release was built for %s; run make release REGISTRY=%s", r.chart.registry, registry)
	}

	all, err := r.artifacts()
	if err != nil {
		return err
	}

	options := []remote.Option{remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain)}
	for _, a := range all {
		if err := a.upload(options); err != nil {
			return err
		}
	}
	for _, a := range all {
		if err := remote.Push(a.tag, a.content, options...); err != nil {
			return fmt.Errorf("tag %s: %w", a.tag, err)
		}
		fmt.Println(a.tag)
	}

	// The chart needs no such tag: Helm selects the highest version itself.
	for _, a := range all[:len(r.images)] {
		if err := a.updateLatest(options); err != nil {
			return fmt.Errorf("tag %s as latest: %w", a.tag, err)
		}
	}
	return nil
}

// artifacts returns the images and then the chart, so that a published chart finds its images.
func (r *release) artifacts() ([]artifact, error) {
	var all []artifact
	for _, repository := range append(slices.Sorted(maps.Keys(r.images)), chartRepository) {
		tag, err := name.NewTag(r.chart.registry+"/"+repository+":"+r.chart.version, name.StrictValidation)
		if err != nil {
			return nil, err
		}

		a := artifact{tag: tag, content: r.images[repository]}
		if repository == chartRepository {
			a.content, err = partial.CompressedToImage(r.chart)
			if err != nil {
				return nil, err
			}
		}
		all = append(all, a)
	}
	return all, nil
}

// upload pushes the content without a tag. It fails unless the tag is free or has this content.
func (a artifact) upload(options []remote.Option) error {
	digest, err := partial.Digest(a.content)
	if err != nil {
		return err
	}
	if err := remote.Push(a.tag.Context().Digest(digest.String()), a.content, options...); err != nil {
		return fmt.Errorf("push %s with the credentials of docker login: %w", a.tag, err)
	}

	// The lookup comes second, because some registries answer 403 until the repository exists.
	published, err := remote.Get(a.tag, options...)
	if response, ok := errors.AsType[*transport.Error](err); ok && response.StatusCode == http.StatusNotFound {
		return nil
	}
	if err != nil {
		return fmt.Errorf("look up %s: %w", a.tag, err)
	}
	if published.Digest != digest {
		return fmt.Errorf("%s is already published with other content, so no tag was changed; release this build as a new version", a.tag)
	}
	return nil
}

// updateLatest moves the tag latest, unless the version is a pre-release or a higher one is published.
func (a artifact) updateLatest(options []remote.Option) error {
	version := parseVersion(a.tag.TagStr())
	if version == nil {
		return nil
	}

	tags, err := remote.List(a.tag.Context(), options...)
	if err != nil {
		return err
	}
	for _, tag := range tags {
		if slices.Compare(parseVersion(tag), version) > 0 {
			return nil
		}
	}

	latest := a.tag.Context().Tag("latest")
	if err := remote.Push(latest, a.content, options...); err != nil {
		return err
	}
	fmt.Println(latest)
	return nil
}

// parseVersion returns the numbers of MAJOR.MINOR.PATCH, and nil for any other tag.
func parseVersion(tag string) []int {
	var numbers []int
	for part := range strings.SplitSeq(tag, ".") {
		n, err := strconv.Atoi(part)
		if err != nil {
			return nil
		}
		numbers = append(numbers, n)
	}
	if len(numbers) != 3 {
		return nil
	}
	return numbers
}
