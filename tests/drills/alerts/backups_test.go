//go:build unix

package alerts

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// backupAlerts is a webhook that collects the alerts about backups. Other problems, such as disk space,
// depend on the machine that runs the test.
type backupAlerts struct {
	mu     sync.Mutex
	events []string // guarded by mu
}

func (a *backupAlerts) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var alert struct{ Began, Ended []adminv2.Problem }
	if err := json.NewDecoder(r.Body).Decode(&alert); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	for verb, problems := range map[string][]adminv2.Problem{"began": alert.Began, "ended": alert.Ended} {
		for _, p := range problems {
			if strings.HasPrefix(p.Name, "backup-") {
				a.events = append(a.events, p.Name+" "+verb)
			}
		}
	}
}

func (a *backupAlerts) await(t *testing.T, want ...string) {
	t.Helper()
	require.Eventually(t, "exactly the true alerts arrive", func() error {
		a.mu.Lock()
		defer a.mu.Unlock()
		return require.That(slices.Equal(a.events, want), "got %q, want %q", a.events, want)
	})
}

// awaitBackup waits until a destination is idle after a run with the given result.
func awaitBackup(t *testing.T, s *harness.Server, name, result string, since time.Time) (d adminv2.BackupDestination) {
	t.Helper()
	require.Eventually(t, "the backup to "+name+" is "+result, func() error {
		var status adminv2.BackupStatus
		s.AdminCall(http.MethodGet, "/v2/GetBackupStatus", nil, &status)
		for _, d = range status.Destinations {
			if d.Runners()[0].Name == name && d.Last != nil && d.Plan.Holder == "" {
				return require.That(d.Last.Result == result && d.Last.Ended.After(since), "the last run is %+v, want one after %v", d.Last, since)
			}
		}
		return fmt.Errorf("no run has ended: %+v", status.Destinations)
	})
	return d
}

// TestYearWithTwoDestinations backs up daily to a disk and weekly to an S3 server. The disk is absent
// for two weeks. The short form ends after three weeks.
func TestYearWithTwoDestinations(t *testing.T) {
	t.Parallel()
	const day, unplugged, plugged = 24 * time.Hour, 3, 17
	days := harness.Size(21, 371)

	alerts := new(backupAlerts)
	webhook := httptest.NewServer(alerts)
	t.Cleanup(webhook.Close)
	provider := harness.Start(t)
	dir := t.TempDir()
	usb, key, skipFile := filepath.Join(dir, "usb"), filepath.Join(dir, "key"), filepath.Join(dir, "skip")
	offsite := "s3://" + harness.Bucket + "/hangar"
	require.NoError(t, os.Mkdir(usb, 0o700))
	require.NoError(t, atomicfile.Write(skipFile, []byte("0s")))
	provider.Hangar("seal", "key", "new", key)

	// Each simulated day begins shortly after the scheduled time.
	start := time.Now().UTC()
	settings := []string{"TZ=UTC", fmt.Sprintf(`HANGAR_BACKUP_DESTINATIONS=
usb: {to: %q, at: %[2]q, keep: 30d}
offsite: {to: %q, at: %[2]q, every: 7d, keyFile: %[4]q, endpoint: %q, accessKey: %q, secretKey: %q}`,
		usb, start.Add(-time.Minute).Format("15:04"), offsite, key, provider.S3, harness.AccessKey, harness.SecretKey)}
	s := harness.Start(t, append(settings, simtime.Variable+"="+skipFile, "HANGAR_ALERT_URL="+webhook.URL, "HANGAR_ALERT_DELAY=2s")...)

	objects := &bucketmodel.Bucket{Name: harness.Bucket}
	for today := range days + 1 {
		elapsed := time.Duration(today) * day
		content := bucketmodel.Text(fmt.Sprint("day ", today, strings.Repeat(".", today%2*40_000)))
		require.Value(objects.Write(t.Context(), harness.SDK(s.S3), fmt.Sprint("file", today%10), content))(t)

		switch today {
		case unplugged:
			require.NoError(t, os.Rename(usb, usb+".unplugged"))
			require.NoError(t, os.Mkdir(usb, 0o700))
		case plugged:
			alerts.await(t, "backup-failed began")
			if out := s.Hangar("status"); !regexp.MustCompile(`(?m)^usb .* failed .*\noffsite .* ok `).MatchString(out) {
				t.Errorf("want a line for each destination, got:\n%s", out)
			}
			require.NoError(t, os.Remove(usb)) // fails if a backup was begun on the mount point
			require.NoError(t, os.Rename(usb+".unplugged", usb))
		}
		require.NoError(t, atomicfile.Write(skipFile, []byte(elapsed.String())))

		result := adminv2.BackupComplete
		if today >= unplugged && today < plugged {
			result = adminv2.BackupFailed
		}
		awaitBackup(t, s, "usb", result, start.Add(elapsed))
		weekly := awaitBackup(t, s, "offsite", adminv2.BackupComplete, start.Add(elapsed.Truncate(7*day)))
		if want := int64(today/7 + 1); weekly.Runs != want {
			t.Fatalf("day %d: got %d weekly backups, want %d", today, weekly.Runs, want)
		}
	}
	alerts.await(t, "backup-failed began", "backup-failed ended")
	s.Stop()
	if kept := len(require.Value(os.ReadDir(filepath.Join(usb, "backups")))(t)); kept > 33 {
		t.Errorf("the disk has %d backups, want those of 30 days", kept)
	}

	credentials := []string{"AWS_ENDPOINT_URL=" + provider.S3, "AWS_ACCESS_KEY_ID=" + harness.AccessKey, "AWS_SECRET_ACCESS_KEY=" + harness.SecretKey}
	for name, source := range map[string][]string{"usb": {usb}, "offsite": {offsite, "--key-file", key}} {
		spare := harness.Start(t, settings...)
		awaitBackup(t, spare, name, adminv2.BackupFailed, start) // the backups belong to the old store
		out := harness.Command(t, credentials, harness.Bin(t, "hangar"), append([]string{"--data", spare.Dir, "restore"}, source...)...)
		require.NoError(t, objects.CheckObjects(t.Context(), harness.SDK(spare.S3)))

		if !strings.Contains(out, "  hangar promote --data ") {
			t.Errorf("want the restore to say how backups resume, got:\n%s", out)
		}
		spare.Hangar("promote")
		if out := spare.Hangar("backup", name, "--verify"); !strings.Contains(out, "files verified") {
			t.Errorf("want a verified backup, got:\n%s", out)
		}
		awaitBackup(t, spare, name, adminv2.BackupComplete, start)
		spare.Stop()
	}
}
