package disks

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// writeBlocks stores objects of one block each.
func (m *machine) writeBlocks(n int) {
	m.t.Helper()
	for i := range n {
		require.NoError(m.t, m.facts.Put(m.t.Context(), m.client(), fmt.Sprintf("photo-%03d", i), random(40_000)))
	}
}

// forgetUnreadable removes the objects that cannot be read from the facts, and returns their sorted keys.
func (m *machine) forgetUnreadable() (keys []string) {
	m.t.Helper()
	for _, key := range slices.Sorted(maps.Keys(m.facts.Objects())) {
		if _, err := drills.Get(m.t.Context(), m.client(), key); err != nil {
			keys = append(keys, key)
			m.facts.Forget(key)
		}
	}
	if len(keys) == 0 || len(m.facts.Objects()) == 0 {
		m.t.Fatalf("%d objects are unreadable and %d readable, want some of each", len(keys), len(m.facts.Objects()))
	}
	return keys
}

// wantLost compares the keys of the lost versions and uploads with a sorted list.
func (m *machine) wantLost(want []string) {
	m.t.Helper()
	out, failed := m.try("object", "lost", "--json")
	var list struct{ Objects []struct{ Key string } }
	require.NoError(m.t, json.NewDecoder(strings.NewReader(out)).Decode(&list))

	var got []string
	for _, o := range list.Objects {
		got = append(got, o.Key)
	}
	if !slices.Equal(got, want) {
		m.t.Fatalf("lost objects: got %q, want %q (%v)", got, want, failed)
	}
}

func (m *machine) awaitLossInHealth(want bool) {
	m.t.Helper()
	require.Eventually(m.t, "health reflects the loss", func() error {
		out, err := m.try("health", "--strict")
		if strings.Contains(out, "data is lost") != want || strings.Contains(out, "may have been lost") || want && err == nil {
			return errors.Join(fmt.Errorf("want loss reported: %t, got:\n%s", want, out), err)
		}
		return nil
	}, require.Within(2*time.Minute))
}

// restartWithout stops the server, and starts it with empty directories in place of some disks.
func (m *machine) restartWithout(paths ...string) {
	m.t.Helper()
	m.Stop()
	for _, path := range paths {
		unplug(m.t, path)
	}
	m.RestartFailing()
	m.awaitStatus(paths[len(paths)-1] + ": the disk is not mounted")
}

// holders returns the disks that store a block.
func holders(t *testing.T, paths []string, block string) (found []string) {
	for _, path := range paths {
		segments := require.Value(glob.In(path, "blocks/*/*.seg"))(t) // a disk may have none
		if slices.ContainsFunc(segments, func(segment string) bool {
			data, err := os.ReadFile(segment)
			require.NoError(t, err)
			return bytes.Contains(data, []byte(block[:64]))
		}) {
			found = append(found, path)
		}
	}
	return found
}

// share references one block from old versions and from multipart uploads. It returns a key for each.
func (m *machine) share(block string) (keys []string) {
	ctx, c, bucket := m.t.Context(), m.client(), new("zoo")
	_, err := c.CreateBucket(ctx, &s3.CreateBucketInput{Bucket: bucket, ObjectLockEnabledForBucket: new(true)})
	require.NoError(m.t, err)
	for _, key := range []string{"completed", "unfinished"} {
		upload, err := c.CreateMultipartUpload(ctx, &s3.CreateMultipartUploadInput{Bucket: bucket, Key: &key})
		require.NoError(m.t, err)
		part, err := c.UploadPart(ctx, &s3.UploadPartInput{Bucket: bucket, Key: &key, UploadId: upload.UploadId, PartNumber: new(int32(1)), Body: strings.NewReader(block)})
		require.NoError(m.t, err)
		if key == "completed" {
			parts := &types.CompletedMultipartUpload{Parts: []types.CompletedPart{{ETag: part.ETag, PartNumber: new(int32(1))}}}
			_, err = c.CompleteMultipartUpload(ctx, &s3.CompleteMultipartUploadInput{Bucket: bucket, Key: &key, UploadId: upload.UploadId, MultipartUpload: parts})
			require.NoError(m.t, err)
		}
	}

	// The history is longer than a batch of the scan, and its oldest version has a legal hold.
	hold := types.ObjectLockLegalHoldStatusOn
	for _, body := range slices.Concat([]string{block}, slices.Repeat([]string{"inline"}, 130), []string{block, "inline"}) {
		_, err := c.PutObject(ctx, &s3.PutObjectInput{Bucket: bucket, Key: new("versioned"), Body: strings.NewReader(body), ObjectLockLegalHoldStatus: hold})
		require.NoError(m.t, err)
		hold = ""
	}
	return []string{"completed", "unfinished", "versioned", "versioned"}
}

func TestOnlyCopyIsGivenUp(t *testing.T) {
	t.Parallel()
	m, paths := startArray(t, 3, "HANGAR_DISK_COPIES=1")
	m.writeBlocks(48)
	block := m.facts.Objects()["photo-000"]
	sharers := m.share(block)
	dead := holders(t, paths, block)[0]
	unplug(t, dead)
	m.refuses("no online disk has", "disk", "replace", dead)
	m.followAdvice("cannot be read from any attached disk")
	m.wantProblem("data is lost")

	m.Kill()
	m.Restart()
	m.awaitLossInHealth(true)
	m.wantLost(append(m.forgetUnreadable(), sharers...))

	var intact struct {
		ID      string
		Deleted bool
	}
	m.AdminCall("GET", "/v2/GetBucketInfo?globalAlias="+harness.Bucket, nil, &intact)
	key := slices.Collect(maps.Keys(m.facts.Objects()))[0]
	m.AdminCall("POST", "/v2/DeleteLostObject", map[string]string{"bucketId": intact.ID, "key": key, "versionId": "null"}, &intact)
	m.refuses("legal hold", "object", "lost", "--delete", "--yes")
	m.wantLost([]string{"versioned"})
	m.write()
	require.NoError(t, m.facts.Check(t.Context(), m.client()))

	m.hangar("worker", "set", "accept-loss", "current")
	m.awaitLossInHealth(false)
	m.hangar("worker", "set", "accept-loss", "none")
	m.awaitLossInHealth(true)
	require.NoError(t, m.facts.Put(t.Context(), m.client(), "again", block))
	m.wantLost(nil)
	m.awaitLossInHealth(false)

	var again struct {
		Versions []struct{ Blocks []struct{ Hash string } }
	}
	m.AdminCall("GET", "/v2/InspectObject?key=again&bucketId="+intact.ID, nil, &again)
	var info json.RawMessage
	m.AdminCall("POST", "/v2/GetBlockInfo?node=*", map[string]string{"blockHash": again.Versions[0].Blocks[0].Hash}, &info)
	if !bytes.Contains(info, []byte(`"versioned"`)) {
		t.Errorf("the repaired version must reference its block, or it is lost with the other upload: %s", info)
	}
}

func TestTwoOfFourDisksAreRescuedAndRecovered(t *testing.T) {
	t.Parallel()
	m, paths := startArray(t, 4)
	m.writeBlocks(32)
	m.awaitRedundant()
	complete, rescued := filepath.Join(t.TempDir(), "complete"), filepath.Join(t.TempDir(), "rescued")
	m.hangar("backup", complete, "--new")
	all := m.facts.Objects()
	var dead []string
	for _, block := range all {
		if dead = holders(t, paths, block); len(dead) == 2 { // a witness may have a third copy
			break
		}
	}
	m.restartWithout(dead...)

	m.hangar("layout", "rescue", "--yes")
	lost := m.forgetUnreadable()
	m.wantLost(lost)
	m.refuses("exit status 6", "backup", rescued, "--new")
	elsewhere := start(t, "HANGAR_DEFAULT_BUCKET=")
	elsewhere.refuses("exit status 6", "restore", rescued)
	require.NoError(t, m.facts.Check(t.Context(), elsewhere.client()))

	m.refuses("pass --yes", "recover")
	m.refuses("--plan does not name it", "recover", "--yes", "--plan", "0123456789abcdef")
	var plan struct{ ID string }
	out := m.hangar("recover", "--dry-run", "--json")
	require.NoError(t, json.NewDecoder(strings.NewReader(out)).Decode(&plan))
	m.refuses("the recovery is not complete", "recover", "--plan", plan.ID)
	m.wantLost(lost)
	m.awaitLossInHealth(true)
	m.hangar("restore", complete)
	for key, body := range all {
		m.facts.Restored(key, body)
	}
	m.write()
	m.check()
	m.awaitLossInHealth(false)
}

// giveUpDisk replaces a lost disk through the Admin API, although it may have the only copy of some data.
func (m *machine) giveUpDisk(path string) {
	m.t.Helper()
	m.AdminCall("POST", "/v2/UpdateDisks", map[string]any{"remove": path, "add": path, "giveUp": true}, new(any))
}

func TestThreeCopiesSurviveTwoDisks(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	m, paths := startArray(t, 4, "HANGAR_DISK_COPIES=3")
	m.write()
	m.awaitRedundant()
	m.restartWithout(paths[:2]...)
	m.giveUpDisk(paths[0])
	m.Kill()
	m.RestartFailing()
	m.awaitStatus("is down too")
	m.giveUpDisk(paths[1])
	m.awaitStatus("writes may be missing")
	m.wantProblem("writes may be missing")
	m.hangar("recover", "--yes", "--accept-loss")
	m.write()
	m.wantLost(nil)
	m.checkWithoutEach(paths[2:])
}

func TestObjectsWithoutMetadataAreNamed(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	m, paths := startArray(t, 5)
	m.writeBlocks(100)
	m.awaitRedundant()
	all := m.facts.Objects()
	m.restartWithout(paths[:3]...)
	out, err := m.try("recover", "--yes")
	report := fmt.Sprint(out, err)
	if !strings.Contains(report, "have no metadata left") || !strings.Contains(report, "exit status 6") {
		t.Fatalf("want a recovery with lost metadata, got: %s", report)
	}

	for _, key := range m.forgetUnreadable() {
		if len(holders(t, paths[3:], all[key])) > 0 && !strings.Contains(report, key) {
			t.Errorf("%s is lost and has a surviving block, but is not named:\n%s", key, report)
		}
	}
	m.write()
	m.check()
}

func TestSecondDiskDiesDuringARebuild(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	m, paths := startArray(t, 3, "HANGAR_DISK_COPIES=3")
	m.write()
	m.awaitRedundant()
	m.restartWithout(paths[0])
	m.AdminCall("POST", "/v2/UpdateDisks", map[string]string{"remove": paths[0], "add": paths[0]}, new(any))
	m.awaitLayoutChange()

	m.restartWithout(paths[1])
	m.hangar("recover", "--yes", "--accept-loss")
	m.write()
	m.checkWithoutEach(paths[2:])
}

func TestCorruptInlineObjectIsLost(t *testing.T) {
	t.Parallel()
	m := start(t)
	body := random(20_000)
	require.NoError(t, m.facts.Put(t.Context(), m.client(), "inline", body))
	m.writeBlocks(2)
	m.Stop()
	for _, segment := range drills.Glob(t, m.Dir, "meta/*/*.seg") {
		drills.Rewrite(t, segment, func(b []byte) []byte { return bytes.ReplaceAll(b, []byte(body[:64]), make([]byte, 64)) })
	}

	m.Restart()
	m.hangar("repair", "tables", "--wait")
	m.wantProblem("corrupt rows")
	m.wantLost(m.forgetUnreadable())
	m.wantProblem("data is lost")
	require.NoError(t, m.facts.Delete(t.Context(), m.client(), "inline"))
	m.awaitLossInHealth(false)

	m.hangar("repair", "tables", "--wait")
	if out := m.hangar("health"); strings.Contains(out, "corrupt rows") {
		t.Errorf("health still reports the deleted row:\n%s", out)
	}
}

func TestAdminAPIRecordsTheLossOfDisksThatHaveJustFailed(t *testing.T) {
	t.Parallel()
	paths := directories(t, 3)
	m := start(t, setting(paths))
	m.writeBlocks(8)
	for _, path := range paths[:2] {
		unplug(t, path)
	}

	var r struct {
		Needed bool
		Down   []struct{ ID, Service, Disk string }
	}
	require.Until(t, "a recovery is needed", func() bool {
		m.AdminCall("POST", "/v2/RecoverClusterLayout", struct{}{}, &r)
		return r.Needed
	})
	if len(r.Down) != 4 {
		t.Errorf("nodes that are down: got %v, want both nodes of both disks", r.Down)
	}

	var down []string
	for _, node := range r.Down {
		down = append(down, node.ID)
	}
	m.AdminCall("POST", "/v2/RecoverClusterLayout", map[string]any{"giveUp": down}, &r)
	m.wantProblem("writes may be missing")

	m.refuses("exit status 6", "recover", "--yes")
	out, err := m.try("backup", filepath.Join(t.TempDir(), "backup"), "--new", "--keep", "1d")
	if report := fmt.Sprint(out, err); !strings.Contains(report, "pruning skipped") {
		t.Errorf("a backup must not prune while writes may be missing:\n%s", report)
	}
}

func TestRecoveryCannotBeAborted(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	paths := directories(t, 3)
	m := start(t, setting(paths))
	m.restartWithout(paths[:2]...)
	m.refuses("a metadata node is down", "json-api", "DeleteLostObject", `{"bucketId":"`+strings.Repeat("1", 32)+`","key":"k","versionId":"null"}`)

	var r struct{ Down []struct{ ID string } }
	m.AdminCall("POST", "/v2/RecoverClusterLayout", struct{}{}, &r)
	var down []string
	for _, node := range r.Down {
		down = append(down, node.ID)
	}
	m.AdminCall("POST", "/v2/RecoverClusterLayout", map[string]any{"giveUp": down}, &r)
	m.refuses("cannot be aborted", "layout", "abort") // a change takes at least three seconds
	m.hangar("layout", "watch")
	m.write()
	m.check()
}
