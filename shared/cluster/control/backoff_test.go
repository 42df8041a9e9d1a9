package control

import (
	"errors"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/logtest"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/catalog"
)

func TestMirrorReadsARestoredStreamWithoutTheOutagesBackoff(t *testing.T) {
	b, log, older := startBroker(t), new(logtest.Log), t.TempDir()
	s := b.store()
	b.swap(func(dir string) { copyTree(t, dir, older) })
	m := require.Value(NewMirror(b.connect(), MirrorOptions{Log: log.Logger()}))(t)
	b.run(m)
	_, _, err := s.CreateKey(ctx(t), catalog.Key{Name: "lost"})
	require.NoError(t, err)
	b.sync(s, m)

	awaitPause := func(cause string, accept func(time.Duration) bool) (pause time.Duration) {
		require.Eventually(t, "the mirror logs a pause", func() error {
			for _, record := range log.Containing(cause) {
				if _, text, ok := strings.Cut(strings.TrimSpace(record), " pause="); ok {
					if pause = require.Value(time.ParseDuration(text))(t); accept(pause) {
						return nil
					}
				}
			}
			return errors.New("not yet")
		})
		return pause
	}
	b.swap(func(dir string) {
		awaitPause("cannot watch", func(d time.Duration) bool { return d > 4*resyncPause })
		copyTree(t, older, dir)
	})
	if pause := awaitPause(errRestored.Error(), func(time.Duration) bool { return true }); pause > 2*resyncPause {
		t.Errorf("the mirror pauses for %v, want about %v", pause, resyncPause)
	}
}
