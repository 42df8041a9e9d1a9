package recovery

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/internal/simcli"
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

// withoutLossCheck fails the last step of hangar recover, as an interrupt would.
type withoutLossCheck struct{ http.RoundTripper }

func (w withoutLossCheck) RoundTrip(r *http.Request) (*http.Response, error) {
	if strings.HasSuffix(r.URL.Path, "/ListLostObjects") && r.URL.Query().Get("only") == "" {
		return nil, context.Canceled
	}
	return w.RoundTripper.RoundTrip(r)
}

// Writes trust content rows once the loss is closed, so the repair must come first.
func TestAnInterruptedRecoveryFromCorruptTablesRepairsAMissedContentRow(t *testing.T) {
	play(t, 3, func(s *story) {
		survivor := s.machines[2].meta
		time.Sleep(replicationTime)
		s.c.Crash(survivor)
		id := s.putVersion(partialKey, inline)

		s.corruptIndexes(s.machines[0])
		survivor.Launch()
		survivor.Start()
		s.touchPartialKey()
		s.corruptIndexes(s.machines[1])
		bringBack(s.machines[0].meta, s.machines[1].meta)

		interrupted := &http.Client{Transport: withoutLossCheck{s.c.HTTP.Transport}}
		for _, args := range [][]string{{"recover", "--yes"}, {"recover", "--yes", "--accept-loss"}} {
			if output, _ := simcli.RunWith(s.c, interrupted, args...); !strings.Contains(output, "not every object could be checked") {
				s.t.Fatalf("%v did not reach its last step:\n%s", args, output)
			}
		}
		s.expectToSurviveOverwrite(id, inline)
		s.finishRecovery()
	})
}
