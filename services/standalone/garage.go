package standalone

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/garage"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	shared "hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/runtime/config"
)

// inProcessPeer is the client address of requests to the Admin API that come from its own process.
var inProcessPeer = netip.PrefixFrom(netip.IPv4Unspecified(), 32)

// Garage runs a server from Garage's configuration, in the directories that Garage would use.
func (c commands) Garage(ctx context.Context, start *garage.Start) error {
	metadataDir := filepath.Dir(start.Dir)
	if exists, _ := takeover.IsPlainStore(metadataDir); exists { // it fails only if start.Dir has a store too
		return fmt.Errorf("metadata_dir: %s is the data directory of hangar server, and a new store would hide its data: use that command, or choose another directory", metadataDir)
	}

	var cfg Config
	if err := config.Parse(&cfg, start.Environ); err != nil {
		return err
	}
	var commandLine config.CommandLine
	if err := config.Parse(&commandLine, config.Select(start.Environ, commandLine)); err != nil {
		return err
	}

	cfg.Dir = start.Dir
	cfg.Version = c.version
	cfg.Out = os.Stdout
	cfg.Notices = start.Notices
	cfg.dataLink = commandLine.DataLink
	cfg.garage = start
	cfg.Admin.Audit.Proxies = append(cfg.Admin.Audit.Proxies, inProcessPeer) // Garage's ports name their clients
	if err := start.CreateFolders(); err != nil {
		return shared.Explain(start.Dir, err)
	}
	return Run(ctx, cfg)
}

// checkDataDir refuses a directory in which a new store of hangar server would hide Garage's or MinIO's data.
func checkDataDir(dir string) error {
	if exists, err := takeover.IsPlainStore(dir); err == nil && !exists {
		if err := garage.CheckDataDir(dir); err != nil {
			return err
		}
	}
	return takeover.CheckDataDir(dir)
}

// checkGarageDefaults keeps hangar server from ignoring GARAGE_DEFAULT_*. A new store is refused, because
// it would lack the key that the applications have. An existing one starts with a warning.
func (c *Config) checkGarageDefaults() error {
	err := garage.CheckUnusedDefaults(os.Environ())
	if err != nil && (c.Invited != nil || len(c.Disks) > 0 || shared.Holds(c.Dir, "meta")) {
		c.Notices = append(c.Notices, "Warning: "+err.Error()+".")
		return nil
	}
	return err
}

// thenServeGarage opens Garage's ports for hangar garage server, and extends the last step of the start
// by serving them.
func (s *server) thenServeGarage(ready func(admin.Bootstrapped) error, adm *admin.Service, n conns) (func(admin.Bootstrapped) error, error) {
	if s.c.garage == nil {
		return ready, nil
	}

	ports, err := s.c.garage.Listen(s.g, garage.Server{
		API: s.ownAPI(adm), Meta: n.meta.Node(), Blocks: n.blocks.Node(), Log: s.t.Logger,
		Alone:         func() bool { return !s.member.InCluster() },
		LayoutVersion: func() uint64 { return s.mirror.View().Layout.Version },
	})
	return func(made admin.Bootstrapped) error {
		if err := ports.Serve(s.g); err != nil {
			return err
		}
		if err := ready(made); err != nil {
			return err
		}
		ports.Announce(os.Stderr)
		return nil
	}, err
}
