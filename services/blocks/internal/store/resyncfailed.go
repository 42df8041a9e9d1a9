package store

import (
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
)

// ResyncFailed reports whether resync has failed to replace a missing block, or may never get to it
// because other failures fill the queue.
func (s *Store) ResyncFailed(h object.Hash) (failed bool, err error) {
	err = s.index.View(func(r kv.Reader) error {
		w, _, err := index.FindWanted(r, h)
		failed = w.Tries > 0 || s.Failed() >= maxQueuedMissing/2
		return err
	})
	return failed, err
}
