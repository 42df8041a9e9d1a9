package control

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

const keyBacklog = "backlog"

// Backlog orders a gateway to seal what was stored in plain. The gateway tells its progress in its
// status, from where an admin process saves the progress here.
type Backlog struct {
	// Gateway does the work.
	Gateway object.NodeID `json:"gateway,omitzero"`
	Paused  bool          `json:"paused,omitempty"`
	// Tranquility is how long the gateway rests, as a multiple of the time that it worked.
	Tranquility int             `json:"tranquility"`
	Progress    nodeapi.Sealing `json:"progress"`
	// Saved is when Progress last changed.
	Saved time.Time `json:"saved"`
}

func (Backlog) readableFrom() feature.Level { return feature.Replicas }

// Finished reports whether the last round left nothing in plain.
func (b *Backlog) Finished() bool { return b != nil && b.Progress.Done && b.Progress.Left == 0 }

// ChangeBacklog applies change, which reports whether it changed anything. A backlog that was
// never written is of round 0.
func (s *Store) ChangeBacklog(ctx context.Context, change func(*Backlog) bool) (Revision, error) {
	_, rev, err := upsert(ctx, s, keyBacklog, func(b *Backlog) error {
		if !change(b) {
			return errUnchanged
		}
		return nil
	})
	return rev, err
}
