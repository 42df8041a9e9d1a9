package segment

import (
	"bytes"
	"encoding/binary"

	"hangar.example/hangar.git/shared/domain/fault"
)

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
	return l.opts.CheckTorn(entries)
}

// findRecordMagic returns the next offset at which a record may start, or size. It skips unreadable pages.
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
