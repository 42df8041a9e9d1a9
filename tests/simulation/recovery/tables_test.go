package recovery

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/require"
)

// corruptIndexes stops a metadata node, and makes each of its tables unreadable as a whole.
func (s *story) corruptIndexes(m *machine) {
	const inIndex = 100 // bytes before the end of a table
	m.meta.Stop()
	m.lostUntil = s.batches
	for _, table := range require.Value(glob.In(filepath.Join(m.meta.Dir, "rows"), "*.sst"))(s.t) {
		data := require.Value(os.ReadFile(table))(s.t)
		data[len(data)-inIndex] ^= 0xff
		require.NoError(s.t, os.WriteFile(table, data, 0o600))
	}
}

// The nodes also lose their low marks, and recreate them above every row that they have to restore.
func TestMajorityLosesAllTables(t *testing.T) {
	play(t, 3, func(s *story) {
		time.Sleep(replicationTime)
		s.corruptIndexes(s.machines[0])
		s.corruptIndexes(s.machines[1])
		bringBack(s.machines[0].meta, s.machines[1].meta)
		s.expectExit(exitPartial)
		s.checkSurvivors()
	})
}
