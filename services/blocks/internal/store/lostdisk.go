package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
)

// Declaring a directory lost deletes nothing from the index. Its blocks are marked as absent, and
// keep their references and locations until another copy replaces them. If the directory returns,
// the remaining blocks are live again, and compaction treats its segments like any others.

// detach takes the lost and the unlisted directories out of use.
func detach(idx kv.Store, c *kv.Committer, plan volume.Plan, log *slog.Logger) error {
	if len(plan.Lose) > 0 { // the node is no source for a partition until it has asked the other replicas
		if err := incomplete(idx, c); err != nil {
			return err
		}
	}

	for _, k := range plan.Lose {
		log.Warn("a data directory is declared lost: its blocks are fetched again only if another replica has them. "+
			"Keep the disk until hangar health reports no lost data", slog.String("path", k.Path), slog.Int64("blocks", k.LiveBlocks))
	}

	for _, k := range plan.Forget {
		log.Info("removed an empty data directory that is no longer listed", slog.String("path", k.Path))
	}
	if err := markAbsent(idx, c, plan, log); err != nil {
		return fmt.Errorf("marking the blocks of lost data directories: %w", err)
	}

	for _, k := range slices.Concat(plan.Lose, plan.Forget) {
		if err := c.Update(context.Background(), func(tx *kv.Tx) error { return index.DetachDirectory(tx, k.Slot) }); err != nil {
			return err
		}
	}
	return nil
}

// markAbsent marks exactly the blocks outside the open directories as absent. It scans the index at
// every start at which such blocks exist or a directory returns, and so finishes after a crash.
func markAbsent(idx kv.Store, c *kv.Committer, plan volume.Plan, log *slog.Logger) error {
	absent := func(id segment.ID) bool { return id == index.Nowhere || !plan.Opens(volume.SlotOf(id)) }
	needed := len(plan.Returned) > 0
	err := idx.View(func(r kv.Reader) error {
		usage, err := index.Segments(r)
		for id, u := range usage {
			needed = needed || u.LiveBlocks > 0 && absent(id)
		}
		return err
	})
	if err != nil || !needed {
		return err
	}

	const logEvery = 100_000
	done := 0
	for batch, err := range index.Select(idx, func(b index.Block) bool { return absent(b.Segment) != (b.Defects&index.Absent != 0) }) {
		if err != nil {
			return err
		}

		err = c.Update(context.Background(), func(tx *kv.Tx) (err error) {
			for _, b := range batch {
				// Time 1 is in the past: failed repairs of a returned block are settled at once.
				err = errors.Join(err, index.SetDefect(tx, b.Hash, b.Location, index.Absent, absent(b.Segment)), index.Expedite(tx, b.Hash, 1))
			}
			return err
		})
		if err != nil {
			return err
		}

		done += len(batch)
		if done%logEvery == 0 {
			log.Info("updating the blocks of a lost or returned data directory", slog.Int("blocks", done))
		}
	}
	return nil
}

// reattach protects the directories that have returned. The index may not know their blocks: release
// 1.0 deleted the entries of a lost directory, and a rebuild could not scan it. Then the index is
// rebuilt, and nothing is deleted until that has finished. A directory beyond the highest assigned
// number is accepted only by an index that is being rebuilt anyway.
func reattach(idx storage.Index, plan volume.Plan, assigned volume.Slot, log *slog.Logger) error {
	detached, err := detachedSlots(idx)
	if err != nil {
		return err
	}

	for _, o := range plan.Returned {
		if o.Slot > assigned {
			continue
		}
		log.Warn("a data directory has returned: its blocks that are still needed are used again", slog.String("path", o.Path))
		if !slices.Contains(detached, o.Slot) {
			if err := errors.Join(idx.Distrust(o.Path+" has returned with blocks that are not indexed"), storage.PrepareDamagedIndex(idx)); err != nil {
				return err
			}
		}
	}
	return nil
}

func detachedSlots(idx kv.Store) (slots []volume.Slot, err error) {
	err = idx.View(func(r kv.Reader) error {
		slots, err = index.Detached(r)
		return err
	})
	return slots, err
}

func incomplete(idx kv.Store, c *kv.Committer) error {
	return c.Update(context.Background(), func(tx *kv.Tx) error {
		return idx.View(func(r kv.Reader) error {
			held, err := index.Memberships(r)
			for p, m := range held {
				m.Complete = false
				index.SetMembership(tx, p, m)
			}
			return err
		})
	})
}
