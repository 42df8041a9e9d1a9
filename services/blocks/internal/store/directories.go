package store

import (
	"log/slog"
	"slices"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
)

// directories brings configuration, index and disks together before anything is
// opened, and says what is to be opened. Every step is durable before the next
// one: a directory is marked before the index knows it, and the index knows it
// before a block is written to it; it detaches a lost one only once its blocks
// are marked as missing. So a crash anywhere leaves what the next start
// finishes.
func directories(main string, idx storage.Index, opts storage.Options) ([]volume.Dir, error) {
	var known []volume.Known
	var highest volume.Slot
	err := idx.View(func(r kv.Reader) (err error) {
		known, highest, err = index.Directories(r)
		return err
	})
	if err != nil {
		return nil, err
	}
	seen, shared, err := volume.Look(main, opts.Directories)
	if err != nil {
		return nil, err
	}
	assigned := highest
	if opts.Damaged() { // the index may have lost which numbers it gave
		for _, at := range seen {
			if at.Node == opts.Node {
				highest = max(highest, at.Slot)
			}
		}
	}
	plan, err := volume.Reconcile(opts.Node, highest, known, opts.Directories, seen)
	if err != nil {
		return nil, err
	}
	for _, path := range shared {
		opts.Log.Warn("two data directories are on one file system: they share its space, and fail together", slog.String("path", path))
	}
	if err := reattach(idx, plan, assigned, opts.Log); err != nil {
		return nil, err
	}
	if err := storage.Update(idx, func(c *kv.Committer) error { return detach(idx, c, plan, opts.Log) }); err != nil {
		return nil, err
	}
	if err := remember(idx, opts.Node, plan); err != nil {
		return nil, err
	}
	return opening(main, opts.Directories, plan), nil
}

// opening lists the directories of a plan with the main one.
func opening(main string, specs []volume.Spec, plan volume.Plan) []volume.Dir {
	first := volume.Dir{Path: main}
	if len(specs) > 0 {
		first.Use = volume.Drain // unless it is listed
	}
	for _, s := range specs {
		if s.Path == volume.Main {
			first.Use, first.CapacityBytes = s.Use, s.CapacityBytes
		}
	}
	dirs := []volume.Dir{first}
	for _, o := range plan.Open {
		dirs = append(dirs, volume.Dir{Slot: o.Slot, Path: o.Path, Use: o.Use, CapacityBytes: o.CapacityBytes})
	}
	return dirs
}

// remember marks the new directories and notes all of them in the index.
func remember(idx kv.Store, node object.NodeID, plan volume.Plan) error {
	if len(plan.Open) == 0 {
		return nil
	}
	detached, err := detachedSlots(idx)
	if err != nil {
		return err
	}
	var b kv.Batch
	index.SetDetached(&b, slices.DeleteFunc(detached, plan.Opens))
	for _, o := range plan.Open {
		if o.New {
			if err := datadir.WritePart(o.Path, "blocks", datadir.Part{Node: node, Number: uint16(o.Slot)}); err != nil {
				return err
			}
		}
		index.SetDirectory(&b, o.Slot, o.Path)
	}
	index.SetHighest(&b, plan.Highest)
	return idx.Commit(&b)
}
