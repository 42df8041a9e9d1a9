package objects

import (
	"context"
	"errors"
	"io"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/patience"
)

// newWriter returns a writer for the content of a version, or for one of its parts.
func (s *Service) newWriter(ctx context.Context, at Location, version object.VersionID, part int, c cipher) *blockstream.Writer {
	return s.streams.NewWriter(ctx, blockapi.Owner{Bucket: at.Bucket, Key: at.Key, Version: version, Part: int32(part)}, c.forBlocks())
}

// writeAll writes the input to w, and returns ErrEntityTooLarge if the content exceeds the size
// limit.
func writeAll(w *blockstream.Writer, in blockstream.Input, limit int64) error {
	err := w.WriteAll(in, limit)
	if errors.Is(err, blockstream.ErrTooLarge) {
		return tooLarge(w.Size(), limit)
	}
	return err
}

// closeWriter stops w and deletes the claim row that protects its blocks. Unless the row that
// references the blocks was committed, closeWriter also hints to the block nodes that the blocks
// are garbage.
func (s *Service) closeWriter(ctx context.Context, w *blockstream.Writer, committed bool) {
	claimed, paged := w.Stop()
	o := w.Owner()
	if claimed {
		ctx, done := cleanupContext(ctx)
		defer done()
		s.logCleanup(ctx, "cannot remove the claim of an upload; it will expire", s.streams.Unclaim(ctx, o))
	}
	if !committed {
		s.hint(hint{
			Released:  blockapi.Released{Bucket: o.Bucket, Key: o.Key, Version: o.Version, Manifest: o.Manifest, Settled: true},
			manifests: paged || o.Part != 0,
		})
	}
}

// open returns a reader for a byte range of a version's content.
func (s *Service) open(ctx context.Context, at Location, f *found, offset, length int64) (io.ReadCloser, error) {
	return s.streams.Open(ctx, blockstream.Source{
		Bucket: at.Bucket, Version: f.head.Version, Body: f.body, Cipher: f.forBlocks(), OwnMemory: f.ownMemory,
	}, offset, length)
}

// reportLongReads periodically tells the block nodes which versions are still being read, so that
// they keep the blocks. It returns when ctx ends.
func (s *Service) reportLongReads(ctx context.Context) {
	for patience.Sleep(ctx, blockapi.ReadingEvery) == nil {
		if versions := s.streams.LongReads(); len(versions) > 0 {
			s.blocks.Reading(ctx, versions)
		}
	}
}
