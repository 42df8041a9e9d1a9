package blockstream

import (
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// shareBatch is the number of blocks that one request references.
const shareBatch = 256

// Share begins the writer's content with blocks of src, without reading them. It takes blocks from the
// start of the given range for as long as the writer would have produced the same blocks, and Size
// then tells how far it got. The caller writes the rest of the range with WriteAll. Encrypted blocks
// are never shared, because they are bound to their key and position.
//
// The references are durable at a quorum when Share returns, so the blocks no longer depend on src.
// Errors: NotFound if a block or manifest is lost or was garbage collected.
func (w *Writer) Share(src Source, offset, length int64) error {
	if src.Cipher.Key != nil || w.cipher.Key != nil {
		return nil
	}

	hashes, size, err := w.alignedBlocks(contentOf(src), offset, length)
	if err != nil {
		return w.failure(err)
	}
	for batch := range slices.Chunk(hashes, shareBatch) {
		if err := w.p.blocks.Reference(w.ctx, w.owner, batch); err != nil {
			return w.failure(err)
		}
		w.begun.Store(true)
	}

	for _, h := range hashes {
		if w.page.Len() == w.p.cfg.PageBlocks {
			if err := w.flush(); err != nil {
				return err
			}
		}
		w.page = append(w.page, h[:]...) // no block is in flight, so w.mu is not needed
	}
	w.size = size
	return nil
}

// alignedBlocks returns the leading blocks of a range that begin and end where the writer's blocks
// would, and their total size.
func (w *Writer) alignedBlocks(c content, offset, length int64) (hashes []object.Hash, size int64, err error) {
	for _, m := range c.manifests {
		page := record.Page{Hashes: c.hashes}
		loaded := -1
		for offset < m.Size {
			n := min(m.BlockBytes, m.Size-offset)
			if offset%m.BlockBytes != 0 || n != min(int64(w.room), length-size) {
				return hashes, size, nil
			}

			block := int(offset / m.BlockBytes)
			if number := block / m.PageBlocks; c.hashes == nil && number != loaded {
				if page, err = w.p.Page(w.ctx, c.bucket, m.ID, number); err != nil {
					return nil, 0, err
				}
				loaded = number
			}
			if page.Data != nil { // a small part, stored in its manifest row
				return hashes, size, nil
			}
			if block%m.PageBlocks >= page.Hashes.Len() {
				return nil, 0, fault.New(fault.Corrupt, "manifest %s lacks block %d", m.ID, block)
			}

			hashes = append(hashes, page.Hashes.At(block%m.PageBlocks))
			size += n
			offset += n
		}
		offset -= m.Size
	}
	return hashes, size, nil
}
