package antientropy

import (
	"context"

	"hangar.example/hangar.git/internal/rotation"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// maySkip reports whether a due round with the peer at the given index can be left out. A node with
// many peers compares only in rotation with peers that had the same rows last time, as long as its own
// rows stay the same. If the peer's rows change instead, the peer finds the difference, and repairs
// it in its second round at the latest.
func (w *Worker) maySkip(ctx context.Context, p *peer, index int, shared []layout.Partition) bool {
	if len(w.peers) <= rotation.Comparisons {
		return false
	}

	reply, err := w.Local.Digests(ctx, metaapi.DigestsRequest{Epoch: w.epoch, Partitions: shared})
	if err != nil || reply.Old {
		return false // the round reports it
	}

	before := p.held
	p.held = metaapi.Digest{}
	for _, d := range reply.Partitions {
		p.held = p.held.Plus(d)
	}
	p.turns++

	agreed := p.met && p.well && p.differing == 0
	return agreed && p.held == before && !rotation.Due(index, len(w.peers), rotation.Comparisons, p.turns)
}
