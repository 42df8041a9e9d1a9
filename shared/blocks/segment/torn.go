package segment

import (
	"bytes"
	"encoding/binary"
	"log/slog"
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
)

// intactEnd verifies the records between two offsets, and returns the end of the last one to keep.
//
// A record with corrupt data may be torn or may have rotted after its sync, so the records behind it
// may have been acknowledged. They are kept, and their readers verify them. In an Ordered log a record
// vouches for all earlier ones, so it cannot stay behind a bad one: see Options.CheckTorn.
func (l *Log) intactEnd(s *file, from, size int64) (int64, error) {
	end := from
	buf := make([]byte, 0, 64<<10)
	_, err := scan(s, from, size, func(e Entry) error {
		buf = slices.Grow(buf[:0], int(e.StoredBytes))
		err := s.read(e.Location, buf[:e.StoredBytes])
		if err == nil {
			end = e.End()
		}
		if fault.Is(err, fault.Corrupt) && !l.opts.Ordered {
			return nil
		}
		return err
	})
	if fault.Is(err, fault.Corrupt) {
		return end, nil
	}
	return end, err
}

// truncateTorn shortens a file of the given size to its written part, and makes that part durable.
func (l *Log) truncateTorn(s *file, size int64) error {
	end := s.written.Load()
	if !onlyZeros(s, end, size) { // preallocated zeros are expected
		if err := l.checkTorn(s, end, size); err != nil {
			return err
		}
		l.opts.Log.Warn("truncating the torn end of a segment",
			slog.String("segment", s.id.name()), slog.Int64("kept", end), slog.Int64("cut", size-end))
	}

	if end < size {
		if err := s.f.Truncate(end); err != nil {
			return fault.Wrap(fault.Internal, err, "truncate %s", s.path)
		}
	}
	return fault.Wrap(fault.StorageFull, s.f.Sync(), "sync %s", s.path)
}

// checkTorn passes the intact record headers between two offsets to Options.CheckTorn.
func (l *Log) checkTorn(s *file, from, size int64) error {
	if l.opts.CheckTorn == nil {
		return nil
	}

	var entries []Entry
	for from < size {
		end, err := scan(s, from, size, func(e Entry) error {
			entries = append(entries, e)
			return nil
		})
		if err == nil {
			break
		}
		if !fault.Is(err, fault.Corrupt) {
			return err
		}
		if from, err = findRecordMagic(s, end+1, size); err != nil {
			return err
		}
	}
	return l.opts.CheckTorn(l, entries)
}

// findRecordMagic returns the next offset at which a record may start, or size. It skips unreadable pages.
// The offset may lie in a user's data, so a record found there must never be replayed.
func findRecordMagic(s *file, from, size int64) (int64, error) {
	const page = 4096
	magic := binary.BigEndian.AppendUint32(nil, recordMagic)
	buf := make([]byte, page+len(magic)-1) // the magic may span two pages
	for ; from < size; from += page {
		piece := buf[:min(size-from, int64(len(buf)))]
		err := readFull(s, piece, from)
		if fault.Is(err, fault.Corrupt) {
			continue
		}
		if err != nil {
			return 0, err
		}
		if i := bytes.Index(piece, magic); i >= 0 {
			return from + int64(i), nil
		}
	}
	return size, nil
}
