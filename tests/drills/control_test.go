package drills

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

// TestServerWithoutItsControlState deletes, rolls back and corrupts the NATS directory. The server
// must recover the newest control state by itself. If no copy of the control state is left, the
// server must refuse to start empty, and the recovery command that it prints must work.
func TestServerWithoutItsControlState(t *testing.T) {
	t.Parallel()
	s := harness.Start(t)
	f := &facts{t: t, s3: func() string { return s.S3 }, admin: func() string { return s.Admin }}
	f.put("kept", strings.Repeat("small", 100))
	f.put("large", strings.Repeat("large", 300_000))
	f.put("gone", "x")
	f.makeBucket("before")
	id, secret := f.makeKey()
	s.Stop()
	nats := filepath.Join(s.Dir, "nats")
	yesterday := filepath.Join(t.TempDir(), "nats")
	copied := filepath.Join(s.Dir, "control.export")
	CopyFolder(t, nats, yesterday)
	rows := filepath.Join(t.TempDir(), "meta")
	CopyFolder(t, filepath.Join(s.Dir, "meta"), rows)
	s.Restart()
	f.revoke(id, secret)
	f.remove("gone")
	f.makeBucket("since")
	f.put("since", "y")
	s.Stop()

	for _, d := range []struct {
		what string
		do   func()
	}{
		{"NATS' folder is gone", func() { require.NoError(t, os.RemoveAll(nats)) }},
		{"NATS' folder is of yesterday", func() { CopyFolder(t, yesterday, nats) }},
		{"the stream is damaged", func() {
			files, err := glob.In(nats, "jetstream", "*", "streams", "*", "msgs", "*.blk")
			if err != nil || len(files) == 0 {
				t.Fatalf("no stream: %v", err)
			}
			for _, file := range files {
				b, err := os.ReadFile(file)
				require.NoError(t, err)
				for i := len(b) / 3; i < len(b)/3+64; i++ {
					b[i] ^= 0xff
				}
				require.NoError(t, os.WriteFile(file, b, 0o600))
			}
		}},
	} {
		d.do()
		s.Restart()
		f.hold(d.what)
		s.Stop()
	}

	// A single server has no other replica of its metadata, so the server must refuse to serve an old
	// copy of the metadata.
	today := filepath.Join(s.Dir, "today")
	require.NoError(t, errors.Join(os.Rename(filepath.Join(s.Dir, "meta"), today), os.Rename(rows, filepath.Join(s.Dir, "meta"))))
	refusesToStart(t, s, "is an old copy")
	require.NoError(t, errors.Join(os.RemoveAll(filepath.Join(s.Dir, "meta")), os.Rename(today, filepath.Join(s.Dir, "meta"))))

	// Without its export of the control state, the server cannot recover by itself.
	away := filepath.Join(t.TempDir(), "copy")
	require.NoError(t, os.Rename(copied, away))
	for _, older := range olderCopies(t, copied) {
		require.NoError(t, os.Remove(older))
	}
	require.NoError(t, os.RemoveAll(nats))
	refusesToStart(t, s, "control restore")
	require.NoError(t, os.RemoveAll(nats))
	p := harness.Run(t, nil, harness.Bin(t, "hangar"), "--data", s.Dir, "control", "restore", away)
	if exit, err := p.Wait(time.Minute); err != nil || exit != 0 {
		t.Fatalf("restore: exit %d, %v\n%s", exit, err, p.Output())
	}
	s.Restart()
	f.hold("the copy was restored by hand")
}

func refusesToStart(t *testing.T, s *harness.Server, why string) {
	t.Helper()
	p := harness.Run(t, s.Env, harness.Bin(t, "hangar"), "server", "--data", s.Dir)
	if exit, err := p.Wait(time.Minute); err != nil || exit != 1 || !strings.Contains(p.Output(), why) {
		t.Fatalf("it starts, or does not say %q: exit %d, %v\n%s", why, exit, err, p.Output())
	}
}

func olderCopies(t *testing.T, file string) []string {
	t.Helper()
	older, err := glob.In(filepath.Dir(file), filepath.Base(file)+".*")
	require.NoError(t, err)
	for _, name := range older {
		info, err := os.Stat(name)
		require.NoError(t, err)
		if strings.HasSuffix(name, ".tmp") || info.Mode().Perm() != 0o600 {
			t.Errorf("%s is left, mode %v", name, info.Mode())
		}
	}
	return older
}
