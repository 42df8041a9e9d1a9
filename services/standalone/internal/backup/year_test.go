package backup_test

import (
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/services/standalone/internal/backup"
)

// TestYearOfBackups measures 365 daily backups with the default settings, beside restic on the same
// files. Each day replaces 1 % of the small objects, and each week adds a large one.
func TestYearOfBackups(t *testing.T) {
	if os.Getenv("HANGAR_BACKUP_YEAR") == "" {
		t.Skip("a measurement of several minutes: set HANGAR_BACKUP_YEAR=1, and install restic")
	}

	const smallBytes, largeBytes = 4 << 10, 512 << 10
	s := start(t)
	s.s3(t, "PUT", "cache", "")
	small, big, all := model{}, model{}, model{}
	s.addRandom(t, small, 1000, smallBytes)
	s.addRandom(t, big, 32, largeBytes)
	written := int64(len(small)*smallBytes + len(big)*largeBytes)

	p := &billed{Repository: directory(t)}
	peer := newRestic(t)
	for day := range 365 {
		for _, name := range small.anyNames(10) {
			delete(small, name)
			s.s3(t, "DELETE", name, "")
		}
		s.addRandom(t, small, 10, smallBytes)
		written += 10 * smallBytes
		if day%7 == 0 {
			s.addRandom(t, big, 1, largeBytes)
			written += largeBytes
		}

		o := onDay(day, backup.Budget{Percent: 2})
		taken := make(chan error, 1)
		go func() { taken <- take(t.Context(), s.Store, p, o) }()

		before := all
		all = maps.Clone(small)
		maps.Copy(all, big)
		peer.mirror(before, all)
		peer.run("backup", "--no-scan", "--time", o.Now().Format(time.DateTime), ".")
		if day%7 == 0 {
			peer.run("forget", "--keep-within-daily", "31d", "--keep-within-weekly", "1y", "--prune")
			peer.run("check", "--no-lock", "--with-cache", "--read-data-subset", fmt.Sprint(day/7%7+1, "/7"))
		}
		require.NoError(t, <-taken)

		if days := day + 1; days%30 == 0 || days == 365 {
			t.Logf("day %d: clients wrote %d bytes; %d backups are kept", days, written, len(files(t, p, "backups")))
			t.Logf("Hangar: %d bytes stored, %d uploaded, %d downloaded", directoryBytes(t, p.String()), p.uploaded.Load(), p.downloaded.Load())
			t.Logf("restic: %s", peer)
		}
	}

	stored := directoryBytes(t, p.String())
	if p.uploaded.Load() > 3*written || p.downloaded.Load() > 12*stored {
		t.Error("want uploads within three times the written bytes, and downloads below one full read a month")
	}
	require.NoError(t, verify(t.Context(), p))
	expectExactly(t, p, 0, all)
}

func directoryBytes(t *testing.T, dir string) (sum int64) {
	require.NoError(t, filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
		if err == nil && !info.IsDir() {
			sum += info.Size()
		}
		return err
	}))
	return sum
}
