package blocks

import (
	"slices"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/internal/salvage"
)

// serveSources offers the data of former nodes in this node's directory, and on its disk.
func (s *Service) serveSources(g *lifecycle.Group) error {
	o := salvage.Options{
		Service: service, Node: s.node, View: s.deps.Control.View,
		Roots: []string{s.cfg.Dir}, InUse: s.givenUpDirs, OpenRows: s.deps.OpenFormerRows,
	}
	if s.deps.ServerDir != "" {
		o.Roots = append(o.Roots, s.deps.ServerDir)
	}
	return salvage.Serve(g, s.deps.Server, s.deps.Telemetry, o)
}

// givenUpDirs returns this node's directories if it was given up, and data may still be missing. The
// node hands its blocks back on its own, but a recovery must not list them as lost meanwhile.
func (s *Service) givenUpDirs() []string {
	l := s.deps.Control.View().Layout
	if !l.MayLackData() || !slices.Contains(l.GivenUp, s.node) {
		return nil
	}

	dirs := []string{s.cfg.Dir}
	for _, spec := range s.dirs {
		if !slices.Contains(dirs, spec.Path) {
			dirs = append(dirs, spec.Path)
		}
	}
	return dirs
}
