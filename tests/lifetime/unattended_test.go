package lifetime

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// inbox is a webhook that collects alerts, as "NAME began" and "NAME ended".
type inbox struct {
	mu     sync.Mutex
	events []string // guarded by mu
}

func (in *inbox) ServeHTTP(response http.ResponseWriter, request *http.Request) {
	var alert struct{ Began, Ended []adminv2.Problem }
	if err := json.NewDecoder(request.Body).Decode(&alert); err != nil {
		http.Error(response, err.Error(), http.StatusBadRequest)
		return
	}

	in.mu.Lock()
	defer in.mu.Unlock()
	for _, p := range alert.Began {
		in.events = append(in.events, p.Name+" began")
	}
	for _, p := range alert.Ended {
		in.events = append(in.events, p.Name+" ended")
	}
}

func (w *world) awaitAlert(in *inbox, event string) {
	w.t.Helper()
	w.await("the alert arrives: "+event, func() error {
		in.mu.Lock()
		defer in.mu.Unlock()
		return require.That(slices.Contains(in.events, event), "the alerts are %q", in.events)
	})
}

// backUpUnattended schedules daily backups and alerts. The backup disk is unmounted for a night, which
// only an alert tells the operator. The last backup is then restored on a spare server.
func (w *world) backUpUnattended() {
	in := new(inbox)
	webhook := httptest.NewServer(in)
	defer webhook.Close()

	dir := filepath.Join(w.t.TempDir(), "usb")
	require.NoError(w.t, os.Mkdir(dir, 0o700))
	w.restartWith("HANGAR_BACKUP_TO="+dir, "HANGAR_ALERT_URL="+webhook.URL, "HANGAR_ALERT_DELAY=1s") // alerts use real time
	for range 2 {
		w.editProject(plainBucket)
		w.expectBackup(dir, func() { w.passDays(2) })
	}

	w.record("umount %s", dir)
	require.NoError(w.t, os.Rename(dir, dir+".unmounted"))
	require.NoError(w.t, os.Mkdir(dir, 0o700))
	w.editProject(plainBucket)
	w.passDays(1)
	w.awaitAlert(in, "backup-failed began")

	w.backUp()
	if r := require.Value(w.report())(w.t); !r.has("backup-failed") {
		w.t.Errorf("expected a backup to another destination to resolve nothing, got: %v", r)
	}

	w.expectBackup(dir, func() {
		w.record("mount %s", dir)
		require.NoError(w.t, os.Remove(dir)) // fails if the backup has written to the mount point
		require.NoError(w.t, os.Rename(dir+".unmounted", dir))
		w.pass(time.Hour)
	})
	w.awaitAlert(in, "backup-failed ended")
	w.restoreOnSpare(dir, w.snapshot(plainBucket, projectPrefix))

	w.restartWith("HANGAR_BACKUP_TO=", "HANGAR_ALERT_URL=")
	w.hangar("backup", dir, "--retire")
}

// expectBackup expects a scheduled backup to complete while time passes.
func (w *world) expectBackup(dir string, passTime func()) {
	w.t.Helper()
	began := w.now()
	passTime()

	complete := func(d adminv2.BackupDestination) bool {
		return d.Location == dir && d.Running == nil && d.LastComplete != nil && d.LastComplete.Ended.After(began)
	}
	w.await("the scheduled backup completes", func() error {
		var status adminv2.BackupStatus
		if err := w.query("GetBackupStatus", &status); err != nil {
			return err
		}
		return require.That(slices.ContainsFunc(status.Destinations, complete), "the last run is %+v", status.Last)
	})
}

// restartWith changes the settings of all servers, one at a time.
func (w *world) restartWith(env ...string) {
	w.record("export %s", strings.Join(env, " "))
	for _, s := range w.servers {
		w.duringOutage(func() {
			w.stop(s)
			s.Env = append(s.Env, env...)
			w.start(s)
		})
	}
}
