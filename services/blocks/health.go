package blocks

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/diskspace"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/services/internal/diskerrors"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/diskprobe"
)

// Failing says why this node is not to be relied on to store anything, nil while
// one of its data directories takes blocks and the index can be written to. It
// waits for no disk.
func (s *Service) Failing() error {
	s.opened.RLock()
	defer s.opened.RUnlock()
	st := s.store
	if st == nil {
		return nil
	}
	return diskprobe.Explain(s.cfg.Dir, cmp.Or(st.Writable(), s.disk.Failing(), st.DiskFailing()))
}

// restoring reports whether the index is being rebuilt.
func (s *Service) restoring() bool {
	s.opened.RLock()
	defer s.opened.RUnlock()
	return s.store != nil && s.store.Damaged()
}

// show makes the state of an open store visible to Failing and Disks, nil hides
// it: then nobody looks at it any more.
func (s *Service) show(st *store.Store) {
	s.opened.Lock()
	defer s.opened.Unlock()
	s.store = st
}

// check reports why requests would fail at present.
func (s *Service) check() error {
	if err := s.Failing(); err != nil {
		return err
	}
	if ring := s.ring(); ring != nil && s.followed.Load() < ring.Epoch {
		return errors.New("the current layout has not been adopted yet")
	}
	return nil
}

// warnings say which data directories take no blocks although they should, while
// others do, and what the collector keeps until somebody has looked.
func (s *Service) warnings() (all []string) {
	_, dirs := s.Disks()
	for _, d := range dirs {
		if d.Why != "" {
			all = append(all, fmt.Sprintf("data directory %d (%s) is %s: %s", d.Number, d.Path, d.State, d.Why))
		}
	}
	s.opened.RLock()
	defer s.opened.RUnlock()
	if s.store != nil {
		if held := s.store.Guard.UnexplainedWarning(); held != "" {
			all = append(all, held)
		}
	}
	return all
}

// disksFor is how long what was found out about the data directories is used:
// several admin processes ask every second, and summing up what lives in many
// segments takes a while.
const disksFor = 2 * time.Second

// disks is what was found out last.
type disks struct {
	mu   sync.Mutex
	at   time.Time           // guarded by mu
	all  nodeapi.Disk        // guarded by mu
	dirs []nodeapi.Directory // guarded by mu; never changed, only replaced
}

// expire makes the next call of Disks measure the directories again.
func (d *disks) expire() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.at = time.Time{}
}

// Disks returns the space of all writable data directories, and the state of each directory. Both may
// be two seconds old, whereas the error counts and the resync backlog are current. The list is empty
// while the store is closed.
func (s *Service) Disks() (nodeapi.Disk, []nodeapi.Directory) {
	d := &s.disks
	d.mu.Lock()
	defer d.mu.Unlock()
	if time.Since(d.at) > disksFor {
		d.all, d.dirs = s.look()
		d.at = time.Now()
	}
	d.all.Errors = s.errors.Sum()
	s.addBacklog(&d.all)
	return d.all, d.dirs
}

// addBacklog records how far the node is behind the other disks of its server. It reads only memory.
func (s *Service) addBacklog(d *nodeapi.Disk) {
	s.opened.RLock()
	defer s.opened.RUnlock()
	r := s.repair.Load()
	if s.store == nil || r == nil || s.cfg.Disks == 0 {
		return
	}

	d.PendingBlocks = s.store.Resync.Pending() + r.mover.Witnessed.Load()
	d.Unfilled, d.FillPercent = r.mover.Unfilled()
	d.Uncompared = !r.comparer.Current.Load() || s.store.Damaged()
}

// openErrorCounter forgets the errors of directories that are drained, lost or no longer listed.
func openErrorCounter(main string, dirs []volume.Spec, log *slog.Logger) *diskerrors.Counter {
	var inUse []string
	for _, d := range dirs {
		if d.Use == volume.Write && d.Path != volume.Main {
			inUse = append(inUse, d.Path)
		}
	}
	return diskerrors.Open(main, log, inUse...)
}

// look finds out what Disks says.
func (s *Service) look() (all nodeapi.Disk, dirs []nodeapi.Directory) {
	s.opened.RLock()
	defer s.opened.RUnlock()
	if s.store == nil {
		return all, nil
	}
	list, err := s.store.Inventory.Directories()
	if err != nil {
		return all, nil // the index cannot be read: requests say so
	}

	all, dirs = diskspace.Report(s.deps.Host, list, s.cfg.ReserveMiB<<20)
	all.HeldBytes = s.store.Collector.HeldBytes()
	if r := s.repair.Load(); r != nil && s.cfg.Disks > 0 {
		all.ReleasedEpoch = r.mover.Released.Load()
	}
	return all, dirs
}
