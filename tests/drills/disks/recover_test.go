package disks

import (
	"crypto/sha256"
	"fmt"
	"io"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

const recoverAdvice = "run: hangar recover"

// followAdvice waits until the status advises a recovery, and runs it. It must succeed if want is empty,
// and otherwise exit with 6 and print that text.
func (m *machine) followAdvice(want string) {
	m.t.Helper()
	m.awaitStatus(recoverAdvice)
	out, err := m.try("recover", "--yes")
	report := fmt.Sprint(out, err)
	m.t.Log(report)
	if want == "" {
		require.NoError(m.t, err)
	} else if !strings.Contains(report, want) || !strings.Contains(report, "exit status 6") {
		m.t.Fatalf("hangar recover: want exit status 6 and %q", want)
	}
}

// revive restores the versions that a first run lists, if there are any.
func (m *machine) revive() {
	m.t.Helper()
	_, err := m.try("recover", "--yes", "--revive")
	if digest := regexp.MustCompile(`add --plan (\w+)`).FindStringSubmatch(fmt.Sprint(err)); digest != nil {
		_, err = m.try("recover", "--yes", "--revive", "--plan", digest[1])
	}
	require.NoError(m.t, err)
}

// reboot restarts the server after some changes to its disks.
func (m *machine) reboot(changes ...func()) {
	m.t.Helper()
	m.Stop()
	for _, change := range changes {
		change()
	}
	m.RestartFailing()
}

func (m *machine) put(size int, names ...string) {
	m.t.Helper()
	for _, key := range names {
		require.NoError(m.t, m.facts.Put(m.t.Context(), m.client(), key, random(size)))
	}
}

func (m *machine) delete(key string) {
	m.t.Helper()
	require.NoError(m.t, m.facts.Delete(m.t.Context(), m.client(), key))
}

func startOnDisks(t *testing.T, n int, env ...string) (*machine, []*drills.Disk) {
	disks, paths := drills.NewDisks(t, n)
	m := start(t, append(env, setting(paths), "HANGAR_META_TOMBSTONE_GRACE=1s")...)
	m.writeBlocks(24)
	m.awaitRedundant()
	return m, disks
}

// zooHistory describes all versions in the bucket of share, with their content.
func (m *machine) zooHistory() (all []string) {
	ctx, c, bucket := m.t.Context(), m.client(), new("zoo")
	list := require.Value(c.ListObjectVersions(ctx, &s3.ListObjectVersionsInput{Bucket: bucket}))(m.t)
	for _, v := range list.Versions {
		got := require.Value(c.GetObject(ctx, &s3.GetObjectInput{Bucket: bucket, Key: v.Key, VersionId: v.VersionId}))(m.t)
		body := require.Value(io.ReadAll(got.Body))(m.t)
		all = append(all, fmt.Sprintf("%s %s %t %t %.4x", *v.Key, *v.VersionId, *v.IsLatest, got.ObjectLockLegalHoldStatus == types.ObjectLockLegalHoldStatusOn, sha256.Sum256(body)))
	}
	return all
}

func TestStaleSurvivorGetsItsMissedWritesBack(t *testing.T) {
	t.Parallel()
	m, disks := startOnDisks(t, 3)
	m.reboot(disks[0].Unmount)
	m.put(50_000, "missed", "photo-000", "deleted later", "overwritten later")
	m.put(2000, "inline")
	m.hangar("k2v", "insert", harness.Bucket, "mail", "inbox", "missed item")
	m.delete("photo-001")
	m.share(random(50_000))
	require.Value(m.client().DeleteObject(t.Context(), &s3.DeleteObjectInput{Bucket: new("zoo"), Key: new("versioned")}))(t)
	history := m.zooHistory()
	m.awaitStatus("disk-offline")

	m.reboot(disks[0].Mount, disks[1].Unmount, disks[2].Unmount)
	m.refuses("has been behind since", "recover")
	m.followAdvice("writes may be missing")
	m.delete("deleted later")
	m.put(100, "overwritten later")

	disks[1].Mount()
	disks[2].Mount()
	m.followAdvice("2 conflicts (both-written)")
	m.dropConflicts()
	require.NoError(t, m.facts.Check(t.Context(), m.client()))
	if got := m.hangar("k2v", "get", harness.Bucket, "mail", "inbox"); !strings.Contains(got, "missed item") {
		t.Errorf("K2V item: got %q, want the missed one", got)
	}
	if got := m.zooHistory(); !slices.Equal(got, history) {
		t.Errorf("versions: got %q, want %q", got, history)
	}
}

func TestDiskThatReturnsAfterAnAcceptedLossIsReported(t *testing.T) {
	t.Parallel()
	m, disks := startOnDisks(t, 3)
	m.reboot(disks[1].Unmount, disks[2].Unmount)
	m.followAdvice("writes may be missing")
	m.hangar("recover", "--yes", "--accept-loss")

	disks[1].Mount()
	m.awaitStatus(disks[1].Path + " has returned")
	m.refuses("", "health", "--strict")
	require.Eventually(t, "the hold of destructive jobs", func() error {
		_, err := m.try("repair", "lifecycle")
		return require.That(strings.Contains(fmt.Sprint(err), "a recovery is not complete"), "got %v", err)
	})
}

// Three of five disks hold all metadata replicas of some objects. They return one after the other.
func TestEnclosureReturnsInParts(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	m, disks := startOnDisks(t, 5)
	m.delete("photo-000")
	m.reboot(disks[0].Unmount, disks[1].Unmount, disks[2].Unmount)
	m.followAdvice("have no metadata left")
	m.delete("photo-001")

	disks[0].Mount()
	m.followAdvice("writes may be missing")
	m.reboot(disks[1].Mount, disks[2].Mount)
	m.followAdvice("")
	require.NoError(t, m.facts.Check(t.Context(), m.client()))

	m.delete("photo-002")
	m.revive()
	m.check()
	m.awaitLossInHealth(false)
}

func TestSecondFaultDuringAReplacement(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	for name, second := range map[string]func(*testing.T, *drills.Disk){
		"wiped":   func(_ *testing.T, d *drills.Disk) { d.Wipe() },
		"corrupt": func(t *testing.T, d *drills.Disk) { drills.CorruptTable(t, filepath.Join(d.Path, "meta", "rows")) },
	} {
		t.Run(name, func(t *testing.T) {
			m, disks := startOnDisks(t, 3, "HANGAR_DISK_COPIES=3")
			m.delete("photo-000")
			m.reboot(disks[0].Unmount, disks[0].MountNew)
			m.AdminCall("POST", "/v2/UpdateDisks", map[string]string{"remove": disks[0].Path, "add": disks[0].Path}, new(any))
			m.reboot(func() { second(t, disks[1]) })

			// Whether writes may be missing depends on how far the replacement has come.
			out, err := m.try("recover", "--yes")
			t.Log(out, err)
			if err != nil && strings.Contains(fmt.Sprint(out, err), "add --accept-loss") {
				_, err = m.try("recover", "--yes", "--accept-loss")
			}
			require.NoError(t, err)
			require.NoError(t, m.facts.Check(t.Context(), m.client()))
			m.awaitRedundant()
		})
	}
}

func TestRefusedRemovalChangesNothing(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	m, disks := startOnDisks(t, 3)
	m.put(30<<20, "large")
	disks[0].LeaveFree(120)
	m.reboot(disks[2].Unmount)
	m.refuses("Nothing was changed", "disk", "remove", "--yes", disks[2].Path)

	m.reboot(disks[2].Mount, disks[1].Unmount)
	m.check()
}
