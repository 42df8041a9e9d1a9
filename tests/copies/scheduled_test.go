package copies

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// awaitScheduled waits until the last scheduled backup has ended with the given result, and checks the
// number of backups on the disk.
func (s *server) awaitScheduled(result, disk string, backups int) {
	await("a scheduled backup", func() error {
		var status adminv2.BackupStatus
		must(harness.AdminCall(s.adminURL, http.MethodGet, "/v2/GetBackupStatus", nil, &status))
		if status.Last == nil || status.Last.Result != result {
			return fmt.Errorf("the last run is %+v, want the result %s", status.Last, result)
		}
		return nil
	})
	if indexes := value(os.ReadDir(filepath.Join(disk, "backups"))); len(indexes) != backups {
		failf("%s has %d backups, want %d", disk, len(indexes), backups)
	}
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
		s.awaitScheduled(adminv2.BackupComplete, disk, 1)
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
		s.awaitScheduled(adminv2.BackupFailed, disk+".away", 1)
		if out, _ := s.try("status"); !strings.Contains(out, "holds no backups") {
			failf("the status does not show the failure:\n%s", out)
		}
		must(os.Remove(disk)) // fails if a new backup was begun on the mount point
		must(os.Rename(disk+".away", disk))
		s.awaitScheduled(adminv2.BackupComplete, disk, 2)

		s.wipe()
		must(os.MkdirAll(s.disk(0), 0o700))
		s.start(settings[:2]...)
		s.awaitScheduled(adminv2.BackupFailed, disk, 2) // the empty store must not displace the backups
		s.restart()
		s.hangar("restore", disk, "--key-file", key)
		w.check()
	})
	if err != nil {
		t.Error(err)
	}
}
