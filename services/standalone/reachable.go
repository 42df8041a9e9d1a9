package standalone

import (
	"context"
	"strings"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
)

// Scripts wait for the S3 port and then run commands. The functions in this file make the server
// reachable for commands before that port opens.

// rememberBeforeS3 writes the credentials file, unless the system has yet to choose a port.
func (s *server) rememberBeforeS3(before datadir.Access, made admin.Bootstrapped) error {
	for _, addr := range []string{s.c.Admin.Addr, s.c.Gateway.S3Addr, s.c.Gateway.K2VAddr} {
		if strings.HasSuffix(addr, ":0") {
			return nil
		}
	}
	_, err := s.remember(before, made)
	return err
}

// listenBeforeS3 opens the port of the Admin API, unless listenEarly has opened it.
func (s *server) listenBeforeS3(ctx context.Context, adm *admin.Service) error {
	if s.adminPort != nil {
		return nil
	}
	l, err := adm.Listen(ctx)
	if err != nil {
		return err
	}
	s.g.Defer("port of the Admin API", func(context.Context) error {
		_ = l.Close() // the admin service has already closed the port, if the service ran
		return nil
	})
	return nil
}
