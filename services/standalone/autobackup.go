package standalone

import (
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/internal/adminclient"
	"hangar.example/hangar.git/services/internal/backup/autobackup"
)

// ownAPI returns a client of this process's Admin API.
func (s *server) ownAPI(adm *admin.Service) *adminclient.Client {
	return &adminclient.Client{Access: adminclient.Access{Endpoint: "http://localhost", Token: s.c.Admin.Token}, HTTP: adm.Client()}
}

// thenBackUp extends the last step of the start by the daily backups of HANGAR_BACKUP_TO, so that no
// backup holds half of a takeover.
func (s *server) thenBackUp(ready func(admin.Bootstrapped) error, adm *admin.Service, self string) func(admin.Bootstrapped) error {
	return func(made admin.Bootstrapped) error {
		if err := ready(made); err != nil || s.c.Backup.To == "" {
			return err
		}
		r := autobackup.Runner{
			Config: s.c.Backup, Self: self, API: s.ownAPI(adm), Window: s.c.Gateway.Window, Log: s.t.Logger, Now: s.now, Jobs: s.t.Jobs,
		}
		s.g.Go("scheduled backups", r.Run)
		return nil
	}
}
