package drills

import (
	"bytes"
	"crypto/rand"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// mountFUSE runs a script that mounts a file system at ./disk, and returns that directory.
func mountFUSE(t *testing.T, program, script string) string {
	t.Helper()
	if _, err := os.Stat("/dev/fuse"); err != nil || os.Getuid() != 0 {
		t.Skip("needs root and FUSE")
	}
	harness.Program(t, program)
	cmd := exec.Command("sh", "-ec", "mkdir disk; "+script)
	cmd.Dir = t.TempDir()
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	dir := filepath.Join(cmd.Dir, "disk")
	t.Cleanup(func() { harness.Command(t, nil, "umount", dir) })
	return dir
}

func mountMergerfs(t *testing.T, cache string) string {
	t.Helper()
	// mergerfs treats the paths of its branches as patterns, so they are relative.
	return mountFUSE(t, "mergerfs", "mkdir a b; mergerfs -o category.create=mfs,minfreespace=1M,cache.files="+cache+" a:b disk")
}

func checkObjectSurvivesKill(t *testing.T, s *harness.Server) {
	t.Helper()
	want, bucket, key := make([]byte, 2<<20), new(harness.Bucket), new("photo")
	rand.Read(want)
	if _, err := harness.SDK(s.S3).PutObject(t.Context(), &s3.PutObjectInput{Bucket: bucket, Key: key, Body: bytes.NewReader(want)}); err != nil {
		t.Fatal(err)
	}

	s.Kill()
	s.Restart()
	out, err := harness.SDK(s.S3).GetObject(t.Context(), &s3.GetObjectInput{Bucket: bucket, Key: key})
	if err != nil {
		t.Fatal(err)
	}
	defer out.Body.Close()

	if got, err := io.ReadAll(out.Body); err != nil || !bytes.Equal(got, want) {
		t.Errorf("read %d bytes that differ from the upload: %v", len(got), err)
	}
}

func mountExFAT(t *testing.T, options string) string {
	t.Helper()
	return mountFUSE(t, "mount.exfat-fuse", `truncate -s 4G image; mkfs.exfat image; loop=$(losetup -f --show image)
		trap 'losetup -d $loop' EXIT; mount.exfat-fuse -o `+options+` $loop disk`)
}

// awaitRefusal starts a server that must exit with a message. The last argument may be a setting.
func awaitRefusal(t *testing.T, message string, args ...string) {
	t.Helper()
	env := []string{"HANGAR_S3_ADDR=127.0.0.1:0", "HANGAR_ADMIN_ADDR=127.0.0.1:0", "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR="}
	if last := args[len(args)-1]; strings.HasPrefix(last, "HANGAR_") {
		env, args = append(env, last), args[:len(args)-1]
	}
	p := harness.Run(t, env, harness.Bin(t, "hangar"), args...)
	if status, err := p.Wait(time.Minute); err != nil || status == 0 || !strings.Contains(p.Output(), message) {
		t.Fatalf("%s: exit status %d, %v:\n%s", args, status, err, p.Output())
	}
}

// TestFileSystemWithoutPermissions checks the refusal, and follows its advice. exFAT also lacks hard links.
func TestFileSystemWithoutPermissions(t *testing.T) {
	t.Parallel()
	const advice = "umask=077,uid=0"
	open, private := mountExFAT(t, "umask=022"), mountExFAT(t, advice)
	s := harness.StartOn(t, filepath.Join(private, "data"))
	checkObjectSurvivesKill(t, s)

	for dir := filepath.Dir(open); dir != filepath.Clean(os.TempDir()); dir = filepath.Dir(dir) {
		require.NoError(t, os.Chmod(dir, 0o755)) //nolint:gosec // other users are to reach the mount
	}
	require.NoError(t, os.Mkdir(filepath.Join(open, "empty"), 0o700))
	awaitRefusal(t, advice, "server", "--data", filepath.Join(open, "data"))
	awaitRefusal(t, advice, "server", "--data", t.TempDir(), "--disks", filepath.Join(open, "empty")+","+filepath.Join(private, "disk"))
	awaitRefusal(t, advice, "server", "--data", t.TempDir(), "HANGAR_BLOCKS_DATA_DIRS="+filepath.Join(open, "empty"))
	awaitRefusal(t, advice, "init", "secrets", "--data", filepath.Join(open, "secrets"))
	for _, dir := range require.Value(os.ReadDir(open))(t) {
		if left := require.Value(os.ReadDir(filepath.Join(open, dir.Name())))(t); len(left) > 0 {
			t.Errorf("a refused command has left %v in %s", left, dir.Name())
		}
	}

	if out, err := s.TryHangar("backup", filepath.Join(open, "plain"), "--new"); err == nil || !strings.Contains(out, advice) {
		t.Errorf("an unencrypted backup: got %v, want a refusal:\n%s", err, out)
	}
	key := filepath.Join(t.TempDir(), "backup.key")
	s.Hangar("seal", "key", "new", key)
	s.Hangar("backup", filepath.Join(open, "encrypted"), "--new", "--key-file", key)
}

// TestFileSystemWithoutMmap checks the refusal, and follows both pieces of its advice.
func TestFileSystemWithoutMmap(t *testing.T) {
	t.Parallel()
	awaitRefusal(t, "cannot map files into memory", "server", "--data", filepath.Join(mountMergerfs(t, "off"), "data"))
	checkObjectSurvivesKill(t, harness.Start(t, "HANGAR_BLOCKS_DATA_DIRS="+mountMergerfs(t, "off")))
	checkObjectSurvivesKill(t, harness.StartOn(t, filepath.Join(mountMergerfs(t, "auto-full"), "data")))
}
