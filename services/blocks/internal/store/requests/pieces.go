package requests

import (
	"slices"

	lru "github.com/hashicorp/golang-lru/v2"

	"hangar.example/hangar.git/services/blocks/internal/store/storage"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/domain/object"
)

// A record has one checksum, so the first short range of a block reads all of it. That read leaves
// checksums of the block's pieces in memory, and later ranges read and verify only their pieces.
const (
	pieceBytes = 32 << 10
	// maxPieceRange is the longest range that is read in pieces.
	maxPieceRange = 4 * pieceBytes
	// pieceSumBlocks bounds the cache: 16 GiB of blocks take about 7 MiB of memory.
	pieceSumBlocks = 16 << 10
)

// pieceReader reads short ranges of uncompressed blocks. It is safe for concurrent use.
type pieceReader struct {
	storage *storage.State
	// sums depend only on a block's content, so they stay valid when it is moved or repaired.
	sums *lru.Cache[object.Hash, []uint64]
}

func newPieceReader(st *storage.State) pieceReader {
	sums, _ := lru.New[object.Hash, []uint64](pieceSumBlocks) // fails only for a size below 1
	return pieceReader{st, sums}
}

// remember computes the checksums of a verified block, if ranges like r can use them.
func (rd pieceReader) remember(b blockapi.Block, r blockapi.Range) {
	if b.Encoding != blockapi.Plain || r.Length > maxPieceRange || len(b.Data) <= maxPieceRange {
		return
	}
	sums := make([]uint64, 0, (len(b.Data)+pieceBytes-1)/pieceBytes)
	for piece := range slices.Chunk(b.Data, pieceBytes) {
		sums = append(sums, segment.Checksum(piece))
	}
	rd.sums.Add(b.Hash, sums)
}

// read returns a block with only the bytes of r, if their pieces can be verified on their own.
// After any failure the caller reads the whole block, which finds and records the cause.
func (rd pieceReader) read(h object.Hash, r blockapi.Range) (b blockapi.Block, ok bool) {
	sums, cached := rd.sums.Get(h)
	if !cached || r.Length > maxPieceRange {
		return b, false
	}
	known, found, err := rd.storage.Find(h)
	if err != nil || !found || known.Missing() || known.Encoding != blockapi.Plain || !r.Within(known.StoredBytes) {
		return b, false
	}

	start := r.Offset / pieceBytes * pieceBytes
	end := min((r.Offset+r.Length+pieceBytes-1)/pieceBytes*pieceBytes, known.StoredBytes)
	buf := rd.storage.Options.Buffers.Get(int(end - start))
	for at := start; at < end; at += pieceBytes {
		piece := segment.Location{
			Segment: known.Segment, Offset: known.Offset + at, StoredBytes: min(pieceBytes, end-at), Checksum: sums[at/pieceBytes],
		}
		if rd.storage.Volumes.Read(piece, buf[at-start:][:piece.StoredBytes]) != nil {
			rd.storage.Options.Buffers.Put(buf)
			return b, false
		}
	}

	copy(buf[:r.Length], buf[r.Offset-start:]) // the pool needs the start of the buffer
	return blockapi.Block{Hash: h, PlainBytes: known.PlainBytes, Data: buf[:r.Length]}, true
}
