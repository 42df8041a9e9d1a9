package gc

import (
	"math"
	"sync"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/disk/kv"
)

// heldOwners are the deleted owners whose blocks an open loss keeps. It is rebuilt after a start, as
// the collector passes over its queue. It is safe for concurrent use.
type heldOwners struct {
	mu    sync.Mutex
	bytes map[index.OwnerID]int64 // guarded by mu
	total int64                   // guarded by mu
}

func (h *heldOwners) has(owner index.OwnerID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	_, found := h.bytes[owner]
	return found
}

func (h *heldOwners) add(owner index.OwnerID, bytes int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.bytes == nil {
		h.bytes = map[index.OwnerID]int64{}
	}
	h.total += bytes - h.bytes[owner]
	h.bytes[owner] = bytes
}

func (h *heldOwners) remove(owner index.OwnerID) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.total -= h.bytes[owner]
	delete(h.bytes, owner)
	if len(h.bytes) == 0 {
		h.bytes = nil // a map does not shrink
	}
}

// HeldBytes returns the size of the blocks that only an open loss keeps. It omits shared blocks.
func (c *Collector) HeldBytes() int64 {
	c.held.mu.Lock()
	defer c.held.mu.Unlock()
	return c.held.total
}

// countHeld adds the unshared blocks of an owner to HeldBytes.
func (c *Collector) countHeld(owner index.OwnerID) error {
	if c.held.has(owner) {
		return nil
	}

	return c.storage.Index.View(func(r kv.Reader) error {
		hashes, err := index.BlocksOf(r, owner, math.MaxInt)
		if err != nil {
			return err
		}

		var bytes int64
		for _, h := range hashes {
			block, found, err := index.FindBlock(r, h)
			if err != nil {
				return err
			}
			if found && block.Refs == 1 {
				bytes += int64(block.StoredBytes)
			}
		}
		c.held.add(owner, bytes)
		return nil
	})
}
