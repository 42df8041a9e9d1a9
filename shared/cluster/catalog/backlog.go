package catalog

import (
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// Backlog assigns the encryption of existing plaintext objects to a gateway. The gateway reports
// its progress in its status, and an admin process saves that progress in the Backlog record.
type Backlog struct {
	// Gateway is the gateway that encrypts the objects.
	Gateway object.NodeID `json:"gateway,omitzero"`
	Paused  bool          `json:"paused,omitempty"`
	// Tranquility is how long the gateway pauses, as a multiple of the time that it spent encrypting.
	Tranquility int             `json:"tranquility"`
	Progress    nodeapi.Sealing `json:"progress"`
	// Saved is when Progress last changed.
	Saved time.Time `json:"saved"`
}

// Finished reports whether the last encryption pass left no plaintext objects.
func (b *Backlog) Finished() bool { return b != nil && b.Progress.Done && b.Progress.Left == 0 }
