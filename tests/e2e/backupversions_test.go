package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

const exitPartial = 6

// The method `on` returns the bucket of the same name on another server.
func (s *side) on(server *harness.Server) *side {
	return &side{s.t, s.ctx, harness.SDK(server.S3), s.bucket, server.Admin}
}

func (s *side) wantInventory(want, when string) {
	s.t.Helper()
	if got := s.inventory(true); got != want {
		s.t.Errorf("%s, bucket %s has\n%s\ninstead of\n%s", when, s.bucket, got, want)
	}
}

// TestBackupHoldsEveryVersion restores an encrypted backup into a new server, and then into a
// bucket that has newer versions.
func TestBackupHoldsEveryVersion(t *testing.T) {
	t.Parallel()
	old, dir := harness.Start(t), t.TempDir()
	place := filepath.Join(dir, "all")
	current := filepath.Join(dir, "current")
	key := filepath.Join(dir, "backup.key")
	addRootKey(t, key)
	locked := sideOn(t, old, "locked", withLocks)
	mixed := sideOn(t, old, "mixed", withoutVersions)
	first := locked.put("doc", string(content(1, 100_000)))
	locked.retain("doc", first, time.Hour)
	locked.putParts("doc", 1)
	locked.hold("doc", locked.put("doc", "a confidential draft"), types.ObjectLockLegalHoldStatusOn)
	locked.remove("doc", nil)
	final := locked.put("doc", "final")
	locked.put("gone", "deleted")
	locked.remove("gone", nil)
	mixed.put("k", "from before versioning")
	mixed.keepVersions()
	mixed.put("k", "second")
	hangarOn(t, old, 0, "backup", place, "--new", "--key-file", key)
	locked.tag("doc", first, "changed while noncurrent")
	if out := hangarOn(t, old, 0, "backup", place, "--key-file", key, "--verify"); !strings.Contains(out, "2 objects and 7 other versions") {
		t.Errorf("the backup says %s", out)
	}
	hangarOn(t, old, 0, "backup", current, "--new", "--current-only")
	continued := filepath.Join(dir, "continued")
	for format, args := range [][]string{{"--new", "--current-only"}, nil} { // earlier releases know only format 1
		hangarOn(t, old, 0, append([]string{"backup", continued}, args...)...)
		if about, err := os.ReadFile(filepath.Join(continued, "hangar-backup.json")); err != nil || string(about) != fmt.Sprintf("{\"format\":%d}\n", format+1) {
			t.Errorf("after backup %v the place says %s, %v", args, about, err)
		}
	}
	unfound(t, place, "a confidential draft", harness.SecretKey)
	want, wantMixed := locked.inventory(true), mixed.inventory(true)
	old.Stop()

	s := harness.Start(t, "HANGAR_DEFAULT_BUCKET=")
	locked, mixed = locked.on(s), mixed.on(s)
	hangarOn(t, s, 0, "restore", current)
	locked.wantInventory(strings.Split(want, "\n")[0], "with current versions only")
	hangarOn(t, s, 1, "restore", place)
	hangarOn(t, s, 0, "restore", place, "--key-file", key)
	locked.wantInventory(want, "after the restore")
	mixed.wantInventory(wantMixed, "after the restore")

	locked.remove("doc", nil)
	hangarOn(t, s, 0, "restore", place, "--key-file", key, "--bucket", "locked")
	locked.wantInventory(want, "after a deletion was undone")

	doc := new("doc")
	good, ransom := locked.describe(doc, final), locked.put("doc", "ransom note")
	hangarOn(t, s, 0, "restore", place, "--key-file", key, "--bucket", "locked", "--overwrite")
	restored := locked.put("doc", "newer")
	locked.remove("doc", final)
	locked.remove("doc", restored)
	if got := locked.describe(doc, nil); got != good || locked.describe(doc, ransom) == "NoSuchVersion" {
		t.Errorf("after --overwrite the object is %s, want %s:\n%s", got, good, locked.inventory(true))
	}
}

// TestRestoreIntoAnEncryptedStore restores a plaintext backup after the store was encrypted and has
// lost its blocks. The test also restores an encrypted backup into a store with another root key.
func TestRestoreIntoAnEncryptedStore(t *testing.T) {
	t.Parallel()
	disk := t.TempDir()
	spare := t.TempDir()
	plain := t.TempDir()
	sealed := t.TempDir()
	s := harness.Start(t, "HANGAR_BLOCKS_DATA_DIRS="+disk)
	env, rootKey := slices.Clone(s.Env), "HANGAR_SEAL_KEY="+newRootKey(t)
	flat := sideOn(t, s, "flat", withoutVersions)
	kept := sideOn(t, s, "kept", withVersions)
	for i, b := range []*side{flat, kept, kept} {
		b.tag("k", b.put("k", string(content(uint64(i), 100_000))), "private")
		b.put("small", fmt.Sprint("small ", i))
	}
	want, wantKept := flat.inventory(true), kept.inventory(true)
	hangarOn(t, s, 0, "backup", plain, "--new")
	restartWith(s, env, rootKey)
	awaitSealed(t, s.Admin)
	if out := hangarOn(t, s, 0, "restore", plain); !strings.Contains(out, " 0 rows written") || strings.Contains(out, "changed since") {
		t.Errorf("encryption counts as a change: %s", out)
	}

	s.Stop()
	require.NoError(t, os.RemoveAll(disk))
	s.Env = append(env, rootKey, "HANGAR_BLOCKS_DATA_DIRS="+disk+"=lost,"+spare)
	s.Restart()
	hangarOn(t, s, 0, "restore", plain, "--bucket", "kept", "--overwrite")
	kept.wantInventory(wantKept, "after the loss of the blocks")
	hangarOn(t, s, 0, "restore", plain)
	flat.wantInventory(want, "after the loss of the blocks")
	awaitSealed(t, s.Admin)
	hangarOn(t, s, 0, "backup", sealed, "--new")
	if blocks, err := glob.In(plain, "blocks", "*", "*"); err != nil || len(blocks) != 3 {
		t.Errorf("the plaintext backup has the blocks %q, %v", blocks, err)
	} else if i := slices.IndexFunc(blocks, func(name string) bool {
		_, err := os.Stat(strings.Replace(name, plain, sealed, 1))
		return err == nil
	}); i >= 0 {
		t.Errorf("a restored version still has the plaintext block %s", blocks[i])
	}
	s.Stop()

	other := harness.Start(t, "HANGAR_DEFAULT_BUCKET=", "HANGAR_SEAL_KEY="+newRootKey(t))
	for _, args := range [][]string{nil, {"--bucket", "flat"}} {
		if out := hangarOn(t, other, exitPartial, append([]string{"restore", sealed}, args...)...); !strings.Contains(out, "add the key to HANGAR_SEAL_KEY") {
			t.Errorf("with another root key: %s", out)
		}
	}
	last := len(other.Env) - 1
	restartWith(other, other.Env[:last], other.Env[last]+","+strings.TrimPrefix(rootKey, "HANGAR_SEAL_KEY="))
	hangarOn(t, other, 0, "restore", sealed)
	kept.on(other).wantInventory(wantKept, "once the key was added")
}
