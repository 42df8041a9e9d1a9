package simulation

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/tests/consistency"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
	"hangar.example/hangar.git/tests/internal/simcluster"
)

func TestPlansOnSeveralDisks(t *testing.T) { playOnProcesses(t, startArray) }

// array is a deployment of one server with --disks.
type array struct {
	t      *testing.T
	server *harness.Server
	disks  []*drills.Disk
	// busy has a lock for each disk, which is held during its fault. A fault of the server holds all.
	busy []sync.Mutex
	// wiped is the disk that awaits its replacement, or nil.
	wiped *drills.Disk
}

func startArray(t *testing.T, p plan, run *consistency.Run) deployment {
	disks, paths := drills.NewDisks(t, p.cluster.Storage)
	run.Server = harness.Start(t, append(slices.Clip(smallReserves), "HANGAR_DISKS="+strings.Join(paths, ","), "XDG_STATE_HOME="+t.TempDir())...)
	for _, d := range disks {
		d.Hang(d.Snapshot)
	}
	return &array{t: t, server: run.Server, disks: disks, busy: make([]sync.Mutex, len(disks))}
}

func (a *array) hangar(_ string, args ...string) (string, error) { return a.server.TryHangar(args...) }

func (a *array) inflict(e event, node string, during func()) {
	if slices.Contains([]kind{cut, oneWay, delay, lose, jumpClock, changeLayout}, e.kind) {
		return
	}

	service, number := splitName(node)
	if e.kind == corrupt || service != simcluster.Meta && service != simcluster.Blocks {
		a.breakServer(e.kind, node, during)
		return
	}

	a.busy[number].Lock()
	defer a.busy[number].Unlock()
	a.breakDisk(e.kind, a.disks[number], during)
}

func (a *array) breakServer(k kind, node string, during func()) {
	for i := range a.busy {
		a.busy[i].Lock()
		defer a.busy[i].Unlock()
	}

	switch k {
	case corrupt:
		service, number := splitName(node)
		a.server.Stop() // which writes a table
		drills.CorruptTable(a.t, tablesOf(a.disks[number].Path, service))
	case crash:
		a.server.Kill()
		for _, d := range a.disks {
			d.PowerCycle()
		}
	default:
		a.server.Kill()
	}
	during()
	a.server.Launch(nil, "server")
}

func (a *array) breakDisk(k kind, d *drills.Disk, during func()) {
	switch k {
	case isolate:
		d.Unmount()
		during()
		d.Mount()
	case kill:
		a.killProcessOf(d)
		during()
	case crash, failDisk:
		d.Fail()
		during()
		a.killProcessOf(d)
		d.PowerCycle()
	case hangDisk:
		d.Hang(during)
	case fillDisk:
		whileFull(a.t, d, during)
	case rollBack:
		d.Unmount()
		during()
		d.MountSnapshot()
	case wipe:
		d.Wipe()
		during()
		a.wiped = d
	}
}

func (a *array) killProcessOf(d *drills.Disk) {
	for _, pid := range drills.DiskProcesses(a.t, d.Path) {
		err := require.Value(os.FindProcess(pid))(a.t).Kill()
		if !errors.Is(err, os.ErrProcessDone) {
			require.NoError(a.t, err)
		}
	}
}

func (a *array) resume() error {
	restartIfExited(a.t, a.server)
	if a.wiped != nil {
		if output, err := a.server.TryHangar("disk", "replace", a.wiped.Path); err != nil {
			return fmt.Errorf("%w: %s", err, output)
		}
		a.wiped = nil
	}

	var h adminv2.ClusterHealth
	if err := harness.AdminCall(a.server.Admin, http.MethodGet, "/v2/GetClusterHealth", nil, &h); err != nil {
		return err
	}
	offline := func(d adminv2.DiskStatus) bool { return d.State == "offline" }
	return require.That(h.Status != "unavailable" && h.Disks != nil && !slices.ContainsFunc(h.Disks.Disks, offline), "health is %+v", h)
}

func (a *array) checkWhole() error { return drills.DisksRedundant(a.server.Admin) }

func (a *array) refuses(key accessKey) error {
	return key.checkRefused(a.t.Context(), a.server.S3, http.DefaultClient)
}
