package store

import (
	"context"
	"slices"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/object"
)

// RecordMissing references blocks that belong here although no replica can supply them, and records
// the unknown ones as missing. If an upload of the same bytes brings such a block back, these
// references keep it after that upload is deleted.
func (s *Store) RecordMissing(ctx context.Context, owners []blockapi.Owner, hashes []object.Hash) error {
	if len(hashes) > 0 {
		s.Inventory.SetGaps(true)
	}
	for _, owner := range owners {
		for some := range slices.Chunk(hashes, index.MaxChange/2) {
			err := s.storage.Committer.Update(ctx, func(tx *kv.Tx) error {
				for _, h := range some {
					if err := index.ReferMissing(tx, s.storage.Touch(owner), h); err != nil {
						return err
					}
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}
