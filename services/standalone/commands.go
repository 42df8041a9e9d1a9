package standalone

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/cli"
	"hangar.example/hangar.git/services/standalone/internal/controlexport"
	"hangar.example/hangar.git/services/standalone/internal/dev"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/services/standalone/internal/natsserver"
	shared "hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/telemetry"
)

// Commands returns what the command line's long-running commands do.
func Commands(version string) cli.Servers { return commands{version} }

type commands struct{ version string }

func (c commands) Server(ctx context.Context, dir string, settings ...string) error {
	return c.serve(ctx, dir, nil, settings...)
}

func (c commands) Join(ctx context.Context, dir string, o cli.JoinOptions) error {
	return c.serve(ctx, dir, &Invited{membership.NewRequest(o.Line, o.Zone, o.Services, o.Witness), o.Only})
}

func (c commands) serve(ctx context.Context, dir string, invited *Invited, settings ...string) error {
	var cfg Config
	if err := config.Parse(&cfg, append(os.Environ(), settings...)); err != nil {
		return err
	}
	cfg.Dir, cfg.Version, cfg.Out, cfg.Invited = dir, c.version, os.Stdout, invited
	if dir != "" {
		if err := checkDataDir(dir); err != nil {
			return shared.Explain(dir, err)
		}
	}
	if err := cfg.checkGarageDefaults(); err != nil {
		return err
	}
	return Run(ctx, cfg)
}

func (c commands) ServerHelp() string {
	var s strings.Builder
	_ = config.Help(&s, Config{}) // a strings.Builder takes every write
	return s.String()
}

func (c commands) Dev(ctx context.Context, o cli.DevOptions) error {
	bin := o.BinDir
	if bin == "" {
		self, err := os.Executable()
		if err != nil {
			return fmt.Errorf("find the service binaries: %w; specify their directory with --bin", err)
		}
		bin = filepath.Dir(self)
	}
	return dev.Run(ctx, dev.Options{
		Dir: o.Dir, BinDir: bin, Meta: o.Meta, Blocks: o.Blocks, Gateways: o.Gateways,
		ReplicationFactor: o.ReplicationFactor, Restart: o.Restart, Settings: map[string]any{
			"gateway": gateway.ProcessConfig{}, "meta": meta.ProcessConfig{}, "blocks": blocks.ProcessConfig{}, "admin": admin.ProcessConfig{},
			"nats": telemetry.Config{},
		},
		AccessKey: os.Getenv("HANGAR_DEFAULT_ACCESS_KEY"), SecretKey: os.Getenv("HANGAR_DEFAULT_SECRET_KEY"),
		Bucket: os.Getenv("HANGAR_DEFAULT_BUCKET"), AdminToken: os.Getenv("HANGAR_ADMIN_TOKEN"), Out: os.Stdout,
	})
}

func (c commands) MetaRestore(from, to string, lastCopy bool) (string, error) {
	restored, err := meta.Restore(from, to, lastCopy)
	if fault.Is(err, fault.Precondition) {
		return "", fmt.Errorf("%w; or pass --last-copy if they are lost too", err)
	}
	return restored.Node.String(), err
}

func (c commands) MetaRestoreEmpty(node, to string) error {
	id, err := object.ParseNodeID(node)
	if err != nil {
		return err
	}
	return meta.RestoreEmpty(to, id)
}

func (c commands) NATS(ctx context.Context, dir, listen string) error {
	return natsserver.Run(ctx, dir, listen, c.version)
}

func (c commands) ControlExport(ctx context.Context, at cli.ControlAt, file string) error {
	return controlexport.Write(ctx, at, file)
}

func (c commands) ControlRestore(ctx context.Context, at cli.ControlAt, files []string, force bool, out io.Writer) (string, error) {
	return controlexport.Restore(ctx, at, files, force, out)
}
