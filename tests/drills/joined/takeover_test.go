package joined

import (
	"bytes"
	"cmp"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/harness"
)

// Most drills in this file lose two of four machines, and run hangar control restore on a survivor.
// With three replicas, the two survivors have every object only together.

// newStoreOfFour returns a store whose first three machines host the control state. The settings
// apply to the second machine.
func newStoreOfFour(t *testing.T, env ...string) (s *store, attic, barn, cellar, den *machine) {
	t.Helper()
	s = newStore(t, "attic")
	attic = s.machines[0]
	s.write(attic)
	barn = s.join("barn", env...)
	cellar = s.join("cellar")
	s.setCopies(3)
	attic.says("Any one machine may fail")
	den = s.join("den")
	s.setCopies(3)
	s.awaitHealthy()
	return s, attic, barn, cellar, den
}

// restoreControl restores the control state on a stopped machine, and expects the given output.
func (m *machine) restoreControl(words string) {
	m.t.Helper()
	if out := m.Hangar("control", "restore", "--force", "--yes"); !strings.Contains(out, words) {
		m.t.Fatalf("hangar control restore on %s does not print %q:\n%s", m.name, words, out)
	}
}

// awaitRecordedAsBehind waits until the control state on m says that a stopped machine misses writes.
func (m *machine) awaitRecordedAsBehind(stopped *machine) {
	m.t.Helper()
	nodes := require.Value(m.status())(m.t).Nodes
	i := slices.IndexFunc(nodes, func(n adminv2.NodeStatus) bool { return n.Service == "meta" && n.Role.Zone == stopped.name })
	record := regexp.MustCompile(`"behind":\{[^}]*"` + nodes[i].ID[:16])
	require.Eventually(m.t, "the record in control.export on "+m.name, func() error {
		export, err := os.ReadFile(filepath.Join(m.Dir, "control.export"))
		return cmp.Or(err, require.That(record.Match(export), "%s is not recorded as behind", stopped.name))
	}, require.Within(timeout))
}

// recoverInPlace gives up the two lost machines, and checks the store on both survivors. The command
// must not report success, and must say so if the first survivor is behind.
func (s *store) recoverInPlace(at, other *machine, behind bool) {
	s.t.Helper()
	require.Until(s.t, "only the four nodes of the lost machines are down", func() bool {
		var preview struct{ Down []any }
		return at.decode(&preview, "json-api", "RecoverClusterLayout", "{}") == nil && len(preview.Down) == 4
	}, require.Within(timeout))
	out, err := at.TryHangar("recover", "--yes")
	exit, failed := errors.AsType[*exec.ExitError](err)
	switch {
	case !failed || exit.ExitCode() != 6 || !strings.Contains(out, "writes may be missing"):
		s.t.Fatalf("hangar recover: got %v, want exit code 6 because writes may be missing\n%s", err, out)
	case behind && !strings.Contains(out, "when a survivor had been behind since"):
		s.t.Fatalf("hangar recover does not warn that %s was behind:\n%s", at.name, out)
	}

	s.verify("the recovery", at, other)
	s.write(other)
	s.verify("a further change", at, other)
}

func TestRestoreIsRefusedWithAMajorityOfHosts(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s, attic, barn, cellar, den := newStoreOfFour(t, closedPort)
	cellar.Kill()
	den.Kill()
	attic.Stop()

	list := filepath.Join(attic.Dir, "machine.json")
	before := require.Value(os.ReadFile(list))(t)
	attic.refuses("need no restore", "control", "restore", "--force", "--yes")
	if after := require.Value(os.ReadFile(list))(t); !bytes.Equal(before, after) {
		t.Error("the refused command has changed the machine list")
	}

	attic.start()
	s.recoverInPlace(attic, barn, false)
}

// The restoring machine has missed the revocation of a key, and cannot dial the last host.
func TestRestoreKeepsAHostBehindNAT(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s, attic, barn, cellar, den := newStoreOfFour(t, closedPort)
	den.Stop()
	barn.awaitRecordedAsBehind(den)
	attic.Hangar("key", "delete", s.keys[len(s.keys)-1].AccessKeyID, "--yes")
	var k key
	require.NoError(t, attic.decode(&k, "key", "create", "replacement"))
	attic.Hangar("bucket", "allow", harness.Bucket, k.AccessKeyID, "--read")
	s.keys = append(s.keys, k)
	s.awaitExport(barn)
	attic.powerOff()
	cellar.powerOff()

	den.restoreControl("Locked out: attic, cellar.")
	den.start()
	s.recoverInPlace(den, barn, true)

	attic.launch("server")
	require.Until(t, "the lost host exits", attic.Process.Exited, require.Within(timeout))
	if !strings.Contains(attic.Output(), "was removed from its cluster") {
		t.Errorf("the lost host is not locked out:\n%s", attic.Output())
	}
}

func TestRestoreKeepsAStoppedHostWithNeededData(t *testing.T) {
	t.Parallel()
	harness.Long(t)
	s, attic, barn, cellar, den := newStoreOfFour(t)
	cellar.powerOff()
	den.powerOff()
	barn.Stop()
	attic.Stop()

	attic.restoreControl("not locked out: barn, cellar, den.")
	attic.start()
	barn.start()
	s.recoverInPlace(attic, barn, false)
	attic.Hangar("machine", "remove", "cellar", "--lost", "--yes")
}

func TestRestoreKeepsARunningHost(t *testing.T) {
	t.Parallel()
	s := newStore(t, "attic", "barn")
	attic, barn := s.machines[0], s.machines[1]
	s.write(attic)
	s.awaitExport(barn)
	barn.Stop()

	barn.refuses("need no restore", "control", "restore", "--force", "--yes")
	barn.Hangar("control", "restore", filepath.Join(barn.Dir, "control.export"), "--force", "--yes")
	barn.start()
	s.write(attic)
	s.verify("the restore of a named copy")
}
