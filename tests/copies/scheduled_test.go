package copies

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// awaitScheduled waits until the given number of scheduled backups have been written, and the last
// run has ended with the given result.
func (s *server) awaitScheduled(written int, result string) {
	await("a scheduled backup", func() error {
		var status adminv2.BackupStatus
		var schedule adminv2.BackupSchedule
		must(harness.AdminCall(s.adminURL, http.MethodGet, "/v2/GetBackupStatus", nil, &status))
		must(harness.AdminCall(s.adminURL, http.MethodGet, "/v2/GetBackupSchedule", nil, &schedule))
		if status.Last == nil || status.Last.Result != result || schedule.NextShare != written || schedule.Holder != "" {
			return fmt.Errorf("%+v, %+v", status.Last, schedule)
		}
		return nil
	})
}

// TestScheduledBackups lets hangar autobackup write the first backup. The server takes over on the
// next day, finds the disk unmounted, and succeeds once it is back.
func TestScheduledBackups(t *testing.T) {
	t.Parallel()
	err := inLab(t, func(l *lab) {
		w := &world{lab: l}
		w.put(3)
		s := w.store(0)
		disk, key := s.path("usb"), s.path("backup.key")
		must(os.Mkdir(disk, 0o700))
		s.hangar("seal", "key", "new", key)
		settings := []string{"HANGAR_BACKUP_TO=" + disk, "HANGAR_BACKUP_KEY_FILE=" + key}
		cmd := exec.Command(s.bin, "autobackup", "--data", s.path("data"))
		cmd.Env = s.environ(settings...)
		separate := l.newServer("autobackup")
		separate.process = value(harness.Launch(s.t, cmd, (*exec.Cmd).Start))
		s.awaitScheduled(1, adminv2.BackupComplete)
		separate.signal(syscall.SIGTERM)

		w.put(4)
		must(os.Rename(disk, disk+".away"))
		must(os.Mkdir(disk, 0o700))
		settings = append(settings, "HANGAR_TEST_CLOCK_OFFSET=29h")
		s.restart(settings[2])
		await("an overdue backup", func() error {
			if out, _ := s.try("status"); !strings.Contains(out, "has not run on") {
				return errors.New(out)
			}
			return nil
		})
		s.restart(settings...)
		s.awaitScheduled(1, adminv2.BackupFailed)
		if out, _ := s.try("status"); !strings.Contains(out, "holds no backups") {
			failf("the status does not show the failure:\n%s", out)
		}
		must(os.Remove(disk)) // fails if a new backup was begun on the mount point
		must(os.Rename(disk+".away", disk))
		s.awaitScheduled(2, adminv2.BackupComplete)

		s.wipe()
		must(os.MkdirAll(s.disk(0), 0o700))
		s.start(settings[:2]...)
		s.awaitScheduled(0, adminv2.BackupFailed) // the empty store must not displace the backups
		s.restart()
		s.hangar("restore", disk, "--key-file", key)
		w.check()
	})
	if err != nil {
		t.Error(err)
	}
}
