package standalone

import (
	"context"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/backup/autobackup"
)

// ownAPI returns a client of this process's Admin API.
func (s *server) ownAPI(adm *admin.Service) *adminclient.Client {
	return &adminclient.Client{Access: adminclient.Access{Endpoint: "http://localhost", Token: s.c.Admin.Token}, HTTP: adm.Client()}
}

// thenBackUp extends the last step of the start by the scheduled backups, so that no
// backup holds half of a takeover.
func (s *server) thenBackUp(ready func(admin.Bootstrapped) error, adm *admin.Service, self string) func(admin.Bootstrapped) error {
	return func(made admin.Bootstrapped) error {
		r := autobackup.Runner{
			Config: s.c.Backup, Self: self, API: s.ownAPI(adm), Window: s.c.Gateway.Window, Log: s.t.Logger, Wake: adm.BackupRequests(), Jobs: s.t.Jobs,
		}
		if err := r.Register(context.Background()); err != nil {
			s.t.Logger.Info("the backup destinations will be registered later", "error", err)
		}

		if err := ready(made); err != nil {
			return err
		}
		s.g.Go("scheduled backups", r.Run)
		return nil
	}
}
