package blocks

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/blocks/internal/resync"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/services/blocks/internal/store/rebuild"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// indexCheckInterval is the interval between checks for a damaged index. While a repair keeps
// failing, the delay grows up to indexRepairMaxDelay.
const indexCheckInterval, indexRepairMaxDelay = time.Second, time.Minute

// startIndexRepair starts the worker that recovers lost index entries from the segment files, the
// metadata and other nodes. The worker runs until the lifecycle group stops.
func (s *Service) startIndexRepair(g *lifecycle.Group, set *work.Set, idx repairableIndex, st *store.Store, r *repair) error {
	if err := idx.trackDirectories(st); err != nil {
		return err
	}

	w, err := set.Worker(work.WorkerOptions{Name: "mend", Notes: func() (all []string) {
		for _, d := range idx.Damage() {
			all = append(all, d.String())
		}
		return all
	}})
	if err != nil {
		return err
	}

	s.deps.Telemetry.Health.Warn(service+" index", func() (all []string) {
		for _, d := range idx.Damage() {
			all = append(all, "the block index is being repaired: "+d.String())
		}
		return all
	})

	var searched int // number of Damage entries at the last completed search
	w.Go(g, func(ctx context.Context) error {
		return w.Patiently(ctx, indexCheckInterval, indexRepairMaxDelay, func(ctx context.Context) error {
			lost := idx.Damage()
			if len(lost) == 0 {
				return nil
			}

			known := rebuild.Lost{Key: idx.Lost, RolledBack: idx.rolledBack(), Replicated: s.held, Sole: s.soleReplica, Census: s.deps.Census}
			if len(lost) != searched {
				if err := idx.dropStaleKeys(); err != nil {
					return err
				}
				if err := st.Rebuilder.Search(ctx, known, w.Rest); err != nil {
					return err
				}
				searched = len(lost)
			}

			if err := st.Rebuilder.Reindex(ctx, known, w.Rest); err != nil {
				return err
			}
			if err := idx.clearDamage(lost); err != nil {
				return err
			}

			searched = 0
			r.mended()
			return nil
		})
	})
	return nil
}

// soleReplica reports whether this node is the only replica of a leaf.
func (s *Service) soleReplica(leaf blockapi.Leaf) bool {
	ring := s.ring()
	if ring == nil {
		return false
	}
	peers, member := resync.Others(ring, leaf, s.node)
	return member && len(peers) == 0
}
