package disks

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
)

// noSpace explains a change that does not fit, with the next step.
type noSpace struct{ error }

// spaceReportLag is how long nodes may still report the free space from before a deletion.
const spaceReportLag = 5 * time.Second

var errMakingRoom = errors.New("the store is being verified, so that the disk's former data in before-* can make room")

// checkSpace refuses to remove a disk or change the replication factor if the data would not fit.
func (s *Set) checkSpace(ctx context.Context, removed *disk, copies int) error {
	plan := s.Plan(s.runtime.Zone)
	if s.runtime.Admin == nil || removed == nil && copies <= plan.Copies { // Admin is nil before Start
		return nil
	}
	plan.Copies = cmp.Or(copies, plan.Copies)
	if removed != nil {
		nodes := locked(s, func() []object.NodeID { return removed.nodes() })
		plan.Roles = slices.DeleteFunc(plan.Roles, func(r catalog.Role) bool { return slices.Contains(nodes, r.Node) })
		plan.Leaving = append(plan.Leaving, nodes...)
	}

	if full := s.runtime.Admin.CheckSpace(ctx, plan); full != nil {
		return fmt.Errorf("%s. Nothing was changed. Delete objects, or add or replace a disk", control.Reason(full))
	}
	return nil
}

// adviseOnSpace turns an admin.NoSpaceError into a noSpace, or into errMakingRoom while the server
// tries to free the space itself. It returns other errors unchanged.
func (s *Set) adviseOnSpace(err error) error {
	full, ok := errors.AsType[*admin.NoSpaceError](err)
	if !ok {
		return err
	}

	var former []string
	list := func() error {
		for _, name := range matching(full.Disk, "before-*/blocks/segments", "split-*/blocks/segments") {
			top, _, _ := strings.Cut(name, "/")
			former = append(former, shell.Path(filepath.Join(full.Disk, top)))
		}
		return nil
	}
	hasFormer := full.Disk != "" && bounded(list) == nil && len(former) > 0
	if s.makingRoom(full.Disk, hasFormer) {
		return fmt.Errorf("%s: %w", full.Disk, errMakingRoom)
	}

	advice := "Delete objects, add a disk, or undo the change with hangar disk add, remove or copies"
	if hasFormer {
		advice = "The disk still holds former data, which the other disks may lack. Merge it with hangar recover. " +
			"If that leaves nothing else unresolved, delete " + strings.Join(former, " ")
	}
	return noSpace{fmt.Errorf("%s. The change begins once there is space. %s", control.Reason(err), advice)}
}

// makingRoom reports whether a disk's outdated data is being discarded. With start, it begins the disk's
// only attempt. Set.discards has the end of each attempt, which is zero while it runs.
func (s *Set) makingRoom(path string, start bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	d := s.m.at(path)
	if d == nil {
		return false
	}
	if ended, tried := s.discards[d.ID]; tried || !start {
		return tried && (ended.IsZero() || time.Since(ended) < spaceReportLag)
	}

	node := d.Blocks
	s.discards[d.ID] = time.Time{}
	s.running.Go(func() {
		if err := s.runtime.Admin.DiscardOutdated(s.runtime.Group.Context(), node); err != nil {
			s.runtime.Log.Warn("a disk's former data is kept, because the store could not be verified", "disk", path, "error", err)
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		s.discards[d.ID] = time.Now()
	})
	return true
}

// recordSize follows a file system that has grown by more than a twentieth. The size of a ZFS dataset
// varies all the time, and must not keep the data moving. The caller holds mu.
func (d *Disk) recordSize(size int64) {
	if size <= d.Size+d.Size/20 {
		return
	}
	if d.Size > 0 {
		d.Outgrown = append(d.Outgrown, d.Size)
	}
	d.Size = size
}
