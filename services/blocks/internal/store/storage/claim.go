package storage

import (
	"hangar.example/hangar.git/internal/glob"
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// markClaimed is the index mark that says that the segments beside the index belong to it.
const markClaimed = "segments"

// Claimed reports whether an index knows that the segments beside it are its own. One that
// is new does not.
func Claimed(idx kv.Store) (claimed bool, err error) {
	err = idx.View(func(r kv.Reader) error {
		_, claimed, err = index.Mark(r, markClaimed)
		return err
	})
	return claimed, err
}

// Claim marks a new index as the one of these segments, before there is any.
// Under an index that is not theirs all blocks would seem dead, and compaction
// would delete them.
func Claim(idx kv.Store, segments string) error {
	claimed, err := Claimed(idx)
	if err != nil || claimed {
		return err
	}
	files, err := glob.In(segments, "*")
	if err != nil || len(files) > 0 {
		return fault.New(fault.Corrupt, "%s holds blocks that are not in the index: restore the index. "+
			"Do not delete the segments: they may be the only copy", segments)
	}
	var b kv.Batch
	index.SetMark(&b, markClaimed, nil)
	return idx.Commit(&b)
}

// PrepareDamagedIndex makes an index that has lost entries ready for Open. The function restores
// the entry that ties the index to its segment files. If the node's stored clock was lost, the
// clock is derived from the manifests' last update times. Every partition is marked as incomplete
// until the node has compared the partition with all other replicas.
func PrepareDamagedIndex(idx kv.Store) error {
	var b kv.Batch
	err := idx.View(func(r kv.Reader) error {
		if _, found, err := index.Mark(r, markClaimed); err != nil || !found {
			index.SetMark(&b, markClaimed, nil)
		}

		held, err := index.Memberships(r)
		for p, m := range held {
			if m.Complete {
				m.Complete = false
				index.SetMembership(&b, p, m)
			}
		}

		if _, found, missing := index.Mark(r, markClock); err != nil || missing == nil && found {
			return err
		}
		last, err := index.LastTouched(r)
		index.SetMark(&b, markClock, EncodeTime(last))
		return err
	})
	if err != nil || len(b.Ops()) == 0 {
		return err
	}
	return idx.Commit(&b)
}
