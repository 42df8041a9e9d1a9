package disks

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/internal/privatedir"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	shared "hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
)

func (d Disk) roles(zone string) []catalog.Role {
	return slices.DeleteFunc([]catalog.Role{
		{Node: d.Meta, Service: catalog.ServiceMeta, Zone: zone, CapacityBytes: d.Size, Disk: d.Path},
		{Node: d.Blocks, Service: catalog.ServiceBlocks, Zone: zone, CapacityBytes: d.Size, Disk: d.Path},
	}, func(r catalog.Role) bool { return r.Node.IsZero() })
}

func (d Disk) nodes() []object.NodeID {
	return slices.DeleteFunc([]object.NodeID{d.Meta, d.Blocks}, object.NodeID.IsZero)
}

// ID identifies the set, whichever disks it has.
func (s *Set) ID() string { return s.m.Store }

// Has reports whether a node is on one of the disks.
func (s *Set) Has(node object.NodeID) bool { return slices.Contains(*s.published.Load(), node) }

// Len returns the number of disks.
func (s *Set) Len() int { return locked(s, func() int { return len(s.m.Disks) }) }

// Plan returns this machine's part of the layout, as the manifest has it.
func (s *Set) Plan(zone string) admin.DiskPlan {
	s.mu.Lock()
	defer s.mu.Unlock()
	p := admin.DiskPlan{Lost: slices.Clone(s.m.Retired), GivenUp: slices.Clone(s.m.GivenUp), Copies: s.m.Copies, Exactly: s.o.Copies != 0}
	for _, d := range s.m.Disks {
		if d.Leaving {
			p.Leaving = append(p.Leaving, d.nodes()...)
		} else {
			p.Roles = append(p.Roles, d.roles(zone)...)
		}
	}

	if s.m.count((*disk).online) == len(s.m.Disks) { // rebalancing would wait for an offline disk
		p.Outgrown = map[string][]int64{}
		for _, d := range s.m.Disks {
			p.Outgrown[d.Path] = d.Outgrown
		}
	}
	return p
}

// maintain follows the manifest until ctx ends, and then stops the disks. Every step can be repeated,
// so a change continues after a restart.
func (s *Set) maintain(ctx context.Context) error {
	s.watchUnusedPaths()
	err := s.runtime.Jobs.Repeat(ctx, "disk-changes", work.Schedule{Period: checkInterval}, func(ctx context.Context) error {
		s.watchUnusedPaths()
		s.changing.Lock()
		defer s.changing.Unlock()
		_, err := s.reconcile(ctx)
		return err
	})
	return errors.Join(err, s.stopAll())
}

// reconcile takes the next step towards the layout that the manifest describes, and reports whether
// that layout is in place. Warnings shows its error until the next call. The caller holds changing.
func (s *Set) reconcile(ctx context.Context) (done bool, err error) {
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.pending = err
		s.inPlace = done
	}()

	s.dropGivenUp()
	unready := func(d *disk) bool { return d.starting() || d.online() && d.HasMeta && d.Meta.IsZero() }
	if _, err := s.save(); err != nil || s.count(unready) > 0 {
		return false, err
	}

	plan := s.Plan(s.runtime.Zone)
	if nodes := plan.Nodes(); !slices.Equal(nodes, *s.published.Load()) {
		if err := s.runtime.Publish(nodes...); err != nil {
			return false, err
		}
		s.published.Store(&nodes)
	}

	if done, err = s.runtime.Admin.ApplyDisks(ctx, plan); !done {
		return false, s.adviseOnSpace(err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	for _, d := range slices.Clone(s.m.Disks) {
		if d.Leaving && !d.Blocks.IsZero() {
			s.drop(d)
			s.runtime.Log.WarnContext(ctx, "a disk is drained: its directories meta and blocks are no longer used", "disk", d.Path)
		}
	}
	return true, nil
}

// drop takes a disk out of the manifest, and stops its nodes. The caller holds mu.
func (s *Set) drop(d *disk) {
	d.closed = true
	d.stop()
	s.m.Disks = slices.DeleteFunc(s.m.Disks, func(other *disk) bool { return other == d })
	s.m.Retired = append(s.m.Retired, d.nodes()...)
	s.m.Removed = append(s.m.Removed, d.Path)
}

// Update records a change, which the server then completes on its own. An empty change only returns
// the state.
func (s *Set) Update(ctx context.Context, c adminv2.DiskUpdate) (state adminv2.DiskUpdateState, err error) {
	s.changing.Lock()
	defer s.changing.Unlock()

	if locked(s, func() bool { return s.runtime.Admin == nil }) {
		return state, fault.New(fault.Unavailable, "the server is still starting")
	}

	if c != (adminv2.DiskUpdate{}) {
		if err := s.change(ctx, c); err != nil {
			return state, fault.New(fault.Invalid, "%v", err)
		}
		if err := s.Sync(); err != nil {
			return state, err
		}
	}

	state.Done, err = s.reconcile(ctx)
	if errors.Is(err, errMakingRoom) {
		state.Preparing = err.Error()
	} else if err != nil {
		state.Waiting = control.Reason(err)
		state.NoSpace = errors.As(err, new(noSpace))
	}
	state.Warnings = s.Warnings()
	state.Offline = s.offlinePaths()
	if state.Done {
		return state, s.Sync() // a drained disk must stay removed after a restart
	}
	return state, nil
}

// SetCopies changes the number of disks that hold each object, and waits until it is in effect.
func (s *Set) SetCopies(ctx context.Context, copies int) error {
	for {
		state, err := s.Update(ctx, adminv2.DiskUpdate{Copies: copies})
		if err != nil || state.Done || patience.Sleep(ctx, checkInterval) != nil {
			return cmp.Or(err, ctx.Err())
		}
	}
}

func (s *Set) change(ctx context.Context, c adminv2.DiskUpdate) (err error) {
	if c.Copies < 0 || c.Copies > min(3, s.Len()) {
		return fmt.Errorf("%d copies are not possible: there can be 1 to 3, and each needs a disk", c.Copies)
	}

	c.Add = s.diskPath(c.Add)
	c.Remove = s.diskPath(c.Remove)

	var old, added *disk
	var lost, lastCopy bool
	if c.Remove != "" {
		if old = locked(s, func() *disk { return s.m.at(c.Remove) }); old == nil {
			return fmt.Errorf("%s is not a disk of this server: see hangar status", c.Remove)
		}
		if lost, lastCopy, err = s.checkRemoval(ctx, old, c); err != nil {
			return err
		}
	}

	if offline := locked(s, func() *disk { return s.m.find(func(d *disk) bool { return !d.online() }) }); offline != nil && !lost {
		return fmt.Errorf("%s is offline: bring it back, or first run: hangar recover", offline.Path)
	}
	if c.Add == "" {
		if err := s.checkSpace(ctx, old, c.Copies); err != nil {
			return err
		}
	}
	if c.Add != "" && (old != nil || !s.keep(c.Add)) {
		if added, err = s.prepare(c.Add, old, c.GiveUp && old == nil); err != nil {
			return err
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if lastCopy {
		s.m.GivenUp = append(s.m.GivenUp, old.nodes()...)
	}
	if lost {
		s.drop(old)
	} else if old != nil {
		old.Leaving = true
	}
	if added != nil {
		s.m.Disks = append(s.m.Disks, added)
		s.launch(added)
	}

	s.m.Copies, s.o.Copies = cmp.Or(c.Copies, s.m.Copies), cmp.Or(c.Copies, s.o.Copies)
	s.m.assignMeta()
	return nil
}

// diskPath returns the directory that a command means by a path, or "" for none.
func (s *Set) diskPath(path string) string {
	if path == "" {
		return ""
	}
	path = filepath.Clean(path)
	if strings.HasPrefix(filepath.Base(path), s.o.Folder) {
		return path
	}
	return filepath.Join(path, s.o.Folder)
}

// keep reports whether an online disk is at the path already, and cancels its removal.
func (s *Set) keep(path string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.m.at(path)
	if d == nil || !d.online() {
		return false
	}
	d.Leaving = false
	return true
}

// checkRemoval decides whether a disk may go. An online disk is drained, and an offline one is lost.
// lastCopy is set if the operator has given up data that may have no other replica.
func (s *Set) checkRemoval(ctx context.Context, d *disk, c adminv2.DiskUpdate) (lost, lastCopy bool, err error) {
	entry := locked(s, func() Disk { return d.Disk })
	lost = !locked(s, d.online) || failed(s.update(d))
	switch {
	case !lost && c.Add == c.Remove:
		err = fmt.Errorf("%s still works. Mount the new disk at another path, and name both", d.Path)
	case c.Add == "" && s.count(func(other *disk) bool { return other != d && !other.Leaving }) == 0:
		err = fmt.Errorf("%s is the last disk", d.Path)
	case !lost || s.dispensable(ctx, entry.nodes()...):
	case c.GiveUp && c.Add != "":
		lastCopy = true
	default:
		err = fmt.Errorf("%s may have data that no online disk has: bring it or the other disks back. If that is impossible, run: hangar recover", d.Path)
	}
	return lost, lastCopy, err
}

// dispensable reports whether the online disks and other machines have all data of the given nodes.
func (s *Set) dispensable(ctx context.Context, nodes ...object.NodeID) bool {
	return s.runtime.Admin.Dispensable(ctx, s.OfflineNodes(), nodes...)
}

// prepare checks a directory and makes it a disk of the store, perhaps in place of another one.
func (s *Set) prepare(path string, replaced *disk, giveUpSplit bool) (*disk, error) {
	if d := locked(s, func() *disk { return s.m.at(path) }); d == nil || d == replaced {
		if err := bounded(func() error { s.occupy(path)(); return nil }); err != nil {
			return nil, fmt.Errorf("the former disk at %s still hangs: mount the new one at another path, or restart the server", path)
		}
	}

	dir := s.o.inspect(path)[0]
	err := s.checkNew(dir, replaced)
	if err == nil && (dir.used || dir.manifest != nil) {
		err = s.keepFormerData(dir, giveUpSplit)
	}
	if err != nil {
		return nil, err
	}
	return s.mark(path)
}

// checkNew refuses a directory that cannot become a disk of the store.
func (s *Set) checkNew(dir directory, replaced *disk) error {
	path := dir.path
	if !filepath.IsAbs(path) || shared.Within(s.Dir, path) {
		return fmt.Errorf("%s is not an absolute path outside the data directory", path)
	}

	var online []string
	s.mu.Lock()
	member := s.m.find(func(d *disk) bool {
		return (d != replaced || path != d.Path) && (d.Path == path || d.ID == dir.marker.Disk)
	})
	for _, d := range s.m.Disks {
		if d.online() {
			online = append(online, d.Path)
		}
	}
	s.mu.Unlock()

	switch {
	case dir.err != nil:
		return fmt.Errorf("%s: %w", path, dir.err)
	case member != nil:
		return fmt.Errorf("%s is already a disk of this server. If it has failed, use hangar disk replace", member.Path)
	case len(online) >= maxDisks:
		return fmt.Errorf("a server has at most %d disks", maxDisks)
	case dir.locked || dir.used && dir.marker.Store != s.m.Store && (dir.manifest == nil || dir.manifest.Store != s.m.Store):
		return fmt.Errorf("%s is in use, or has files of another store: name an empty directory", path)
	}

	return cmp.Or(checkMountPointExists(path, online), checkMounted(path, online), checkNotSystemDisk(path, s.o.Dir, online), s.o.Check(path))
}

// mark gives a directory a new identity as a disk of the store.
func (s *Set) mark(path string) (*disk, error) {
	d := &disk{Disk: Disk{ID: rand.Text(), Path: path, Unlisted: !slices.Contains(s.o.Paths, path)}}
	if !osfile.MayExist(path) {
		if err := cmp.Or(os.MkdirAll(path, 0o700), atomicfile.Sync(filepath.Dir(path))); err != nil {
			return nil, err
		}
	}
	if err := privatedir.Restrict(path); err != nil {
		return nil, err
	}
	return d, datadir.Write(path, markerFile, marker{s.m.Store, d.ID})
}
