package store

import (
	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
)

// On a slow disk, a segment is also the write-ahead log of the index. An upload appends a redo record
// after its blocks, and one sync covers both. Its index commit then stays in an index.Buffer until
// another kind of commit follows, at the latest that of keepClock. After a crash, Open replays the
// redo records beyond each segment's indexed end.
//
// Only the main directory has redo records. Another directory can be lost without the index, which
// must then know all of its blocks.

// bufferedIndex is an Index whose reads and commits go through a Buffer.
type bufferedIndex struct {
	Index
	buffer *index.Buffer
}

// View implements kv.Store.
func (x bufferedIndex) View(read func(kv.Reader) error) error { return x.buffer.View(read) }

// Commit implements kv.Store.
func (x bufferedIndex) Commit(b *kv.Batch) error { return x.buffer.Commit(b) }

// noRedo is the location of the redo record of blocks that have none.
var noRedo segment.Location

// logRedo appends and syncs a redo record for blocks that were just appended, if they share an owner
// and a segment on a slow disk. Otherwise, and after an error, it returns noRedo. The caller syncs the
// blocks in any case, which reports a failed sync and costs nothing after a successful one.
func (w *Writer) logRedo(lane segment.Lane, records ...pending) segment.Location {
	first := records[0]
	log := w.log.MainLog(first.Segment)
	if log == nil || !log.Slow() || w.opts.Damaged() {
		return noRedo
	}

	redo := index.Redo{Owner: first.owner}
	for _, p := range records {
		if p.owner != first.owner || p.Segment != first.Segment {
			return noRedo
		}
		redo.Blocks = append(redo.Blocks, p.Entry)
	}

	at, err := log.AppendTo(lane, redo.Record())
	if err != nil {
		return noRedo
	}
	defer log.Settle(at)

	if at.Segment != first.Segment || log.Sync(at) != nil {
		return noRedo
	}
	return at
}

// wouldReplay reports whether a restart would reach a redo record. It runs within an update, so that
// the durable index cannot change before the commit.
func (w *Writer) wouldReplay(redo segment.Location) bool {
	durable := w.buffer.DurableUsage(redo.Segment)
	switch {
	case !durable.HasRedo:
		return false
	case durable.End > redo.Offset: // a later record was indexed first
		return false
	case durable.End <= w.sizesAtOpen[redo.Segment]: // a failed sync of an earlier process may have left a gap
		return false
	}
	return durable.LiveBlocks > 0 // otherwise the loss of the file would go unnoticed
}

// readRedo reads a redo record. It lists no blocks if its segment was full, and it began the next one.
func readRedo(at segment.Location, read func(segment.Location, []byte) error) (index.Redo, error) {
	data := make([]byte, at.StoredBytes)
	if err := read(at, data); err != nil {
		return index.Redo{}, err
	}

	redo, err := index.DecodeRedo(data)
	if err != nil || len(redo.Blocks) == 0 || redo.Blocks[0].Segment != at.Segment {
		return index.Redo{}, err
	}
	return redo, nil
}
