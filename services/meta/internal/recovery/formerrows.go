package recovery

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"

	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/services/meta/internal/snapshot"
	"hangar.example/hangar.git/shared/blocks/segment"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// formerRows implements salvage.Rows.
type formerRows struct {
	base    *badgerkv.Store
	log     *segment.Log
	closer  io.Closer // of log
	damaged bool
}

// OpenFormerRows opens the directory of a metadata node that no longer runs, and replays its journal.
// If the journal is corrupt, the rows in the database are still read.
func OpenFormerRows(dir string) (salvage.Rows, error) {
	const reserve = 1 << 20 // nothing is written but the replay
	base, err := badgerkv.Open(filepath.Join(dir, snapshot.RowsDir), badgerkv.Options{CacheBytes: 4 << 20, ReserveBytes: reserve, NoSync: true})
	if err != nil {
		return nil, err
	}

	files := filepath.Join(dir, snapshot.BodiesDir)
	store, err := journal.Open(files, base, journal.Options{Segments: segment.Options{ReserveBytes: reserve, ZeroAhead: 1}})
	if err == nil {
		return &formerRows{base: base, log: store.Log(), closer: store}, nil
	}
	if !NeedsRefill(err) {
		return nil, errors.Join(err, base.Close())
	}

	log, err := segment.Open(files, segment.Options{ReadOnly: true}, nil)
	if err != nil {
		return nil, errors.Join(err, base.Close())
	}
	return &formerRows{base: base, log: log, closer: log, damaged: true}, nil
}

func (f *formerRows) Close() error { return errors.Join(f.closer.Close(), f.base.Close()) }

func (f *formerRows) Scan(after metaapi.RowKey) (page salvage.Page, err error) {
	err = f.base.ViewRest(func(r kv.Reader) error {
		it := r.Iterate(record.TablePrefix(after.Table))
		defer it.Close()

		first := append(record.RowKey(after), 0)
		for more := it.Seek(first); more && len(page.Entries) < salvage.PageRows; more = it.Next() {
			key, err := record.ParseRowKey(it.Key())
			if err != nil {
				return err
			}
			value, err := it.Value()
			if err != nil {
				return err
			}
			row, err := record.Decode(value)
			if err != nil {
				return err
			}
			page.Entries = append(page.Entries, salvage.Entry{Key: salvage.KeyOf(key), Op: row.Op, Live: row.Value != nil})
		}
		return it.Err()
	})
	page.Damaged = f.damaged || len(f.base.Damage()) > 0
	return page, err
}

func (f *formerRows) Get(key metaapi.RowKey) (out salvage.Row, err error) {
	err = f.base.ViewRest(func(r kv.Reader) (err error) {
		if out.Low, err = lowMark(r, record.Slice(key.Bucket, key.Key)); err != nil {
			return err
		}
		value, found, err := r.Get(record.RowKey(key))
		if err != nil || !found {
			return err
		}
		row, err := record.Decode(bytes.Clone(value))
		if err != nil {
			return err
		}

		out.Op = row.Op
		out.Value = row.Value
		if row.BodyApart() {
			out.Value.Body = f.body(row)
			out.BodyLost = out.Value.Body == nil
		}
		return nil
	})
	return out, err
}

// body returns the body of a row from the segment files, or nil if it is unreadable.
func (f *formerRows) body(row *record.Row) []byte {
	data := make([]byte, row.Place.StoredBytes)
	if len(data) < row.BodyBytes || f.log.Read(row.Place, data) != nil {
		return nil
	}
	return data[len(data)-row.BodyBytes:]
}

// lowMark reads the low mark of a slice, before and after a split of the partitions.
func lowMark(r kv.Reader, slice uint16) (low register.Tag, err error) {
	value, found, err := r.Get(record.BitsKey())
	if err != nil || !found {
		return low, err
	}
	division, err := record.DecodeDivision(value)
	if err != nil {
		return low, err
	}

	for _, bits := range []uint8{division.Born, division.Bits} {
		value, found, err := r.Get(record.LowKey(division.Name(slice, bits)))
		if err != nil {
			return low, err
		}
		if !found {
			continue
		}
		tag, err := record.DecodeTag(value)
		if err != nil {
			return low, err
		}
		low = low.Max(tag)
	}
	return low, nil
}
