package takeover

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestLostDriveIsNotARunOfMinIO(t *testing.T) {
	v := Volume{Store: t.TempDir(), Drives: []string{t.TempDir(), t.TempDir()}}
	run := func(drive string, second int64) {
		tmp := filepath.Join(drive, system, "tmp")
		require.NoError(t, os.MkdirAll(tmp, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(drive, system, "format.json"), nil, 0o600))
		require.NoError(t, os.Chtimes(tmp, time.Time{}, time.Unix(second, 0)))
	}
	expect := func(event string, recheck bool) {
		if job, _, err := Prepare(v); err != nil || (job != nil) != recheck {
			t.Errorf("%s: got recheck=%t and %v, want recheck=%t", event, job != nil, err, recheck)
		}
	}

	run(v.Drives[0], 100)
	run(v.Drives[1], 200)
	s := state{Format: stateFormat, Phase: phaseServing, Drives: v.Drives, LastRun: lastRun(v.Drives)}
	require.NoError(t, s.write(v.Store))

	run(v.Drives[1], 150)
	expect("MinIO ran with an earlier clock", true)

	require.NoError(t, os.RemoveAll(v.Drives[1]))
	expect("a drive is lost", false)

	run(v.Drives[0], 300)
	expect("MinIO ran without that drive", true)
}
