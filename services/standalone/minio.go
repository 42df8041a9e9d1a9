package standalone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/banner"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/minio"
	"hangar.example/hangar.git/services/standalone/internal/minioserver"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/cluster/control"
	shared "hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/runtime/config"
)

// MinIO runs a server from MinIO's arguments and variables, in the directories that MinIO would
// use.
func (c commands) MinIO(ctx context.Context, args []string) error {
	start, err := minio.Read(args, os.Environ())
	if err != nil {
		return err
	}
	if err := trustCAs(start.CAs); err != nil {
		return err
	}

	for {
		cfg, err := parseMinIO(start)
		if err != nil {
			return err
		}

		cfg.Version = c.version
		cfg.Out = os.Stdout
		cfg.Owned = true
		cfg.checkMinIOConfig = start.CheckUnchanged
		cfg.openIDGrant = start.OpenIDGrant()
		job, err := cfg.onDrives(start)
		if err != nil {
			return explainOwner(start.Drives, err)
		}
		if job != nil || start.KeyName != "" || len(start.DefaultBuckets) > 0 {
			cfg.setup = minioserver.NewSetup(start, job)
		}

		if err := Run(ctx, cfg); !errors.Is(err, takeover.ErrAgain) {
			return start.Explain(err)
		}
	}
}

// explainOwner adds the advice for a permission error, if files on a drive belong to another user.
func explainOwner(drives []string, err error) error {
	for _, drive := range drives {
		err = shared.Explain(drive, err)
	}
	return err
}

// announceAsMinIO prints the line for which test fixtures wait. Some read stdout, where older releases
// of MinIO print it, and others stderr.
func (s *server) announceAsMinIO(a datadir.Access) {
	if !s.c.Owned {
		return
	}

	line := "API: " + s.c.advertised(a).S3Endpoint
	fmt.Fprintln(s.c.Out, line)
	switch {
	case banner.IsTerminal(os.Stderr):
	case s.c.LogFormat == "json":
		slog.New(slog.NewJSONHandler(os.Stderr, nil)).Info(line) // at every log level
	default:
		fmt.Fprintln(os.Stderr, line)
	}
}

// trustCAs adds a folder to the system's certificate authorities, by setting an environment
// variable. Go reads the variable at the first TLS connection.
func trustCAs(dir string) error {
	if dir == "" {
		return nil
	}
	const variable, system = "SSL_CERT_DIR", "/etc/ssl/certs:/etc/pki/tls/certs"
	return os.Setenv(variable, cmp.Or(os.Getenv(variable), system)+":"+dir)
}

// onDrives places the data directory on MinIO's drives, beside the folders that become buckets. The
// result is the pending import of MinIO's data, if any. A directory that `hangar server` has used
// stays the data directory.
func (c *Config) onDrives(start *minio.Start) (*takeover.Job, error) {
	var settings takeover.Settings
	var commandLine config.CommandLine
	if err := cmp.Or(config.Parse(&settings, config.Select(start.Environ, settings)), config.Parse(&commandLine, config.Select(start.Environ, commandLine))); err != nil {
		return nil, err
	}

	c.dataLink = commandLine.DataLink
	if len(start.Drives) == 1 {
		if plain, err := takeover.IsPlainStore(start.Drives[0]); plain || err != nil {
			c.Dir, c.Notices = start.Drives[0], append(c.Notices, takeover.ForeignFiles(start.Drives))
			if err != nil {
				return nil, err
			}
			return nil, c.applyStoredSettings(start, &takeover.Volume{Settings: settings, Store: c.Dir}, nil)
		}
	}

	v := takeover.Volume{Drives: disks.Readable(start.Drives), Reserve: c.Blocks.ReserveMiB << 20,
		MasterKey: start.MasterKey, RootUser: c.AccessKey, RootPassword: c.SecretKey, Settings: settings}
	if !slices.ContainsFunc(takeover.Folders(v.Drives), disks.IsMember) {
		v.Drives = start.Drives // only a store with redundancy starts without a failed drive
	}

	usable, absent, err := settings.Mounted(v.Drives)
	if err != nil {
		return nil, err
	}

	v.Absent = absent
	place := minioserver.Placement{DiskCopies: c.DiskCopies, DataDirs: c.Blocks.DataDirs, Disks: c.Disks}
	create, err := place.Place(&v, start.Drives, usable)
	if err != nil {
		return nil, err
	}
	c.Dir, c.origin = place.Dir, place.Origin
	c.Disks, c.Blocks.DataDirs = place.Disks, place.DataDirs
	c.Notices = append(c.Notices, place.Notices...)

	job, notice, err := takeover.Prepare(v)
	c.Notices = append(c.Notices, notice)
	if err == nil && create != nil {
		err = create()
	}
	if err != nil {
		return nil, err
	}
	if err := c.applyStoredSettings(start, &v, job); err != nil {
		return nil, err
	}

	c.volume, c.takeoverDir = usable[0], v.Store
	c.Buckets, notice, err = c.minioVolume().Buckets()
	c.Notices = append(c.Notices, notice)
	return job, err
}

// linkDataDir points the symbolic link of HANGAR_DATA_LINK at the data directory.
func (c *Config) linkDataDir() {
	link := c.dataLink
	if link == "" || c.Dir == "" {
		return
	}

	dir, err := filepath.Abs(c.Dir)
	if _, notLink := os.Readlink(link); err == nil && notLink == nil {
		err = os.Remove(link)
	}
	if err == nil {
		err = os.Symlink(dir, link)
	}
	if err != nil {
		c.Notices = append(c.Notices, fmt.Sprintf("Commands need --data %s: HANGAR_DATA_LINK: %v", shell.Path(c.Dir), err))
	}
}

func (c *Config) minioVolume() minioserver.Volume {
	return minioserver.Volume{Dir: c.volume, TakeoverDir: c.takeoverDir}
}

// root returns the owner key. Its buckets get the same settings as those that S3 clients create.
func (c *Config) root() minioserver.Root {
	r := minioserver.Root{ID: c.AccessKey, Secret: c.SecretKey, Disabled: c.disabledRoot, Buckets: c.Buckets}
	if c.Gateway.IgnoreACLs && !c.Gateway.ACLs {
		r.Settings = setting.IgnoredLists()
	}
	return r
}

// literalBuckets implements admin.Deps.LiteralBuckets.
func (c *Config) literalBuckets(v *control.View) ([]object.BucketID, error) {
	if !c.Owned || !c.literalKeys {
		return nil, nil
	}
	return minioserver.LiteralBuckets(cmp.Or(c.takeoverDir, c.Dir), v)
}

// bootstrap creates the cluster, the first access key and the first bucket, unless they already
// exist. With Config.Owned, the key is an owner key.
func (s *server) bootstrap(ctx context.Context, adm *admin.Service, before datadir.Access, in admin.BootstrapInput) (admin.Bootstrapped, error) {
	if !s.c.Owned {
		made, err := adm.Bootstrap(ctx, in)
		if err != nil {
			return made, err
		}
		return made, s.checkStoredPassword(before)
	}
	s.t.Health.Warn("minio-settings", func() []string { return s.c.minioProblems })

	before.AdminToken = s.c.Admin.Token
	made, err := s.c.root().Bootstrap(ctx, adm, s.c.Dir, before, in)
	if err != nil {
		return made, err
	}
	warnings, err := takeover.Audit(cmp.Or(s.c.takeoverDir, s.c.Dir), s.mirror.View())
	s.c.Notices = append(s.c.Notices, warnings...)
	return made, err
}
