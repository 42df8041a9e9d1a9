package joined

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
)

// timeout bounds every wait for another process.
const timeout = 3 * time.Minute

// closedPort is a setting that makes a machine unreachable for other machines, as if it were behind
// NAT.
const closedPort = "HANGAR_CLUSTER_ADDR=127.0.0.1:3901"

// opsAddr is where each machine serves its metrics.
const opsAddr = "127.0.0.1:3909"

// machine is a host with a data directory and, possibly, a running server.
type machine struct {
	*harness.Server
	t    testing.TB
	net  *netns.Network
	host *netns.Host
	name string // the host name, which a clone or a reinstalled machine shares
}

// launch starts a long-running hangar command without waiting until it is ready.
func (m *machine) launch(args ...string) {
	m.t.Helper()
	m.net.Mend(m.host.Name(), netns.Everyone)
	m.Wrapper = []string{"unshare", "--uts", "sh", "-c", `hostname "$0" && exec "$@"`, m.name}
	m.Launch([]string{"HANGAR_OPS_ADDR=" + opsAddr, "HANGAR_META_TOMBSTONE_GRACE=2s", "HANGAR_META_REPAIR_INTERVAL=2s"}, args...)
}

// outcome waits until the server is ready or has exited, and reports whether it is ready.
func (m *machine) outcome() (ready bool) {
	m.t.Helper()
	require.Until(m.t, m.name+" is ready or exits", func() bool { return m.Process.Ready() || m.Process.Exited() }, require.Within(timeout))
	return m.Process.Ready()
}

func (m *machine) awaitReady() {
	m.t.Helper()
	m.Process.AwaitReady(require.Within(timeout))
}

// awaitRefusal waits for the server to exit with code 1 and with the given text in its output.
func (m *machine) awaitRefusal(words string) {
	m.t.Helper()
	if exit, err := m.Process.Wait(timeout); err != nil || exit != 1 || !strings.Contains(m.Output(), words) {
		m.t.Fatalf("%s does not end with %q: exit %d, %v\n%s", m.name, words, exit, err, m.Output())
	}
}

func (m *machine) start() {
	m.t.Helper()
	m.launch("server")
	m.awaitReady()
}

// powerOff partitions the machine and then kills its server, so that no other machine sees its
// connections close.
func (m *machine) powerOff() {
	m.net.Cut(m.host.Name(), netns.Everyone)
	m.Kill()
}

// refuses runs a command that must fail with the given text in its output.
func (m *machine) refuses(words string, args ...string) {
	m.t.Helper()
	if out, err := m.TryHangar(args...); err == nil || !strings.Contains(out, words) {
		m.t.Fatalf("%s: hangar %s does not fail with %q: %v\n%s", m.name, strings.Join(args, " "), words, err, out)
	}
}

// says waits until the output of hangar status contains the given text, and returns that output.
func (m *machine) says(words string) (out string) {
	m.t.Helper()
	require.Eventually(m.t, fmt.Sprintf("hangar status on %s says %q", m.name, words), func() (err error) {
		if out, err = m.TryHangar("status"); err != nil || !strings.Contains(out, words) {
			return errors.New(out)
		}
		return nil
	}, require.Within(timeout))
	return out
}

// decode runs a command with --json and decodes its output.
func (m *machine) decode(into any, args ...string) error {
	var stdout, stderr bytes.Buffer
	if err := m.Exec(&stdout, &stderr, append(args, "--json")...); err != nil {
		return fmt.Errorf("%w: %s%s", err, &stdout, &stderr)
	}
	return json.Unmarshal(stdout.Bytes(), into)
}

func (m *machine) status() (s adminv2.ClusterStatus, err error) {
	err = m.decode(&s, "status")
	return s, err
}

// snapshot copies the data directory and returns the path of the copy.
func (m *machine) snapshot() string {
	m.t.Helper()
	to := filepath.Join(m.t.TempDir(), "snapshot")
	drills.CopyFolder(m.t, m.Dir, to)
	require.NoError(m.t, os.RemoveAll(filepath.Join(to, "place.json"))) // unlike this copy, a snapshot of a disk keeps the directory's identity
	return to
}

// restore copies a folder of a snapshot back into the data directory.
func (m *machine) restore(snapshot, folder string) {
	m.t.Helper()
	drills.CopyFolder(m.t, filepath.Join(snapshot, folder), filepath.Join(m.Dir, folder))
}
