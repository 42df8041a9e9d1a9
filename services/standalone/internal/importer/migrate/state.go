package migrate

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"

	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/wire/remote"
)

// State holds the versions that a bucket of Hangar and a bucket of another store last agreed on. See
// docs/format/import.md. A nil *State is empty and saves nothing.
//
// A State that is lost or outdated is safe: the target follows the source only where it still has
// the recorded value, so the other differences are reported.
type State struct {
	store kv.Store
	// back says that Hangar is the source. The stored pairs do not depend on the direction.
	back bool
	// complete says that an earlier run has compared every object.
	complete bool
}

// pair is a version in the source with its copy. All fields are digests, and 0 means absent.
type pair struct {
	Source, Target uint64
	// Headers identifies the source's headers and metadata, if the version was so new that another write
	// could still get the same time.
	Headers uint64
	Guards  guards
}

// guards are the attributes of a version that can change after it was written.
type guards struct{ Tags, Retention, Hold uint64 }

const (
	objectPrefix, completeKey = "o", "complete"
	// maxPairs keeps the entry of an object below kv.MaxValueBytes. Older versions are matched anew in
	// each run.
	maxPairs = 10_000
)

// OpenState opens or creates the State in a directory.
func OpenState(dir string, back bool) (*State, error) {
	store, err := badgerkv.Open(dir, badgerkv.Options{MemTableBytes: 4 << 20, CacheBytes: 4 << 20, ReserveBytes: 32 << 20, NoSync: true})
	if err != nil {
		return nil, err
	}

	s := &State{store: store, back: back}
	err = store.View(func(r kv.Reader) (err error) {
		_, s.complete, err = r.Get([]byte(completeKey))
		return err
	})
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	return s, nil
}

func (s *State) close() error {
	if s == nil {
		return nil
	}
	return s.store.Close()
}

func (s *State) isComplete() bool { return s != nil && s.complete }

func (s *State) markComplete() error {
	if s == nil || s.complete {
		return nil
	}
	var b kv.Batch
	b.Set([]byte(completeKey), []byte{1})
	return s.store.Commit(&b)
}

// load returns the pairs of an object.
func (s *State) load(key string) (pairs []pair, err error) {
	if s == nil {
		return nil, nil
	}
	err = s.store.View(func(r kv.Reader) error {
		value, found, err := r.Get([]byte(objectPrefix + key))
		if err != nil || !found {
			return err
		}
		pairs = make([]pair, len(value)/binary.Size(pair{}))
		_, err = binary.Decode(value, binary.BigEndian, pairs)
		return err
	})
	return s.oriented(pairs), err
}

// save replaces the pairs of an object.
func (s *State) save(key string, pairs []pair) error {
	if s == nil {
		return nil
	}
	value, err := binary.Append(nil, binary.BigEndian, s.oriented(pairs[max(len(pairs)-maxPairs, 0):]))
	if err != nil {
		return err
	}
	var b kv.Batch
	b.Add(kv.Op{Key: []byte(objectPrefix + key), Value: value, Delete: len(pairs) == 0})
	return s.store.Commit(&b)
}

// oriented converts between stored pairs, in which Hangar is the target, and the pairs of this run.
func (s *State) oriented(pairs []pair) []pair {
	if !s.back {
		return pairs
	}
	swapped := make([]pair, len(pairs))
	for i, p := range pairs {
		swapped[i] = pair{Source: p.Target, Target: p.Source, Guards: p.Guards}
	}
	return swapped
}

// keys yields the keys of the objects in order, as of the start of the iteration.
func (s *State) keys() iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		if s == nil {
			return
		}
		err := s.store.View(func(r kv.Reader) error {
			it := r.Iterate([]byte(objectPrefix))
			defer it.Close()
			for it.Next() {
				if !yield(string(it.Key()[len(objectPrefix):]), nil) {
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

// shortDigest returns 64 bits that identify a text, and 0 for the empty text.
func shortDigest(text string) uint64 {
	if text == "" {
		return 0
	}
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}

// stamp identifies a write within an object: by its version id or, without one, by its listing.
func stamp(v *remote.Version) uint64 {
	if !replaceable(v) {
		return shortDigest("id " + v.ID)
	}
	return contentStamp(v)
}

// contentStamp is the stamp that a version has, or once had, as the null version.
func contentStamp(v *remote.Version) uint64 {
	if v.Marker {
		return shortDigest(fmt.Sprint("marker ", v.Modified.Unix()))
	}
	return shortDigest(fmt.Sprintf("object %d %d %s", v.Modified.Unix(), v.Size, v.ETag))
}

// replaceable reports whether another write can take the place of a version.
func replaceable(v *remote.Version) bool { return v.ID == "" || v.ID == record.NullVersion }
