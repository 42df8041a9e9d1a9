package catalog

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
)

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

// ReadableFrom is the feature level that a reader of the record must know.
func (Backlog) ReadableFrom() feature.Level { return feature.Replicas }

// Finished reports whether the last round left nothing in plain.
func (b *Backlog) Finished() bool { return b != nil && b.Progress.Done && b.Progress.Left == 0 }
