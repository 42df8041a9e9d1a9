package standalone

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/minio"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/patience"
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
			return err
		}
		if job != nil || start.KeyName != "" || len(start.DefaultBuckets) > 0 {
			cfg.setup = minioSetup(start, job)
		}

		if err := Run(ctx, cfg); !errors.Is(err, takeover.ErrAgain) {
			return start.Explain(err)
		}
	}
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
	case isTerminal(os.Stderr):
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
	create, err := c.placeStore(&v, start.Drives, usable)
	if err != nil {
		return nil, err
	}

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
	c.Buckets, notice, err = c.bucketFolders()
	c.Notices = append(c.Notices, notice)
	return job, err
}

// bucketFolders lists the folders of the volume that become empty buckets. The folders of MinIO's
// buckets are excluded, because the takeover imports them.
func (c *Config) bucketFolders() (buckets []string, notice string, err error) {
	taken, err := takeover.Buckets(c.takeoverDir)
	if err != nil {
		return nil, "", err
	}
	buckets, notice, err = minio.Buckets(c.volume)
	return slices.DeleteFunc(buckets, func(name string) bool { return slices.Contains(taken, name) }), notice, err
}

// watchFolders creates a bucket for each folder that appears while the server runs, as init
// containers expect of MinIO. Reading a cached folder does not wake its disk.
func (s *server) watchFolders(ctx context.Context, adm *admin.Service) error {
	var seen []string // the volume's folders at the last successful check
	return s.t.Jobs.Repeat(ctx, "bucket-folders", work.Schedule{Period: time.Second, Retry: time.Minute}, func(ctx context.Context) error {
		folders, _, err := minio.Buckets(s.c.volume)
		if err == nil && slices.Equal(folders, seen) {
			return nil
		}

		buckets, _, err := s.c.bucketFolders()
		if err == nil && slices.ContainsFunc(buckets, func(name string) bool { return !slices.Contains(s.c.Buckets, name) }) {
			_, err = adm.Own(ctx, admin.Owner{ID: s.c.AccessKey, Secret: s.c.SecretKey, Buckets: buckets, Settings: s.c.bucketSettings()})
		}
		if err == nil {
			seen = folders
		} else if ctx.Err() == nil {
			s.t.Logger.WarnContext(ctx, "cannot create buckets for new directories", "error", err)
		}
		return err
	})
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

// minioSetup creates the named encryption key that MinIO's clients request, imports MinIO's data,
// and creates the default buckets.
func minioSetup(start *minio.Start, job *takeover.Job) setup {
	return func(ctx context.Context, t takeover.Target, adm *admin.Service) (notices []string, err error) {
		if err := ensureNamedKey(ctx, adm, start.KeyName); err != nil {
			notices = append(notices, fmt.Sprintf("Clients cannot name the key %s for SSE-KMS: %s", start.KeyName, control.Reason(err)))
		}

		if job != nil {
			more, err := job.Run(ctx, t)
			notices = append(notices, more...)
			if err != nil {
				return nil, err
			}
		}

		for _, b := range start.DefaultBuckets {
			if err := createDefaultBucket(ctx, t, b); err != nil {
				notices = append(notices, fmt.Sprintf("MINIO_DEFAULT_BUCKETS: %s: %v", b.Name, err))
			}
		}
		return notices, nil
	}
}

// ensureNamedKey creates the named encryption key if it is missing. ensureNamedKey waits for the
// keyring, which the admin service creates soon after its first start.
func ensureNamedKey(ctx context.Context, adm *admin.Service, name string) error {
	const poll = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for name != "" {
		if done, err := adm.EnsureNamedKey(ctx, name); done || err != nil {
			return err
		}
		if patience.Sleep(ctx, poll) != nil {
			return errors.New("there is no keyring yet: see hangar seal status")
		}
	}
	return nil
}

// createDefaultBucket creates a bucket from MINIO_DEFAULT_BUCKETS. An existing bucket is left
// unchanged, because its owner may have made it private.
func createDefaultBucket(ctx context.Context, t takeover.Target, b minio.DefaultBucket) error {
	bucket, err := t.S3.Open(b.Name)
	if err != nil {
		return err
	}
	defer bucket.Close()

	resp, err := bucket.Raw(ctx, http.MethodHead, "", nil, nil)
	if err != nil {
		return err
	}
	if err := resp.Body.Close(); err != nil || resp.StatusCode != http.StatusNotFound {
		return err
	}
	if err := takeover.Put(ctx, t.S3, b.Name, nil, nil); err != nil || b.Policy == "" {
		return err
	}
	return takeover.Put(ctx, t.S3, b.Name, url.Values{"policy": {""}}, []byte(b.Policy))
}
