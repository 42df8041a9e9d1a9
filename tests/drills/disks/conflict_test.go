package disks

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// Both disks of an encrypted mirror run alone, and write the same objects and the same K2V item.
func TestWritesOfBothSidesOfASplitAreKept(t *testing.T) {
	t.Parallel()
	rootKey := filepath.Join(t.TempDir(), "root.key")
	require.Value(harness.TryCommand(t, nil, harness.Bin(t, "hangar"), "seal", "key", "new", rootKey))(t)
	paths := directories(t, 2)
	m := start(t, setting(paths), "HANGAR_SEAL_KEY_FILE="+rootKey)

	var sides []map[string]string
	for i, missing := range paths {
		m.Kill()
		require.NoError(t, os.RemoveAll(m.Dir))
		plug := unplug(t, missing)
		m.RestartFailing()
		m.awaitStatus(recoverAdvice)
		m.hangar("disk", "remove", "--yes", missing)

		objects := map[string]string{"inline": random(100), "blocks": random(2<<20 + 1)}
		for key, content := range objects {
			require.NoError(t, m.facts.Put(t.Context(), m.client(), key, content))
		}
		m.hangar("k2v", "insert", harness.Bucket, "mail", "inbox", fmt.Sprint("side-", i))
		sides = append(sides, objects)
		plug()
	}

	m.Stop()
	m.Env = append(m.Env, setting(paths[:1]))
	m.Restart()
	out, err := m.try("recover", "--yes", "--json", paths[1])
	var result struct{ Conflicts []adminv2.MergeItem }
	if err == nil || json.NewDecoder(strings.NewReader(out)).Decode(&result) != nil || len(result.Conflicts) != len(sides[0]) {
		t.Fatalf("hangar recover: got %v, want a conflict for each object:\n%s", err, out)
	}

	m.refuses("a recovery is not complete", "repair", "lifecycle")

	saved := t.TempDir()
	m.hangar("recover", "--dry-run", "--download", saved)
	for _, conflict := range result.Conflicts {
		if got := require.Value(os.ReadFile(filepath.Join(saved, conflict.ID)))(t); string(got) != sides[0][conflict.Key] {
			t.Errorf("%s: the download differs from the write of the returned disk", conflict.Key)
		}
	}

	m.dropConflicts()
	m.hangar("repair", "lifecycle")
	require.NoError(t, m.facts.Check(t.Context(), m.client()))
	if got := m.hangar("k2v", "get", harness.Bucket, "mail", "inbox"); !strings.Contains(got, "side-0") || !strings.Contains(got, "side-1") {
		t.Errorf("K2V item: got %q, want the values of both sides", got)
	}
}

// dropConflicts accepts the loss with the plan that the command asks for.
func (m *machine) dropConflicts() {
	m.t.Helper()
	out, err := m.try("recover", "--yes", "--accept-loss")
	_, advice, _ := strings.Cut(fmt.Sprint(out, err), "add --plan ")
	if err == nil || advice == "" {
		m.t.Fatalf("--yes alone has dropped the conflicts, or names no plan: %v\n%s", err, out)
	}
	m.hangar("recover", "--yes", "--accept-loss", "--plan", strings.Fields(advice)[0])
}
