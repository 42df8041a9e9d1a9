package requests

import (
	"sync"
	"sync/atomic"

	"hangar.example/hangar.git/services/blocks/internal/volume"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// maxRefused bounds the uploads that Inflow remembers, to about 10 MiB.
const maxRefused = 1 << 18

// Inflow keeps uploads out of the space that a layout change still needs on this node. It is safe for
// concurrent use.
type Inflow struct {
	bytes atomic.Int64

	mu      sync.Mutex
	refused map[object.ManifestID]bool // guarded by mu
}

// Expect sets the bytes that the node has yet to receive.
func (in *Inflow) Expect(bytes int64) { in.bytes.Store(bytes) }

// Received subtracts bytes that have arrived.
func (in *Inflow) Received(bytes int64) { in.bytes.Add(-bytes) }

// End releases the space, and forgets the refused uploads.
func (in *Inflow) End() {
	in.Expect(0)

	in.mu.Lock()
	defer in.mu.Unlock()
	in.refused = nil
}

// Refused reports whether a block of the owner is known to have been refused during this change.
func (in *Inflow) Refused(owner blockapi.Owner) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	return in.refused[owner.Manifest]
}

// admit returns a StorageFull error if an uploaded block would take the expected space.
func (in *Inflow) admit(log *volume.Set, owner blockapi.Owner, b blockapi.Block) error {
	expected := in.bytes.Load()
	if expected <= 0 || log.HasRoom(expected+int64(len(b.Data))) {
		return nil
	}

	in.mu.Lock()
	defer in.mu.Unlock()

	if in.refused == nil {
		in.refused = map[object.ManifestID]bool{}
	}
	if len(in.refused) < maxRefused {
		in.refused[owner.Manifest] = true
	}
	return fault.New(fault.StorageFull, "the free space is needed for the %d MiB that a layout change has yet to copy: delete objects, or wait for its end", expected>>20+1)
}
