package simulation

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/consistency"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/harness/netns"
)

func TestPlansOnJoinedMachines(t *testing.T) { playOnProcesses(t, startJoined) }

// joined is a deployment of machines, each with its own network namespace and disk.
type joined struct {
	t        *testing.T
	net      *netns.Network
	machines []*machine
}

type machine struct {
	mu sync.Mutex // held during a fault of the process or the disk
	*harness.Server
	host   *netns.Host
	disk   *drills.Disk
	clock  string // the file with the clock's offset
	client *http.Client
}

func startJoined(t *testing.T, p plan, run *consistency.Run) deployment {
	j := &joined{t: t, net: netns.New(t)}
	disks, _ := drills.NewDisks(t, p.cluster.Storage)
	for i, disk := range disks {
		name := fmt.Sprint("machine", i)
		m := &machine{host: j.net.Host(t, name, "at "+name), disk: disk, clock: filepath.Join(t.TempDir(), "clock")}
		m.client = &http.Client{Transport: m.host.Transport()}
		m.Server = harness.NewMachine(t, m.host, filepath.Join(disk.Path, "hangar"), append(slices.Clip(smallReserves), "HANGAR_TEST_CLOCK_FILE="+m.clock)...)
		m.Wrapper = []string{"unshare", "--uts", "sh", "-c", `hostname "$0" && exec "$@"`, name}
		if i == 0 {
			m.Launch(harness.DefaultKeyEnv(), "server")
		} else {
			m.Launch(nil, strings.Fields(j.machines[0].Hangar("invite"))[1:]...)
		}
		m.Process.AwaitReady(require.Within(convergenceTimeout))
		j.machines = append(j.machines, m)
		run.Machines = append(run.Machines, m.client)
	}

	j.machines[0].Hangar("layout", "config", "--copies", fmt.Sprint(p.cluster.Copies))
	j.machines[0].Hangar("layout", "apply", "--yes", "--wait")
	for _, m := range j.machines {
		m.disk.Hang(m.disk.Snapshot)
	}
	return j
}

func (j *joined) machineOf(node string) *machine {
	_, number := splitName(node)
	return j.machines[number]
}

func (j *joined) hangar(node string, args ...string) (string, error) {
	return j.machineOf(node).TryHangar(args...)
}

func (j *joined) inflict(e event, node string, during func()) {
	m := j.machineOf(node)
	switch e.kind {
	case changeLayout:
	case isolate:
		j.net.Cut(m.host.Name(), netns.Everyone)
		during()
		j.net.Mend(m.host.Name(), netns.Everyone)
	case cut, oneWay, delay, lose:
		if node == e.nodes[0] { // or nearly every machine would be on both sides
			j.impairLinks(e, m, during)
		}
	case jumpClock:
		j.setClock(m, e.jump)
		during()
		j.setClock(m, 0)
	default:
		m.mu.Lock()
		defer m.mu.Unlock()
		service, _ := splitName(node)
		j.breakMachine(e.kind, m, service, during)
	}
}

func (j *joined) setClock(m *machine, offset time.Duration) {
	require.NoError(j.t, atomicfile.Write(m.clock, []byte(offset.String())))
}

func (j *joined) impairLinks(e event, m *machine, during func()) {
	for _, name := range e.peers {
		from, to := m.host, j.machineOf(name).host
		switch {
		case from == to:
			continue
		case e.kind == cut:
			j.net.Cut(from.Name(), to.Name())
		case e.kind == oneWay:
			j.net.CutOneWay(from.Name(), to.Name())
		case e.kind == delay:
			j.net.LinkOneWay(from.Zone(), to.Zone(), netns.Link{Delay: e.latency})
		default:
			j.net.LinkOneWay(from.Zone(), to.Zone(), netns.Link{Loss: lossRate})
		}
		defer j.net.Mend(from.Name(), to.Name())
		defer j.net.LinkOneWay(from.Zone(), to.Zone(), netns.Link{})
	}
	during()
}

func (j *joined) breakMachine(k kind, m *machine, service string, during func()) {
	switch k {
	case hangDisk:
		m.disk.Hang(during)
		return
	case fillDisk:
		whileFull(j.t, m.disk, during)
		return
	case failDisk:
		m.disk.Fail()
		during()
		j.powerOff(m)
	case kill:
		m.Kill()
		during()
	case crash:
		j.powerOff(m)
		during()
	case rollBack:
		m.Kill()
		m.disk.Unmount()
		m.disk.MountSnapshot()
		during()
	case wipe:
		m.Kill()
		require.NoError(j.t, os.RemoveAll(tablesOf(m.Dir, service)))
		during()
	case corrupt:
		m.Stop() // which writes a table
		drills.CorruptTable(j.t, tablesOf(m.Dir, service))
		during()
	}
	m.Launch(nil, "server")
}

// powerOff loses the unsynced writes, and lets no other machine see the connections close.
func (j *joined) powerOff(m *machine) {
	j.net.Cut(m.host.Name(), netns.Everyone)
	m.Kill()
	m.disk.PowerCycle()
	j.net.Mend(m.host.Name(), netns.Everyone)
}

func (j *joined) resume() error {
	for _, m := range j.machines {
		restartIfExited(j.t, m.Server)
	}
	return j.checkHealth(func(h adminv2.ClusterHealth) bool { return h.Status != "unavailable" })
}

func (j *joined) checkWhole() error {
	return errors.Join(j.resume(), j.checkHealth(func(h adminv2.ClusterHealth) bool { return h.Status == "healthy" && !h.Changing }))
}

func (j *joined) checkHealth(good func(adminv2.ClusterHealth) bool) error {
	for _, m := range j.machines {
		var h adminv2.ClusterHealth
		output, err := m.TryHangar("health", "--json")
		if err != nil || json.Unmarshal([]byte(output), &h) != nil || !good(h) {
			return errors.Join(fmt.Errorf("health on %s: %s", m.host, output), err)
		}
	}
	return nil
}

func (j *joined) refuses(key accessKey) error {
	for _, m := range j.machines {
		if err := key.checkRefused(j.t.Context(), consistency.MachineS3, m.client); err != nil {
			return fmt.Errorf("%s: %w", m.host, err)
		}
	}
	return nil
}
