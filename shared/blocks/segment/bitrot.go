package segment

import (
	"bytes"
	"errors"
	"log/slog"

	"hangar.example/hangar.git/shared/domain/fault"
)

// A bad record that no index remembers is either torn, and was never acknowledged, or has rotted since
// it was synced. Two kinds of evidence tell them apart. If one flipped bit explains the bad checksum,
// the record is corrected, which is safe in both cases. Otherwise a torn record shows zeros where its
// write did not arrive, and a record without them is corrupt.

const (
	// maxCorrectedBytes bounds the data in which a flipped bit is searched, which takes quadratic time.
	// Every redo record is smaller.
	maxCorrectedBytes = 20 << 10
	// sectorBytes is the least that a power loss takes from the middle of a write.
	sectorBytes = 512
)

// LooksTorn reports whether a write that arrived only in part may explain data with a bad checksum.
func LooksTorn(data []byte) bool {
	return data[len(data)-1] == 0 || bytes.Contains(data, zeros[:sectorBytes])
}

// InspectTail corrects flipped bits in the headers and small records of a segment from an offset on.
// The error is Corrupt if one of them remains bad and does not look torn, including a record that Open
// has truncated. InspectTail must not run concurrently with other calls. Other errors: ErrGone,
// StorageFull, Internal.
func (l *Log) InspectTail(id ID, from int64) error {
	s, err := l.acquire(id)
	if err != nil {
		return err
	}
	if s.rot == nil {
		err = l.inspectTail(s, max(from, fileHeader), s.written.Load())
	}
	return errors.Join(err, s.rot, s.release())
}

// inspectTail corrects the records between two offsets, and notes other corruption in s.rot.
func (l *Log) inspectTail(s *file, from, size int64) error {
	for size-from >= recordHeader {
		header := make([]byte, recordHeader)
		if err := readFull(s, header, from); err != nil {
			return err
		}

		e, err := parseHeader(s.id, from, header)
		if err != nil {
			corrected, failed := l.correct(s, from, header, func() bool {
				e, err = parseHeader(s.id, from, header)
				return err == nil
			})
			if !corrected {
				if header[0] != 0 && !LooksTorn(header) {
					s.rot = fault.New(fault.Corrupt, "%s at %d: a record header is corrupt", s.path, from)
				}
				return failed
			}
		}
		if e.End() > size {
			return nil
		}

		bad, err := l.inspectData(s, e.Location)
		if err != nil || bad && l.opts.Ordered { // an Ordered log ends at its first bad record
			return err
		}
		from = e.End()
	}
	return nil
}

// inspectData corrects the data of a small record, and reports whether it remains bad.
func (l *Log) inspectData(s *file, at Location) (bad bool, err error) {
	if at.StoredBytes > maxCorrectedBytes {
		return false, nil
	}
	data := make([]byte, at.StoredBytes)
	if err := readFull(s, data, at.Offset); err != nil {
		return false, err
	}
	intact := func() bool { return Checksum(data) == at.Checksum }
	if intact() {
		return false, nil
	}
	if !l.opts.Ordered && bytes.Contains(data, zeros[:sectorBytes]) {
		return true, nil // many records may be torn, and searching them all would delay the start
	}

	corrected, err := l.correct(s, at.Offset, data, intact)
	if !corrected && !LooksTorn(data) {
		s.rot = fault.New(fault.Corrupt, "%s at %d: a record is corrupt", s.path, at.Offset)
	}
	return !corrected, err
}

// correct searches for one bit whose inversion makes data intact, and corrects it in data and,
// durably, in the file.
func (l *Log) correct(s *file, offset int64, data []byte, intact func() bool) (corrected bool, err error) {
	if l.opts.ReadOnly {
		return false, nil
	}

	for bit := range 8 * len(data) {
		i, mask := bit/8, byte(1)<<(bit%8)
		data[i] ^= mask
		if !intact() {
			data[i] ^= mask
			continue
		}

		l.opts.Log.Warn("correcting a flipped bit in a segment", slog.String("segment", s.id.name()), slog.Int64("offset", offset+int64(i)))
		if _, err = s.f.WriteAt(data[i:i+1], offset+int64(i)); err == nil {
			err = s.f.Sync()
		}
		return err == nil, fault.Wrap(fault.StorageFull, err, "correct %s", s.path)
	}
	return false, nil
}
