package segment

import (
	"bytes"
	"errors"
	"io"

	"hangar.example/hangar.git/shared/domain/fault"
)

// scan walks the records of s from offset from to size, or to where nothing but
// zeros follows if the file is padded with them. It returns the end of the last
// record that visit took without error. Errors: Corrupt for what is no record,
// Internal when the file cannot be read, or that of visit.
func scan(s *file, from, size int64, visit func(Entry) error) (end int64, err error) {
	var h [recordHeader]byte
	for end = from; end < size; {
		if size-end < recordHeader {
			if s.padded && onlyZeros(s, end, size) {
				return end, nil
			}
			return end, fault.New(fault.Corrupt, "%s: %d stray bytes at the end", s.path, size-end)
		}
		if err := readFull(s, h[:], end); err != nil {
			return end, err
		}
		e, err := parseHeader(s.id, end, h[:])
		if err != nil && s.padded && onlyZeros(s, end, size) {
			return end, nil
		}
		if err != nil {
			return end, fault.Wrap(fault.Corrupt, err, "%s at %d", s.path, end)
		}
		if e.End() > size {
			return end, fault.New(fault.Corrupt, "%s at %d: the record is truncated", s.path, end)
		}
		if err := visit(e); err != nil {
			return end, err
		}
		end = e.End()
	}
	return end, nil
}

// onlyZeros reports whether the file has nothing but zeros between two offsets.
func onlyZeros(s *file, from, to int64) bool {
	buf := make([]byte, min(to-from, int64(len(zeros))))
	for from < to {
		piece := buf[:min(to-from, int64(len(buf)))]
		if readFull(s, piece, from) != nil || !isZero(piece) {
			return false
		}
		from += int64(len(piece))
	}
	return true
}

// isZero reports whether a piece of up to the length of zeros has nothing else.
func isZero(piece []byte) bool { return bytes.Equal(piece, zeros[:len(piece)]) }

// read fills buf with the data at loc and checks it.
func (s *file) read(loc Location, buf []byte) error {
	if err := readFull(s, buf, loc.Offset); err != nil {
		return err
	}
	return s.check(loc, Checksum(buf))
}

func (s *file) check(loc Location, sum uint64) error {
	if sum != loc.Checksum {
		return fault.New(fault.Corrupt, "%s at %d: data does not match its checksum", s.path, loc.Offset)
	}
	return nil
}

// readFull reads all of buf. A file that ends too early is Corrupt, and a read error is Internal.
func readFull(s *file, buf []byte, offset int64) error {
	n, err := s.f.ReadAt(buf, offset)
	switch {
	case n == len(buf):
		return nil
	case errors.Is(err, io.EOF):
		return fault.New(fault.Corrupt, "%s: ends before %d", s.path, offset+int64(len(buf)))
	default:
		return fault.Wrap(fault.Internal, err, "read %s", s.path)
	}
}
