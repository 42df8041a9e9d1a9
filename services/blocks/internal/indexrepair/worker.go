package indexrepair

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/services/blocks/internal/store/rebuild"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// indexCheckInterval is the interval between checks for a damaged index. While a repair keeps
// failing, the delay grows up to indexRepairMaxDelay.
const indexCheckInterval, indexRepairMaxDelay = time.Second, time.Minute

// Deps are the dependencies of the repair.
type Deps struct {
	Store *store.Store
	Work  *work.Set
	// Replicated, Sole and Census are the fields of rebuild.Lost.
	Replicated, Sole func(blockapi.Leaf) bool
	Census           blockapi.Census
	// Repaired is called after each complete repair.
	Repaired func()
}

// Warnings returns a health warning for each damaged key range.
func (m Index) Warnings() (all []string) {
	for _, d := range m.Damage() {
		all = append(all, "the block index is being repaired: "+d.String())
	}
	return all
}

// Start starts the worker that recovers lost index entries from the segment files, the
// metadata and other nodes. The worker runs until the lifecycle group stops.
func Start(g *lifecycle.Group, idx Index, deps Deps) error {
	if err := idx.trackDirectories(deps.Store); err != nil {
		return err
	}

	w, err := deps.Work.Worker(work.WorkerOptions{Name: "mend", Notes: func() (all []string) {
		for _, d := range idx.Damage() {
			all = append(all, d.String())
		}
		return all
	}})
	if err != nil {
		return err
	}

	var searched int // number of Damage entries at the last completed search
	w.Go(g, func(ctx context.Context) error {
		return w.Patiently(ctx, indexCheckInterval, indexRepairMaxDelay, func(ctx context.Context) error {
			lost := idx.Damage()
			if len(lost) == 0 {
				return nil
			}

			known := rebuild.Lost{Key: idx.Lost, RolledBack: idx.rolledBack(), Replicated: deps.Replicated, Sole: deps.Sole, Census: deps.Census}
			if len(lost) != searched {
				if err := idx.dropStaleKeys(); err != nil {
					return err
				}
				if err := deps.Store.Rebuilder.Search(ctx, known, w.Rest); err != nil {
					return err
				}
				searched = len(lost)
			}

			if err := deps.Store.Rebuilder.Reindex(ctx, known, w.Rest); err != nil {
				return err
			}
			if err := idx.clearDamage(lost); err != nil {
				return err
			}

			searched = 0
			deps.Repaired()
			return nil
		})
	})
	return nil
}
