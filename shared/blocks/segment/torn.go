package segment

import (
	"bytes"
	"encoding/binary"
	"errors"
	"log/slog"
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
)

// findTornEnd verifies the records between two offsets, ends the file's written part after the last intact
// one, and makes that part durable.
//
// Corrupt data may be a torn write or bit rot, so later records may have been acknowledged. They are kept,
// and their readers verify them. In an Ordered log, a record is valid only if all earlier ones are intact.
func (l *Log) findTornEnd(s *file, from, size int64) error {
	if err := l.inspectTail(s, from, size); err != nil {
		return err
	}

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
	if err != nil && !fault.Is(err, fault.Corrupt) {
		return err
	}

	s.written.Store(end)
	s.durable = end
	s.tornBytes = size - end
	return fault.Wrap(fault.StorageFull, s.f.Sync(), "sync %s", s.path)
}

// TruncateTorn removes the torn end that Open has found: see Options.KeepTorn. It must not run
// concurrently with other calls. Errors: StorageFull, Internal.
func (l *Log) TruncateTorn() error {
	s := l.active[0]
	if s == nil || s.tornBytes == 0 {
		return nil
	}

	end := s.written.Load()
	if !onlyZeros(s, end, end+s.tornBytes) { // preallocated zeros are expected
		l.opts.Log.Warn("truncating the torn end of a segment",
			slog.String("segment", s.id.name()), slog.Int64("kept", end), slog.Int64("cut", s.tornBytes))
	}
	if err := s.f.Truncate(end); err != nil {
		return fault.Wrap(fault.Internal, err, "truncate %s", s.path)
	}
	s.tornBytes = 0
	return fault.Wrap(fault.StorageFull, s.f.Sync(), "sync %s", s.path)
}

// SearchHeaders visits the intact record headers of a segment from an offset on. Unlike ScanFrom, it goes
// on behind a corrupt header and into the torn end. The search reads users' data, which can imitate a
// header, so the records that it finds must never be replayed. Errors: ErrGone, Corrupt, Internal.
func (l *Log) SearchHeaders(id ID, from int64, visit func(Entry)) error {
	s, err := l.acquire(id)
	if err != nil {
		return err
	}
	err = searchHeaders(s, max(from, fileHeader), s.written.Load()+s.tornBytes, visit)
	return errors.Join(err, s.release())
}

func searchHeaders(s *file, from, size int64, visit func(Entry)) error {
	magic := binary.BigEndian.AppendUint32(nil, recordMagic)
	buf := make([]byte, 4<<10)
	for size-from >= recordHeader {
		piece := buf[:min(size-from, int64(len(buf)))]
		if err := readFull(s, piece, from); err != nil {
			return err
		}

		if e, err := parseHeader(s.id, from, piece[:recordHeader]); err == nil {
			visit(e)
			from = e.End()
		} else if i := bytes.Index(piece[1:], magic); i >= 0 {
			from += int64(1 + i)
		} else {
			from += int64(len(piece) - len(magic) + 1) // the magic may span two pieces
		}
	}
	return nil
}
