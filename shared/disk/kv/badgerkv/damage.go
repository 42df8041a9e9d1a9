package badgerkv

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/dgraph-io/badger/v4/y"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// damageFile lists the key ranges in which the store may have lost data.
	damageFile = "damage.json"
	// AsideDir is the subdirectory that keeps the original files of corrupt tables until their keys
	// have been recovered. A caller that recreates a store from scratch may also move the old files
	// into AsideDir.
	AsideDir     = "damaged"
	damageFormat = 1
)

// Damage is a key range in which the store may have lost data. For a key in a damaged range, the
// store knows neither the value nor whether the key exists, unless the key has been written since
// the loss.
type Damage struct {
	// File is the name of the corrupt file.
	File string `json:"file"`
	// The fields From and To are the first and the last key of the range. If To is nil, the range has
	// no upper bound.
	From []byte `json:"from"`
	To   []byte `json:"to"`
	// The field What describes the loss to an operator, if no single file is the cause.
	What string `json:"what,omitempty"`
	// Found is when the damage was detected.
	Found time.Time `json:"found"`
	// Filter is the Bloom filter of the corrupt table. A key that is not in the filter was not lost.
	// A nil filter matches all keys.
	Filter []byte `json:"filter,omitempty"`
	// Version is the highest Badger version that may have been lost. Version may be 0 until the store
	// is open.
	Version uint64 `json:"version"`
}

// mayHaveLost reports whether the newest value of a key may have been lost. The given version is
// the newest version of the key that the store still has, or 0 if the store lacks the key.
func (d *Damage) mayHaveLost(key []byte, version uint64) bool {
	return version <= d.Version && d.overlaps(key, key) && (d.Filter == nil || y.Filter(d.Filter).MayContain(y.Hash(key)))
}

// overlaps reports whether the damaged range overlaps the inclusive key range [from, to]. A nil
// upper bound means that the range is unbounded.
func (d *Damage) overlaps(from, to []byte) bool {
	return (d.To == nil || bytes.Compare(from, d.To) <= 0) && (to == nil || bytes.Compare(d.From, to) <= 0)
}

// Whole reports whether the damage covers all keys. A store with such damage has reverted to an
// earlier state, rather than being current with a gap.
func (d *Damage) Whole() bool { return len(d.From) == 0 && d.To == nil && d.Filter == nil }

// same reports whether d and o are equal, ignoring the field Found.
func (d *Damage) same(o *Damage) bool {
	return d.File == o.File && d.What == o.What && d.Version == o.Version && bytes.Equal(d.From, o.From) && bytes.Equal(d.To, o.To) && bytes.Equal(d.Filter, o.Filter)
}

// damages lists the damaged key ranges of a store. A list that readers can see is never modified,
// only replaced.
type damages []Damage

// at returns a damaged range in which the newest value of the key may have been lost, or nil.
func (l damages) at(key []byte, version uint64) *Damage {
	for i := range l {
		if l[i].mayHaveLost(key, version) {
			return &l[i]
		}
	}
	return nil
}

// between returns a damaged range that overlaps the given key range, or nil.
func (l damages) between(from, to []byte) *Damage {
	for i := range l {
		if l[i].overlaps(from, to) {
			return &l[i]
		}
	}
	return nil
}

// with returns a copy of the list with the given ranges added, skipping duplicates.
func (l damages) with(more ...Damage) damages {
	all := append(damages(nil), l...)
	for _, d := range more {
		if !slices.ContainsFunc(all, func(known Damage) bool { return known.same(&d) }) {
			all = append(all, d)
		}
	}
	return all
}

// loadDamage reads damageFile in dir. A missing file means no damage.
func loadDamage(dir string) (damages, error) {
	var file struct {
		Format int     `json:"format"`
		Damage damages `json:"damage"`
	}
	err := readJSON(filepath.Join(dir, damageFile), &file)
	if err == nil && file.Format > damageFormat {
		err = fault.New(fault.Invalid, "%s has format %d, but this version supports %d", damageFile, file.Format, damageFormat)
	}
	return file.Damage, err
}

// save writes the list of damaged ranges durably. If the list is empty, save removes damageFile and
// AsideDir instead.
func (l damages) save(dir string) error {
	if len(l) == 0 {
		err := os.Remove(filepath.Join(dir, damageFile))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		return errors.Join(err, os.RemoveAll(filepath.Join(dir, AsideDir)), atomicfile.Sync(dir))
	}
	return writeJSON(filepath.Join(dir, damageFile), map[string]any{"format": damageFormat, "damage": l})
}

// readJSON decodes a file into v. If the file does not exist, v is left unchanged.
func readJSON(path string, v any) error {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if badgerfile.Inaccessible(err) {
		return openError(filepath.Dir(path), err)
	}
	if err == nil {
		err = json.Unmarshal(b, v)
	}
	return fault.Wrap(fault.Corrupt, err, "%s", path)
}

func writeJSON(path string, v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return atomicfile.Write(path, b)
}

// Damage returns the damaged key ranges that have not been repaired yet, or nil.
func (s *Store) Damage() []Damage {
	if l := s.damage.Load(); l != nil {
		return *l
	}
	return nil
}

// Lost reports whether a key that the store does not have may have been lost.
func (s *Store) Lost(key []byte) bool {
	l := s.damage.Load()
	return l != nil && l.at(key, 0) != nil
}

// Forget deletes the surviving values in a damaged range that have not been rewritten since the
// loss, because these values may be older than the lost values. Until Mended is called, only
// ViewRest sees the deletions. Errors: the errors of View, and Internal.
func (s *Store) Forget(d Damage) error {
	from := d.From
	for {
		var keys [][]byte
		err := s.ViewRest(func(r kv.Reader) error {
			it := r.Iterate(nil)
			defer it.Close()
			for more := it.Seek(from); more && len(keys) < rewriteBatchKeys && d.overlaps(it.Key(), it.Key()); more = it.Next() {
				from = append(bytes.Clone(it.Key()), 0)
				keys = append(keys, from[:len(from)-1])
			}
			return it.Err()
		})
		if err != nil || len(keys) == 0 {
			return err
		}

		if err := s.forget(&d, keys); err != nil {
			return fault.Wrap(fault.Internal, err, "commit to %s", s.dir)
		}
	}
}

func (s *Store) forget(d *Damage, keys [][]byte) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.using.RUnlock()

	s.committing.Lock()
	defer s.committing.Unlock()

	err := s.update(func(r *reader) (bytes int, err error) {
		for _, key := range keys {
			item, err := r.item(key)
			if item != nil && d.mayHaveLost(key, item.Version()) {
				bytes += len(key) + 128
				err = r.txn.Delete(key)
			}
			if err != nil {
				return 0, err
			}
		}
		return bytes, nil
	})
	if err != nil {
		return err
	}
	return s.persistCommit()
}

// Distrust records that the store may have lost any key. The method is for callers with outside
// evidence that the store was rolled back or is incomplete. The argument describes the problem to
// an operator. Errors: Internal.
func (s *Store) Distrust(what string) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.using.RUnlock()
	d := Damage{What: what, Found: time.Now(), Version: s.db.Load().MaxVersion()}
	s.damaging.Lock()
	defer s.damaging.Unlock()
	s.opt.Log.Error("a store may have lost data", "dir", s.dir, "what", what)
	return s.setDamage(damages(s.Damage()).with(d))
}

// Mended calls Forget, and then marks the damaged range as repaired. The caller must have rewritten
// the lost keys, or accepted their loss. Errors: the errors of Forget and Accept; after an error
// the range remains damaged.
func (s *Store) Mended(d Damage) error {
	if err := s.Forget(d); err != nil {
		return err
	}
	return s.Accept(d)
}

// Accept marks a damaged range as repaired, and accepts the surviving values in the range as
// current. Errors: Internal; after an error the range remains damaged.
func (s *Store) Accept(d Damage) error {
	s.damaging.Lock()
	defer s.damaging.Unlock()
	rest := slices.DeleteFunc(slices.Clone(s.Damage()), func(other Damage) bool { return other.same(&d) })
	return s.setDamage(rest)
}

// setDamage saves the list of damaged ranges durably, and then publishes the list to readers. The
// caller holds the mutex s.damaging.
func (s *Store) setDamage(l damages) error {
	if err := l.save(s.dir); err != nil {
		return fault.Wrap(fault.Internal, err, "cannot write %s", filepath.Join(s.dir, damageFile))
	}
	if len(l) == 0 {
		s.damage.Store(nil)
	} else {
		s.damage.Store(&l)
	}
	return nil
}

// lostError returns the error for a read that touches a damaged range.
func (s *Store) lostError(d *Damage) error {
	return fault.New(fault.Corrupt, "%s was damaged: the requested keys may have been lost", filepath.Join(s.dir, d.File))
}

// String describes the damage to an operator.
func (d Damage) String() string {
	if d.What != "" {
		return fmt.Sprintf("%s, found on %s", d.What, d.Found.UTC().Format(time.DateTime))
	}
	return fmt.Sprintf("%s lost data, found on %s", d.File, d.Found.UTC().Format(time.DateTime))
}
