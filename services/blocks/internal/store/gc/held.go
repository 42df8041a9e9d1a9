package gc

import (
	"math"
	"sync"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/services/blocks/internal/store/storage"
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

func (h *heldOwners) totalBytes() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.total
}

// count adds the unshared blocks of an owner.
func (h *heldOwners) count(s *storage.State, owner index.OwnerID) error {
	if h.has(owner) {
		return nil
	}

	return s.Index.View(func(r kv.Reader) error {
		hashes, err := index.BlocksOf(r, owner, math.MaxInt)
		if err != nil {
			return err
		}

		var bytes int64
		for _, hash := range hashes {
			block, found, err := index.FindBlock(r, hash)
			if err != nil {
				return err
			}
			if found && block.Refs == 1 {
				bytes += block.StoredBytes
			}
		}
		h.add(owner, bytes)
		return nil
	})
}
