package migrate

import (
	"errors"
	"iter"
	"maps"
	"os"
	"slices"

	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
)

// stateIndex maps object keys to their encoded pairs. It is in memory while it is small, and otherwise in
// a scratch database. After finish it is read-only, and safe for concurrent use.
type stateIndex struct {
	dir string
	// memory has the entries that are not in the database. A deletion is an empty value.
	memory       map[string][]byte
	bytes, limit int
	sorted       []string
	database     kv.Store // nil until memory has exceeded the limit
}

const (
	indexMemoryBytes, indexEntryBytes = 32 << 20, 96
	indexBatchBytes                   = 128 << 10
)

func newStateIndex(dir string) *stateIndex {
	return &stateIndex{dir: dir, memory: map[string][]byte{}, limit: indexMemoryBytes}
}

// set replaces an entry, or deletes it if the value is empty.
func (x *stateIndex) set(key string, value []byte) error {
	x.memory[key] = value
	x.bytes += len(key) + len(value) + indexEntryBytes
	if x.bytes < x.limit || x.dir == "" {
		return nil
	}
	return x.spill()
}

// spill moves the entries from memory to the database.
func (x *stateIndex) spill() error {
	if x.database == nil {
		if err := errors.Join(os.RemoveAll(x.dir), os.MkdirAll(x.dir, 0o700)); err != nil {
			return err
		}
		database, err := badgerkv.Open(x.dir, badgerkv.Options{MemTableBytes: 4 << 20, CacheBytes: 4 << 20, ReserveBytes: 32 << 20, NoSync: true})
		if err != nil {
			return err
		}
		x.database = database
	}

	batch := new(kv.Batch)
	for _, key := range slices.Sorted(maps.Keys(x.memory)) {
		value := x.memory[key]
		batch.Add(kv.Op{Key: []byte("o" + key), Value: value, Delete: len(value) == 0})
		if batch.Bytes() < indexBatchBytes {
			continue
		}
		if err := x.database.Commit(batch); err != nil {
			return err
		}
		batch = new(kv.Batch)
	}
	clear(x.memory)
	x.bytes = 0
	return x.database.Commit(batch)
}

// finish ends the changes.
func (x *stateIndex) finish() error {
	if x.database != nil {
		return x.spill()
	}
	maps.DeleteFunc(x.memory, func(_ string, value []byte) bool { return len(value) == 0 })
	x.sorted = slices.Sorted(maps.Keys(x.memory))
	return nil
}

// get returns an entry, which is empty if there is none.
func (x *stateIndex) get(key string) (value []byte, err error) {
	if x.database == nil {
		return x.memory[key], nil
	}
	err = x.database.View(func(r kv.Reader) error {
		stored, _, err := r.Get([]byte("o" + key))
		value = slices.Clone(stored)
		return err
	})
	return value, err
}

// keys yields the keys in order.
func (x *stateIndex) keys() iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, key := range x.sorted {
			if !yield(key, nil) {
				return
			}
		}
		if x.database == nil {
			return
		}

		err := x.database.View(func(r kv.Reader) error {
			it := r.Iterate([]byte("o"))
			defer it.Close()
			for it.Next() {
				if !yield(string(it.Key()[1:]), nil) {
					return nil
				}
			}
			return it.Err()
		})
		if err != nil {
			yield("", err)
		}
	}
}

func (x *stateIndex) close() error {
	if x.database == nil {
		return nil
	}
	return errors.Join(x.database.Close(), os.RemoveAll(x.dir))
}
