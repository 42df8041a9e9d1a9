package upgrade

import (
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestReadOnlyKeysStopAbortingUploads follows the keys of the previous release through the preview, an
// upgrade, and the restore of a backup.
func TestReadOnlyKeysStopAbortingUploads(t *testing.T) {
	t.Parallel()
	current := harness.Bin(t, "hangar")
	s := startRelease(t, filepath.Join(released(t, previous), "hangar"), t.TempDir())
	s.Hangar("bucket", "create", "videos")
	s.Hangar("key", "create", "folder", "--bucket", "videos", "--prefix", "in/", "--read")
	s.Hangar("key", "create", "whole", "--bucket", "videos", "--read")
	s.Hangar("key", "create", "writer", "--bucket", "videos", "--read", "--write")
	backup := filepath.Join(t.TempDir(), "backup")
	s.Hangar("backup", backup, "--new")

	aborters := func(s *harness.Server) (names []string) {
		for _, key := range []string{"folder", "whole", "writer"} {
			if _, err := s.TryHangar("access", "check", key, "s3:AbortMultipartUpload", "videos/in/film"); err == nil {
				names = append(names, key)
			}
		}
		return names
	}
	expect := func(when, want string) {
		t.Helper()
		if got := strings.Join(aborters(s), " "); got != want {
			t.Errorf("%s: uploads can be aborted by %q, want %q", when, got, want)
		}
	}

	s.Binary = current // for commands; the old server still runs
	out, err := s.TryHangar("access", "preview-upgrade")
	if err == nil || !strings.Contains(out, "key folder") || !strings.Contains(out, "key whole") || strings.Contains(out, "key writer") {
		t.Errorf("the preview must fail, and list only the read-only keys: %v\n%s", err, out)
	}
	expect("after the preview", "folder whole writer")

	s.Stop()
	s.Restart()
	s.Process.AwaitReady()
	expect("after the upgrade", "writer")
	s.Hangar("access", "preview-upgrade")
	s.Hangar("access", "check", "folder", "read", "videos/in/film")
	s.Hangar("bucket", "deny", "videos", "writer", "--write")
	expect("after the revocation", "")

	restored := startRelease(t, current, t.TempDir())
	restored.Hangar("restore", backup)
	require.Until(t, "only the restored writer can abort uploads", func() bool { return strings.Join(aborters(restored), " ") == "writer" })
}
