package standalone

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/internal/datadir"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/lifecycle"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// openDisks finds the disks of a server that has several, and with them its data directory.
func (c *Config) openDisks() (err error) {
	switch several := len(c.Disks) > 0 || disks.IsMember(c.Dir); {
	case !several && c.DiskCopies > 1:
		return fmt.Errorf("%d copies on one machine need as many disks: name them with --disks or HANGAR_DISKS", c.DiskCopies)
	case !several:
		return nil
	case c.Invited != nil:
		return errors.New("HANGAR_DISKS: join without it, apply the layout, and then start hangar server with the disks")
	case c.Dir != "" && membership.IsGuest(c.Dir):
		return errors.New("HANGAR_DISKS: this machine has joined a cluster of separate processes: use HANGAR_BLOCKS_DATA_DIRS")
	}

	o := disks.Options{
		Paths: c.Disks, Dir: c.Dir, Origin: c.origin, Spread: c.Blocks.DataDirs != "", Copies: c.DiskCopies, MustExist: !c.NewStore, Check: takeover.CheckDataDir,
	}
	if c.volume != "" { // hangar minio server has checked its drives
		o.Check, o.Folder = func(string) error { return nil }, datadir.InVolume
	}
	if c.disks, err = disks.Open(o); err != nil {
		return err
	}

	c.Meta.Disks, c.Blocks.Disks = max(c.disks.Len(), 2), max(c.disks.Len(), 2)
	if c.Dir == "" && c.dataLink == "" {
		c.Notices = append(c.Notices, fmt.Sprintf("Commands need --data with a working disk, or with the data directory: hangar --data %s status", shell.Path(c.disks.Dir)))
	}

	c.Dir = c.disks.Dir
	c.Notices = append(c.Notices, c.disks.Notices...)
	return nil
}

// memoryLimit returns the soft limit of the Go runtime.
func (c *Config) memoryLimit() int64 {
	const base, perDisk = 128 << 20, 10 << 20
	if c.disks == nil {
		return mostMemory
	}
	return base + perDisk*int64(c.disks.Len())
}

// startDisks starts the storage nodes of all disks.
func (s *server) startDisks(adm *admin.Service, rows metaapi.Rows) error {
	s.t.Registry.MustRegister(&s.diskMetrics)
	s.t.Health.Warn("disks", s.c.disks.Warnings)
	s.t.Health.Warn("split", s.c.disks.SplitWarnings)
	s.t.Health.Warn("system disk", s.c.systemDiskWarnings)
	return s.c.disks.Start(disks.Runtime{
		Group: s.g, Admin: adm, Log: s.t.Logger, Jobs: s.t.Jobs, Zone: s.c.Zone, Publish: s.member.SetNodes,
		StartNode: func(g *lifecycle.Group, d disks.Disk, service string, id object.NodeID) (func() error, error) {
			return s.startDiskNode(g, d, service, id, rows)
		},
	})
}

// startDiskNode starts a node with its own health checks, so that its failure is not the server's.
func (s *server) startDiskNode(g *lifecycle.Group, d disks.Disk, service string, id object.NodeID, rows metaapi.Rows) (failing func() error, err error) {
	n := storageNode{g: g, name: id.String(), disk: d.Path, clock: s.clock, t: &telemetry.Instance{
		Logger: s.t.Logger.With("disk", d.Path), Tracers: s.t.Tracers, Registry: prometheus.NewRegistry(), Health: telemetry.NewHealth(), Jobs: s.t.Jobs,
	}}
	o := s.connOptions(service, id)
	o.Detached, o.Buffers = true, s.buffers
	if n.conn, err = connect(g, o); err != nil {
		return nil, err
	}
	if s.member.InCluster() { // a clone of the disk may be running elsewhere
		if err := process.Alone(g.Context(), n.conn, process.Describe(service, s.c.Version, s.c.Zone, id), d.Path); err != nil {
			return nil, err
		}
	}

	if service == membership.Blocks {
		c := s.c.Blocks
		c.Dir = filepath.Join(d.Path, service)
		if !d.Origin {
			c.DataDirs = ""
		}
		failing, err = s.startBlocks(n, c, rows)
	} else {
		c := s.c.Meta
		c.Dir = filepath.Join(d.Path, service)
		n.clock = process.GuardClock(g, n.t, s.now, s.mirror, service, n.conn)
		failing, err = s.startMeta(n, c, func(_ context.Context, err error) error {
			if meta.NeedsRefill(err) {
				return fmt.Errorf("%w: %w", disks.ErrOutdated, err)
			}
			return err
		})
	}
	s.diskMetrics.Add(g, d.Path, n.t.Registry)
	return failing, err
}
