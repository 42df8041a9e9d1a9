package simtime

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/internal/test/require"
)

func TestSkipEndsOnlyThePausesThatItReaches(t *testing.T) {
	path := filepath.Join(t.TempDir(), "skip")
	synctest.Test(t, func(t *testing.T) {
		c := newClock()
		pause, cancel := c.interrupt(t.Context(), time.Now().Add(2*time.Hour))
		defer cancel()

		for _, step := range []struct {
			file    string
			skipped time.Duration
			ended   bool
		}{{"1h\n", time.Hour, false}, {"soon", time.Hour, false}, {"1m", time.Hour, false}, {"2h", 2 * time.Hour, true}} {
			require.NoError(t, os.WriteFile(path, []byte(step.file), 0o600))
			c.load(path)
			synctest.Wait()

			if skipped := c.state.Load().skipped; skipped != step.skipped || (pause.Err() != nil) != step.ended {
				t.Errorf("got %v skipped and the pause's error %v, want %+v", skipped, pause.Err(), step)
			}
		}
	})
}

func TestVariableWithoutAFileHasNoEffect(t *testing.T) {
	t.Setenv(Variable, filepath.Join(t.TempDir(), "missing"))
	if Enabled() || Shorten(time.Second) != time.Second {
		t.Error("got a clock that can skip, want the real one")
	}
}
