package standalone

import (
	"context"
	"errors"
	"sync/atomic"

	"hangar.example/hangar.git/internal/sdnotify"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/importer/migrate"
	"hangar.example/hangar.git/services/standalone/internal/startapply"
	"hangar.example/hangar.git/services/standalone/internal/takeover"
)

// runSetup runs Config.setup in the background as the last step of startup, and then runs the
// callback.
func (s *server) runSetup(adm *admin.Service, before datadir.Access, made admin.Bootstrapped, ready func(admin.Bootstrapped) error) error {
	if s.hold == nil {
		return errors.New("hangar minio server needs a machine that runs the gateway")
	}
	if _, err := s.remember(before, made); err != nil { // so that hangar status works meanwhile
		return err
	}

	var progress atomic.Pointer[[]string]
	progress.Store(new([]string))
	s.t.Health.Warn("takeover", func() []string { return *progress.Load() })
	s.t.Health.Register("ready", func(context.Context) error { return nil })
	target := takeover.Target{
		S3:          migrate.Store{Endpoint: s.privateS3, Region: made.Cluster.Region, KeyID: s.c.AccessKey, Secret: s.c.SecretKey},
		ImportUsers: adm.ImportUsers, Management: adm.Management(), Log: s.c.Out, SetCopies: s.c.disks.SetCopies,
		Status: func(line string) {
			sdnotify.Starting("taking over MinIO's volume: " + line)
			progress.Store(&[]string{"S3 clients wait while MinIO's volume is taken over: " + line})
		},
	}

	s.g.Go("start", func(ctx context.Context) error {
		notices, err := s.c.setup(ctx, target, adm)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			return err
		}

		progress.Store(new([]string))
		s.c.Notices = append(notices, s.c.Notices...)
		if err := s.applyAtStart(ctx, adm); err != nil {
			return err
		}
		return ready(made)
	})
	return nil
}

// holdsClients reports whether S3 requests wait until startup has finished. A server that is
// partitioned from the other machines cannot apply HANGAR_APPLY_FILE, and serves stale reads
// meanwhile.
func (s *server) holdsClients() bool {
	return s.c.setup != nil || s.c.Apply.File != "" && !s.startup.Partitioned && s.mirror.Doubt() == nil
}

func (s *server) releaseClients() {
	if s.hold != nil {
		close(s.hold)
	}
}

// applyAtStart applies HANGAR_APPLY_FILE, if it is set, and releases the S3 clients that wait.
func (s *server) applyAtStart(ctx context.Context, adm *admin.Service) error {
	if s.c.Apply.File == "" {
		s.releaseClients()
		return nil
	}

	applier := startapply.Applier{Config: &s.c.Apply, API: s.ownAPI(adm), Out: s.c.Out, Telemetry: s.t, Group: s.g}
	notices, err := applier.Run(ctx, s.releaseClients)
	s.c.Notices = append(s.c.Notices, notices...)
	return err
}
