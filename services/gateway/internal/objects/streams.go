package objects

import (
	"context"
	"errors"
	"io"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/record"
)

// streamer moves the content of versions and parts to and from the block nodes.
type streamer struct {
	*storage
	collector *collector
}

// newWriter returns a writer for the content of a version, or for one of its parts.
func (s *streamer) newWriter(ctx context.Context, at Location, version object.VersionID, part int, c cipher) *blockstream.Writer {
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
func (s *streamer) closeWriter(ctx context.Context, w *blockstream.Writer, committed bool) {
	claimed, paged := w.Stop()
	o := w.Owner()
	if claimed {
		ctx, done := cleanupContext(ctx)
		defer done()
		s.logCleanup(ctx, "cannot remove the claim of an upload; it will expire", s.internal.streams.Unclaim(ctx, o))
	}
	if !committed {
		s.collector.hint(hint{
			Released:  blockapi.Released{Bucket: o.Bucket, Key: o.Key, Version: o.Version, Manifest: o.Manifest, Settled: true},
			manifests: paged || o.Part != 0,
		})
	}
}

// open returns a reader for a byte range of a version's content.
func (s *streamer) open(ctx context.Context, at Location, f *found, offset, length int64) (io.ReadCloser, error) {
	return s.streams.Open(ctx, sourceOf(at, f), offset, length)
}

func sourceOf(at Location, f *found) blockstream.Source {
	return blockstream.Source{Bucket: at.Bucket, Version: f.head.Version, Body: f.body, Cipher: f.forBlocks(), OwnMemory: f.ownMemory}
}

// writePart stores the unread bytes of body after the blocks that w has shared, and the part's manifest.
func (s *streamer) writePart(ctx context.Context, w *blockstream.Writer, as cipher, body Body) (record.PartHead, error) {
	first, err := s.streams.ReadFirst(ctx, body, as.forBlocks())
	if err != nil {
		return record.PartHead{}, err
	}

	var part record.PartHead
	if _, small := first.Whole(s.inlineBytes()); small && w.Size() == 0 {
		part.Manifest, err = w.WriteInline(ctx, first)
	} else {
		part.Blocks = true
		if err = writeAll(w, first, MaxPartBytes); err == nil {
			part.Manifest, _, err = w.Finish(true)
		}
	}

	if err != nil {
		return record.PartHead{}, err
	}
	if err := checkSize(body, part.Manifest.Size); err != nil {
		return record.PartHead{}, err
	}

	sum := body.Checksum()
	part.Checksum, err = storedChecksum(sum)
	part.MD5 = newETag(body, as)
	part.Modified = s.now()
	part.Digest = as.maskPart(&part.MD5, part.Manifest.ID, sum.Value)
	return part, err
}
