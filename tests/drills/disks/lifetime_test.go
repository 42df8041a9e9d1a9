package disks

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// checkWithoutEach starts the server without each of three or more disks in turn.
func (m *machine) checkWithoutEach(paths []string) {
	m.t.Helper()
	m.awaitRedundant()
	for _, path := range paths {
		m.Kill()
		plug := unplug(m.t, path)
		m.Restart()
		m.check()
		m.Kill()
		plug()
	}
	m.Restart()
}

func (m *machine) refusesToStart(reason string, env ...string) {
	m.t.Helper()
	p := harness.Run(m.t, slices.Concat(m.Env, env), harness.Bin(m.t, "hangar"), "server", "--data", m.Dir)
	if status, err := p.Wait(time.Minute); err != nil || status == 0 || !strings.Contains(p.Output(), reason) {
		m.t.Fatalf("exit status %d, %v, want %q:\n%s", status, err, reason, p.Output())
	}
}

func TestDisksMoveToAnotherComputer(t *testing.T) {
	t.Parallel()
	old, moved := directories(t, 3), directories(t, 3)
	m := start(t, setting(old))
	m.write()
	require.NoError(t, m.facts.CreateBucket(t.Context(), m.client(), "last-change"))
	m.Kill()
	require.NoError(t, os.RemoveAll(m.Dir))
	drills.CopyFolder(t, old[2], moved[0])
	m.Env = append(m.Env, setting(moved))
	m.refusesToStart("only 1 of the store's 3 disks")

	require.NoError(t, errors.Join(os.Remove(moved[1]), os.Symlink(moved[1], moved[1])))
	m.refusesToStart("cannot read " + moved[1])
	require.NoError(t, errors.Join(os.Remove(moved[1]), os.Mkdir(moved[1], 0o700)))

	drills.CopyFolder(t, old[1], moved[2])
	m.Restart()
	m.write()
	require.NoError(t, m.facts.Check(t.Context(), m.client()))
	checkEmpty(t, moved[1])
	m.hangar("disk", "replace", moved[1])
	m.checkWithoutEach(moved)
}

func TestMirrorContinuesOnOneDisk(t *testing.T) {
	t.Parallel()
	m, paths := startArray(t, 2)
	m.write()
	m.Kill()
	plug := unplug(t, paths[0])
	m.RestartFailing()
	m.awaitStatus(paths[0] + ": the disk is not mounted")
	m.hangar("disk", "remove", "--yes", paths[0])
	m.refuses("is the last disk", "disk", "remove", "--yes", paths[1])
	for key := range m.facts.Objects() {
		require.NoError(t, m.facts.Delete(t.Context(), m.client(), key))
	}
	m.write()

	m.Kill()
	plug() // with the deleted objects and an old control state
	require.NoError(t, os.RemoveAll(m.Dir))
	m.Restart()
	m.check()
	m.hangar("disk", "add", paths[0])
	unplug(t, paths[1])
	m.hangar("disk", "remove", "--yes", paths[1])
	require.NoError(t, m.facts.Check(t.Context(), m.client()))
}

func TestSingleServerBecomesRedundant(t *testing.T) {
	t.Parallel()
	for _, stays := range []bool{true, false} {
		t.Run(fmt.Sprint("its directory is one of the disks: ", stays), func(t *testing.T) {
			t.Parallel()
			paths := directories(t, 3)
			m := start(t)
			m.write()
			m.Kill()
			if stays {
				paths[1] = m.Dir
			}

			m.Env = append(m.Env, setting(paths))
			m.Restart()
			m.underLoad(false, func() { m.hangar("disk", "copies", "2") })
			if !stays {
				m.Kill()
				require.NoError(t, os.RemoveAll(m.Dir))
				m.Restart()
			}
			m.checkWithoutEach(paths)
		})
	}
}

func TestCopiesRiseDuringAConversion(t *testing.T) {
	harness.Long(t)
	paths := directories(t, 3)
	m := start(t)
	m.write()
	m.Stop()

	m.Env = append(m.Env, setting(paths), "HANGAR_DISK_COPIES=1")
	m.Restart()
	m.awaitLayoutChange()
	if out := m.hangar("disk", "copies", "2"); !strings.Contains(out, "The change is complete.") {
		t.Errorf("got %q, want a complete change", out)
	}
	m.checkWithoutEach(paths)
}

func TestAddDrainAndThreeCopies(t *testing.T) {
	t.Parallel()
	paths := directories(t, 5)
	other := start(t)
	other.Stop()
	m := start(t, setting(paths[:2]))
	m.underLoad(false, func() {
		m.refuses("another store", "disk", "add", other.Dir)
		m.refuses("still works", "disk", "replace", paths[0])
		m.refuses("each needs a disk", "disk", "copies", "3")
		m.hangar("disk", "add", paths[2])
		m.hangar("disk", "replace", paths[0], paths[3])
	})
	m.Stop()
	m.refuses("one of several disks", "--data", paths[1], "control", "restore")
	unplug(t, paths[0])
	m.Env = append(m.Env, setting([]string{paths[4], paths[0], paths[1]}), "HANGAR_DISK_COPIES=3")
	m.Restart()
	m.checkWithoutEach(paths[1:])
	checkEmpty(t, paths[0])

	unplug(t, paths[1])
	unplug(t, paths[2])
	m.awaitStatus(paths[2] + ": the disk is not mounted")
	m.refuses("no online disk has", "disk", "replace", paths[1])
}

// TestCorruptionIsRepaired applies the corruption of the other drills to one disk. The disk must then
// stand in for each of the others.
func TestCorruptionIsRepaired(t *testing.T) {
	t.Parallel()
	for name, corrupt := range map[string]func(t *testing.T, m *machine, disk string){
		"blocks": func(t *testing.T, _ *machine, disk string) {
			drills.Rewrite(t, drills.Glob(t, disk, "blocks/*/*.seg")[0], func(b []byte) []byte {
				for at := 30_000; at < len(b); at += 50_000 {
					b[at]++
				}
				return b
			})
		},
		"control state": func(t *testing.T, m *machine, disk string) {
			require.NoError(t, os.RemoveAll(m.Dir))
			drills.Rewrite(t, filepath.Join(disk, "control.export"), func(b []byte) []byte { return b[:len(b)/2] })
		},
		"block index":    func(t *testing.T, _ *machine, disk string) { drills.Remove(t, disk, "blocks/index") },
		"rows":           func(t *testing.T, _ *machine, disk string) { drills.Remove(t, disk, "meta/rows") },
		"both nodes":     func(t *testing.T, _ *machine, disk string) { drills.Remove(t, disk, "meta", "blocks") },
		"metadata table": func(t *testing.T, _ *machine, disk string) { drills.CorruptTable(t, filepath.Join(disk, "meta/rows")) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if name != "blocks" && name != "rows" {
				harness.Long(t)
			}

			m, paths := startArray(t, 3)
			m.write()
			m.Stop()
			corrupt(t, m, paths[0])
			m.Restart()
			m.check()
			m.awaitRedundant()
			m.hangar("repair", "scrub", "start", "--wait")
			if name == "blocks" {
				m.awaitStatus("checksum errors")
				m.hangar("worker", "set", "disk-errors", "0")
			}
			m.checkWithoutEach(paths[1:])
		})
	}
}

func TestAnotherMachineJoins(t *testing.T) {
	t.Parallel()
	paths, dir, addr := directories(t, 3), t.TempDir(), harness.FreeAddr(t)
	m := start(t, setting(paths), "HANGAR_CLUSTER_ADDR="+addr)
	m.write()
	var invitation struct{ Line string }
	m.AdminCall("POST", "/v2/InviteMachine", map[string]any{"addresses": []string{addr}}, &invitation)
	s3, admin := harness.FreeAddr(t), harness.FreeAddr(t)
	env := []string{"HANGAR_S3_ADDR=" + s3, "HANGAR_ADMIN_ADDR=" + admin, "HANGAR_CLUSTER_ADDR=" + harness.FreeAddr(t), "HANGAR_K2V_ADDR=", "HANGAR_WEB_ADDR="}
	harness.Run(t, env, harness.Bin(t, "hangar"), "join", invitation.Line, "--data", dir, "--zone", "attic").AwaitHealthy("http://" + admin + "/health")
	m.hangar("layout", "apply", "--yes")
	m.hangar("layout", "watch")

	m.Kill() // the machine keeps its identity without its system disk
	require.NoError(t, os.RemoveAll(m.Dir))
	m.Restart()
	require.Eventually(t, "a healthy cluster", func() error { _, err := m.try("health", "--strict"); return err })
	m.underLoad(false, func() {
		unplug(t, paths[0])
		m.hangar("disk", "replace", paths[0])
	})
	require.NoError(t, errors.Join(m.facts.Check(t.Context(), harness.SDK("http://"+s3)), m.facts.Check(t.Context(), m.client())))
}

func TestSixtyFourDisks(t *testing.T) {
	harness.Long(t)
	paths := directories(t, 64)
	m := start(t, setting(paths))
	m.underLoad(false, func() {
		unplug(t, paths[1])
		m.awaitRounds()
		m.hangar("disk", "replace", paths[1])
	})
	m.checkWithoutEach([]string{paths[0], paths[63]})
}
