package disks

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Survey implements admin.RecoveryDisks.
func (s *Set) Survey(named []string) (out admin.DiskSurvey, err error) {
	s.changing.Lock()
	defer s.changing.Unlock()

	named = slices.Clone(named)
	for i, path := range named {
		named[i] = s.diskPath(path)
	}
	out, paths := s.describe(named)
	if len(paths) == 0 {
		return out, nil
	}

	for _, dir := range s.o.inspect(paths...) {
		old := locked(s, func() *disk { return s.m.at(dir.path) })
		isNamed := slices.Contains(named, dir.path)
		if old != nil && dir.marker.Disk == old.ID {
			failure := locked(s, func() error { return old.failure })
			back := failure == nil || errors.Is(failure, errAbsent)
			out.Starting = out.Starting || back
			dir.locked = false // this server holds the lock during each attempt to start the disk
			if back || !needsNewNodes(failure) && !isNamed {
				continue
			}
		} else if old == nil && !isNamed && !s.wantsBack(dir) {
			continue
		}

		switch err := s.checkNew(dir, old); {
		case err != nil && isNamed:
			return out, fault.New(fault.Invalid, "%v", err)
		case err != nil:
			out.Notes = append(out.Notes, err.Error())
		case dir.used:
			out.Returned = append(out.Returned, dir.path)
		default:
			out.New = append(out.New, dir.path)
		}
	}
	return out, nil
}

// describe returns the part of a survey that needs no I/O, and the paths that have no online disk.
func (s *Set) describe(named []string) (out admin.DiskSurvey, paths []string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	out.Nodes = slices.Clone(s.m.Retired)
	out.Starting = s.runtime.Admin == nil || s.m.count((*disk).starting) > 0
	for _, d := range s.m.Disks {
		out.Nodes = append(out.Nodes, d.nodes()...)
		if !d.online() {
			out.Offline = append(out.Offline, d.Path)
			out.Notes = append(out.Notes, fmt.Sprintf("%s is offline: %s.", d.Path, control.Reason(d.failure)))
		}
	}

	out.Changing = !s.inPlace && !errors.As(s.pending, new(noSpace))
	if s.pending != nil {
		out.Obstacle = control.Reason(s.pending)
	}

	paths = slices.Concat(out.Offline, s.o.Paths, s.m.Removed, named)
	slices.Sort(paths)
	return out, slices.DeleteFunc(slices.Compact(paths), func(path string) bool {
		d := s.m.at(path)
		return d != nil && d.online()
	})
}

// needsNewNodes reports whether a disk is offline because of its content, not because of the device.
func needsNewNodes(failure error) bool {
	return errors.Is(failure, ErrOutdated) || errors.Is(failure, errRanElsewhere) || errors.Is(failure, errNodeLost)
}

// wantsBack reports whether a directory is a disk of this store that has left without being drained.
func (s *Set) wantsBack(dir directory) bool {
	drained := dir.manifest != nil && dir.manifest.find(func(d *disk) bool { return d.ID == dir.marker.Disk && d.Leaving }) != nil
	return dir.marker.Store == s.m.Store && !drained
}

// Recover implements admin.RecoveryDisks.
func (s *Set) Recover(ctx context.Context, plan admin.DiskSurvey) (err error) {
	s.changing.Lock()
	defer s.changing.Unlock()

	dispensable := len(plan.Offline) == 0 || s.dispensable(ctx, s.OfflineNodes()...)
	if err := s.dropOffline(plan.Offline, !dispensable); err != nil {
		return err
	}
	if err := s.Sync(); err != nil {
		return err
	}

	for _, path := range slices.Concat(plan.New, plan.Returned) {
		if failed := s.change(ctx, adminv2.DiskUpdate{Add: path, GiveUp: true}); failed != nil {
			err = errors.Join(err, fault.New(fault.Invalid, "cannot add %s: %v. Repair or unmount it, and run hangar recover again", path, failed))
		}
	}
	return errors.Join(err, s.Sync())
}

// dropOffline removes the disks at the given paths, if exactly these are offline.
func (s *Set) dropOffline(paths []string, giveUp bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()

	offline := slices.DeleteFunc(slices.Clone(s.m.Disks), (*disk).online)
	if !slices.EqualFunc(offline, paths, func(d *disk, path string) bool { return d.Path == path }) {
		return fault.New(fault.Conflict, "a disk has come or gone since the plan, and none was removed: run hangar recover again")
	}
	if len(offline) == len(s.m.Disks) {
		return fault.New(fault.Conflict, "all disks are offline: reconnect at least one")
	}

	staying := s.m.count(func(d *disk) bool { return d.online() && !d.Leaving })
	for _, d := range offline {
		if giveUp {
			s.m.GivenUp = append(s.m.GivenUp, d.nodes()...)
		}
		s.drop(d)
	}
	for _, d := range s.m.Disks {
		d.Leaving = d.Leaving && staying > 0 // the last disks cannot be drained
	}

	s.m.assignMeta()
	s.inPlace = false
	s.pending = nil
	return nil
}
