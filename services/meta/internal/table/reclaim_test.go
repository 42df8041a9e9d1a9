package table_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/register"
)

// TestOverwrittenBodiesAreReclaimed checks that few journal records do not pin many dead bodies, that
// compaction then rests, and that the remaining journal still makes up for lost memtable logs.
func TestOverwrittenBodiesAreReclaimed(t *testing.T) {
	dir := t.TempDir()
	n := start(t, openStore(t, dir))
	body := strings.Repeat("x", 32000)
	n.apply(t, objectKey("cold"), tag(1), value("head", body))
	for i := range int64(100) {
		n.apply(t, objectKey("hot"), tag(i+1), value(fmt.Sprint(i), body))
	}

	require.NoError(t, n.bodies.Compact(t.Context()))
	require.NoError(t, n.bodies.Compact(t.Context())) // the moved body may have begun a segment
	if got, limit := n.bodies.DiskBytes(), 2*n.journal.Log().SegmentBytes(); got > limit {
		t.Errorf("two live bodies take %d bytes, want at most %d", got, limit)
	}

	before := n.journal.Counters().Checkpoints.Load()
	require.NoError(t, n.bodies.Compact(t.Context()))
	if got := n.journal.Counters().Checkpoints.Load() - before; got != 0 {
		t.Errorf("an idle compaction made %d checkpoints, want none", got)
	}

	require.Until(t, "Badger removes the flushed logs", func() bool { return len(require.Value(glob.In(dir, "rows", "*.mem"))(t)) == 1 })
	crashed := t.TempDir()
	require.NoError(t, os.CopyFS(crashed, os.DirFS(dir)))
	require.NoError(t, os.Remove(require.Value(glob.In(crashed, "rows", "*.mem"))(t)[0]))

	n = start(t, openStore(t, crashed))
	for key, want := range map[string]register.Tag{"cold": tag(1), "hot": tag(100)} {
		row := n.handle(t, objectKey(key), register.Request{Kind: register.Read}).Row
		if row.Tag != want || string(row.Value.Body) != body {
			t.Errorf("%s after the crash: got tag %v, want %v with its body", key, row.Tag, want)
		}
	}
}
