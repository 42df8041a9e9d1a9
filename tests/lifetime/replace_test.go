package lifetime

import (
	"errors"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/drills"
	"hangar.example/hangar.git/tests/harness"
)

// failure is a disk that is down, with its machine if it has one of its own.
type failure struct {
	disk   *drills.Disk
	server *harness.Server
	advice string
}

// loseDisk takes Hangar at its word that a disk may fail. No request may fail.
func (w *world) loseDisk() {
	if w.topology != singleServer {
		w.withDiskDown(w.rng.IntN(len(w.disks)), func(*world) {})
	}
}

// withDiskDown plays an operation on a degraded store. The disk then either returns or is replaced.
func (w *world) withDiskDown(i int, play operation) {
	f := w.failDisk(i)
	failed := w.skipped()
	play(w)
	w.checkData(everything)

	if w.rng.IntN(3) > 0 {
		w.replaceDisk(f)
	} else {
		w.returnDisk(f)
	}
	if w.skipped() > failed {
		w.finishHandover()
	}
}

// finishHandover passes a night after a long outage. The other disks have stood in for the missing one,
// and their handover ends only when they have collected the blocks that were deleted meanwhile.
func (w *world) finishHandover() {
	w.awaitReport("redundancy is restored", report.mayFail)
	w.degraded = true
	w.passDays(1)
	w.finishDeletions()
	w.degraded = false
}

// loseFirstMachine replaces the machine that the clients and the operator use. At first, that is the
// founder of the cluster.
func (w *world) loseFirstMachine() {
	w.replaceDisk(w.failDisk(0))
	w.checkData(everything)
}

// leaveDiskBehind lets a disk miss some writes, and does not wait for it to catch up.
func (w *world) leaveDiskBehind() {
	f := w.failDisk(w.rng.IntN(len(w.disks)))
	w.editProject(historyBucket)
	w.returnDisk(f)
}

// powerOffWhileCatchingUp cuts the power just after a disk has returned.
func (w *world) powerOffWhileCatchingUp() {
	w.leaveDiskBehind()
	w.powerOff()
	w.checkData(everything)
}

// addFourthMachine grows the cluster for the rest of the story, so that no machine has all partitions.
func (w *world) addFourthMachine() {
	added, _ := drills.NewDisksOfSize(w.t, 1, diskSize)
	w.disks = append(w.disks, added...)
	w.addMachine(added[0])
	w.loseDisk()
}

// failDisk takes a disk out of w.disks, and its machine out of w.servers.
func (w *world) failDisk(i int) failure {
	w.awaitReport("a disk may fail", report.mayFail)
	f := failure{disk: w.disks[i]}
	w.disks = slices.Delete(w.disks, i, i+1)
	w.degraded = true
	if w.topology == threeMachines {
		f.server = w.servers[i]
		w.servers = slices.Delete(w.servers, i, i+1)
		w.paused(w.connectClients)
		// After a clock was ahead, a gateway's first writes fail if a replica is silent: see docs/reference/clocks.md.
		w.exerciseClients()
		w.kill(f.server)
	}

	w.unmount(f.disk)
	w.awaitReport("health reports the fault", func(r report) bool { return r.Status == "degraded" && !r.mayFail() })
	f.advice = w.awaitAdvice()
	w.exerciseClients()
	return f
}

func (w *world) returnDisk(f failure) {
	w.mount(f.disk)
	w.disks = append(w.disks, f.disk)
	w.degraded = false
	if f.server != nil {
		w.servers = append(w.servers, f.server)
		w.start(f.server)
	}
}

func (w *world) replaceDisk(f failure) {
	w.mountNew(f.disk)
	w.disks = append(w.disks, f.disk)
	w.degraded = false
	if f.server != nil && int64(len(w.servers)) < w.topology.copies() {
		w.hangarFails("exit status 6", append(w.advisedArgs(f.advice), "--yes")...) // the replicas need the new machine
	} else {
		w.runAdvice(f.advice, "--yes")
	}
	if f.server != nil {
		w.addMachine(f.disk)
		return
	}

	if r := require.Value(w.report())(w.t); r.Changing || r.has("disk-offline") {
		w.t.Errorf("expected exit code 0 to mean that the disk is replaced, got: %v", r)
	}
}

// addMachine joins a new machine, and follows the advice until it stores data.
func (w *world) addMachine(d *drills.Disk) {
	w.servers = append(w.servers, w.join(d))
	// Until the others hear from it, the advice for offline machines names the new one. Until they know its
	// nodes and their staged roles, the advice is still to invite a machine.
	w.awaitReport("the others know the new machine", func(r report) bool {
		online := 0
		for _, m := range r.machines.Machines {
			if m.Up {
				online++
			}
		}
		return online == len(w.servers) && !strings.Contains(r.String(), "run: hangar invite")
	})

	w.await("the advice leads to three replicas, spread over all machines", func() error {
		r, err := w.report()
		if err == nil && !r.Changing && len(r.machines.Advice) > 0 {
			w.runAdvice(r.machines.Advice[0], "--yes")
		}

		done := r.mayFail() && !r.Changing && r.StorageNodes == 2*len(w.servers)
		return errors.Join(err, require.That(done, "Hangar reports %d storage nodes: %v", r.StorageNodes, r))
	})
}
