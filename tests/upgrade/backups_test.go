package upgrade

import (
	"crypto/rand"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/bucketmodel"
)

// backedUpStore is a server with a model of its objects and one backup location.
type backedUpStore struct {
	*joinedMachine
	objects  *bucketmodel.Bucket
	location string
}

// newBackedUpStore starts a server and makes backup 1, whose row files are too large to be merged.
func newBackedUpStore(t *testing.T, binary string) *backedUpStore {
	s := &backedUpStore{newJoinedMachine(t), &bucketmodel.Bucket{Name: harness.Bucket}, t.TempDir()}
	s.restart(binary, harness.DefaultKeyEnv()...)
	for _, key := range strings.Split("abcdefghijkl", "") {
		s.put(key, 8000)
	}
	s.Hangar("backup", s.location, "--new")
	return s
}

func (s *backedUpStore) put(key string, size int) {
	content := bucketmodel.Text(rand.Text() + strings.Repeat(".", size))
	require.Value(s.objects.Write(s.t.Context(), harness.SDK(s.S3), key, content))(s.t)
}

// pruneFirstBackup makes backups with the shortest retention until backup 1 has expired.
func (s *backedUpStore) pruneFirstBackup() {
	require.Until(s.t, "backup 1 is pruned", func() bool {
		s.Hangar("backup", s.location, "--keep", "1s", "--verify")
		_, err := os.Stat(filepath.Join(s.location, "backups", "00000001.zst"))
		return os.IsNotExist(err)
	})
}

// expectRestore restores the location into a new server of a release.
func (s *backedUpStore) expectRestore(binary string, want *bucketmodel.Bucket, flags ...string) {
	s.t.Helper()
	spare := newJoinedMachine(s.t)
	spare.restart(binary)
	defer spare.Stop()

	spare.Hangar(append([]string{"restore", s.location}, flags...)...)
	require.NoError(s.t, want.CheckObjects(s.t.Context(), harness.SDK(spare.S3)))
}

func TestBackupsAtAHeldLevelSuitThePreviousRelease(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	old := hangarOf(t, previous)
	s := newBackedUpStore(t, old)
	s.restart(harness.Bin(t, "hangar"), holdLevel)
	require.NoError(t, keepVersions(t.Context(), s.S3))
	s.put("f", 100_000)
	s.Hangar("backup", s.location)
	s.expectRestore(old, s.objects)

	s.restart(old)
	s.pruneFirstBackup()
}

func TestPreviousReleaseDoesNotPruneNewBackups(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	old, current := hangarOf(t, previous), harness.Bin(t, "hangar")
	s := newBackedUpStore(t, old)
	first := s.objects.Clone()

	s.restart(current)
	for range 6 {
		s.put("f", 100_000)
		s.Hangar("backup", s.location)
	}
	s.expectRestore(current, first, "--backup", "1")

	s.put("f", 100_000)
	s.Binary = old
	s.pruneFirstBackup()

	s.Binary = current
	s.Hangar("backup", s.location, "--verify-only")
	s.expectRestore(current, s.objects)
}

func TestPreviousReleaseRestoresABackupMadeForIt(t *testing.T) {
	t.Parallel()
	old := hangarOf(t, previous)
	ctx := harness.Context(t)
	server := startRelease(t, harness.Bin(t, "hangar"), t.TempDir())
	s := storeOf(t, server)
	s.awaitLevel(ctx, newest)
	s.fill(ctx)
	s.fillVersions(ctx)
	want := s.look(ctx)
	location := t.TempDir()
	server.Hangar("backup", location, "--new", "--for-release", "1.3")

	_, got := restore(t, old, location, want)
	for _, wrong := range got.backedUpBy(t, previous).differences(want.backedUpBy(t, previous)) {
		t.Error(wrong)
	}
}

func (s *backedUpStore) backupStatus() (status adminv2.BackupStatus) {
	s.AdminCall(http.MethodGet, "/v2/GetBackupStatus", nil, &status)
	return status
}

// TestRollBackLater follows the section of that name in docs/guide/upgrade.md.
func TestRollBackLater(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	old := hangarOf(t, previous)
	s := newBackedUpStore(t, old)
	settings := append(harness.DefaultKeyEnv(), "HANGAR_BACKUP_TO="+s.location)
	s.Hangar("k2v", "insert", harness.Bucket, "p", "s", "before")

	s.restart(harness.Bin(t, "hangar"), settings...)
	awaitUpgrade(t, s.Admin, feature.Newest, 0)
	s.put("f", 100_000)
	require.Value(s.objects.Write(t.Context(), harness.SDK(s.S3), "a", bucketmodel.Deletion))(t)
	s.Hangar("k2v", "insert", harness.Bucket, "p", "s", "after", "--replace")
	s.Hangar("backup", s.location)

	carried := t.TempDir()
	s.Hangar("backup", carried, "--new", "--for-release", "1.3")
	s.Stop()
	for _, dir := range []string{s.Dir, s.location} {
		require.NoError(t, os.Rename(dir, dir+".new"))
	}
	s.restart(old, settings...)
	s.Hangar("restore", carried)
	require.NoError(t, os.Mkdir(s.location, 0o700))

	require.NoError(t, s.objects.CheckObjects(t.Context(), harness.SDK(s.S3)))
	if item := s.Hangar("k2v", "get", harness.Bucket, "p", "s", "--raw"); item != "after" {
		t.Errorf("got the item %q, want its new value", item)
	}

	s.restart(old, settings...)
	require.Until(t, "the daily backup is complete", func() bool { return s.backupStatus().LastComplete != nil })
	s.Hangar("backup", s.location, "--prune-only")
	s.Hangar("health", "--strict")
	s.expectRestore(old, s.objects)
}

// TestAutobackupBesideThePreviousRelease runs this release's process against an old server, which also
// has a destination of its own.
func TestAutobackupBesideThePreviousRelease(t *testing.T) {
	t.Parallel()
	own := t.TempDir()
	s := &backedUpStore{joinedMachine: newJoinedMachine(t)}
	s.restart(hangarOf(t, previous), "HANGAR_BACKUP_TO="+own)
	scheduled := func() []string {
		var schedule adminv2.BackupSchedule
		s.AdminCall(http.MethodGet, "/v2/GetBackupSchedule", nil, &schedule)
		return schedule.Destinations
	}
	require.Until(t, "the old server has backed up", func() bool { return len(scheduled()) > 0 })

	other := t.TempDir()
	cmd := exec.CommandContext(t.Context(), harness.Bin(t, "hangar"), "autobackup", "--data", s.Dir)
	cmd.Env = append(os.Environ(), "HANGAR_BACKUP_TO="+other, "HANGAR_ADMIN_TOKEN="+harness.AdminToken)
	cmd.Stderr = t.Output()
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test has killed it
	require.Until(t, "the new process has backed up", func() bool { return s.backupStatus().LastComplete.Location == other })

	s.Hangar("health", "--strict")
	if got := scheduled(); got[0] != own {
		t.Errorf("the old server's schedule serves %q, want %s", got, own)
	}
}
