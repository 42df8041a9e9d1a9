package migrate

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/wire/remote"
)

// State holds the versions that a bucket of Hangar and a bucket of another store last agreed on. See
// docs/format/import.md. A nil *State is empty and saves nothing.
//
// A State that is lost or outdated is safe: the target follows the source only where it still has
// the recorded value, so the other differences are reported.
//
// The store keeps the state as a log of changes. A run reads the log into an index, and appends its own
// changes. It handles each object once, so the index does not follow them.
type State struct {
	log   Log
	index *stateIndex
	// back says that Hangar is the source. The stored pairs do not depend on the direction.
	back bool
	// complete says that an earlier run has compared every object.
	complete bool
	// isNew says that the log was empty.
	isNew bool

	mu      sync.Mutex
	last    uint64    // the number of the last segment; guarded by mu
	pending []byte    // the entries for the next segment; guarded by mu
	flushed time.Time // guarded by mu
}

// Log is the durable form of a State.
type Log interface {
	// Read returns the next segments after the one with the given number.
	Read(ctx context.Context, after uint64) (adminv2.ImportLogPage, error)
	// Append durably stores a segment.
	Append(ctx context.Context, s adminv2.ImportSegment) error
	// Truncate deletes the segments up to the given number, the oldest first.
	Truncate(ctx context.Context, last uint64) error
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
	// completeKey is the key of the entry for State.complete. No object has it.
	completeKey = ""
	// A segment is written when it has segmentBytes, or with the first change after flushInterval.
	segmentBytes, flushInterval = 256 << 10, time.Second
	// maxPairs keeps the entry of an object within a segment. Older versions are matched again in each run.
	maxPairs  = 10_000
	pairBytes = 48
	// segmentCost is the number of entries that take as long to read as one more segment.
	segmentCost = 100
)

// OpenState reads the State from a log. A large state is indexed in the scratch directory, which is
// replaced, and later deleted.
func OpenState(ctx context.Context, log Log, scratch string, back bool) (*State, error) {
	s := &State{log: log, index: newStateIndex(scratch), back: back, flushed: time.Now()}
	cost, err := s.replay(ctx)
	if err == nil {
		err = s.compact(ctx, cost)
	}
	if err != nil {
		return nil, errors.Join(err, s.index.close())
	}
	s.isNew = s.last == 0
	return s, nil
}

// IsNew reports whether no earlier run has saved anything.
func (s *State) IsNew() bool { return s.isNew }

// replay reads the log into the index, and returns the cost of that in entries.
func (s *State) replay(ctx context.Context) (cost int, _ error) {
	for more := true; more; {
		page, err := s.log.Read(ctx, s.last)
		if err != nil {
			return 0, err
		}
		for _, segment := range page.Segments {
			entries, err := s.applySegment(segment.Data)
			if err != nil {
				return 0, fmt.Errorf("segment %d: %w", segment.Number, err)
			}
			s.last = segment.Number
			cost += entries + segmentCost
		}
		more = page.More
	}
	return cost, s.index.finish()
}

var errSegment = errors.New("it is corrupt")

func (s *State) applySegment(data []byte) (entries int, _ error) {
	for ; len(data) > 0; entries++ {
		key, rest, keyOK := cutField(data)
		value, rest, valueOK := cutField(rest)
		if !keyOK || !valueOK || len(value)%pairBytes != 0 {
			return 0, errSegment
		}
		data = rest
		if string(key) == completeKey {
			s.complete = true
		} else if err := s.index.set(string(key), value); err != nil {
			return 0, err
		}
	}
	return entries, nil
}

// cutField splits off a field that begins with its length.
func cutField(data []byte) (field, rest []byte, ok bool) {
	length, n := binary.Uvarint(data)
	if n <= 0 || length > uint64(len(data)-n) {
		return nil, nil, false
	}
	return data[n : n+int(length)], data[n+int(length):], true
}

// compact rewrites a log that consists mostly of outdated entries or tiny segments. It deletes the old
// segments only after the new ones are durable.
func (s *State) compact(ctx context.Context, cost int) error {
	const tolerated = 32 * segmentCost
	needed := tolerated
	for _, err := range s.index.keys() {
		if err != nil {
			return err
		}
		needed += 2
	}
	if cost <= needed {
		return nil
	}

	outdated := s.last
	for key, err := range s.index.keys() {
		if err != nil {
			return err
		}
		value, err := s.index.get(key)
		if err == nil {
			err = s.append(ctx, key, value)
		}
		if err != nil {
			return err
		}
	}
	if s.complete {
		if err := s.append(ctx, completeKey, nil); err != nil {
			return err
		}
	}
	if err := s.flush(ctx); err != nil {
		return err
	}
	return s.log.Truncate(ctx, outdated)
}

// append adds an entry to the log. It is durable after the next flush.
func (s *State) append(ctx context.Context, key string, value []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.pending)+len(value) > segmentBytes {
		if err := s.flush(ctx); err != nil {
			return err
		}
	}

	s.pending = append(binary.AppendUvarint(s.pending, uint64(len(key))), key...)
	s.pending = append(binary.AppendUvarint(s.pending, uint64(len(value))), value...)
	if time.Since(s.flushed) < flushInterval {
		return nil
	}
	return s.flush(ctx)
}

// flush writes the pending entries, also after an interruption. The caller must hold s.mu, or be the
// only user of s.
func (s *State) flush(ctx context.Context) error {
	if len(s.pending) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
	defer cancel()

	s.last++ // a failed append may have taken effect
	err := s.log.Append(ctx, adminv2.ImportSegment{Number: s.last, Data: s.pending})
	s.pending, s.flushed = nil, time.Now()
	return err
}

func (s *State) close(ctx context.Context) error {
	if s == nil {
		return nil
	}
	return errors.Join(s.flush(ctx), s.index.close())
}

func (s *State) isComplete() bool { return s != nil && s.complete }

func (s *State) markComplete(ctx context.Context) error {
	if s == nil || s.complete {
		return nil
	}
	return s.append(ctx, completeKey, nil)
}

// load returns the pairs that an object had at the start of the run.
func (s *State) load(key string) ([]pair, error) {
	if s == nil {
		return nil, nil
	}
	value, err := s.index.get(key)
	pairs := make([]pair, len(value)/pairBytes)
	for i := range pairs {
		field := func(n int) uint64 { return binary.BigEndian.Uint64(value[i*pairBytes+8*n:]) }
		pairs[i] = pair{Source: field(0), Target: field(1), Headers: field(2), Guards: guards{Tags: field(3), Retention: field(4), Hold: field(5)}}
	}
	return s.oriented(pairs), err
}

// save replaces the pairs of an object.
func (s *State) save(ctx context.Context, key string, pairs []pair) error {
	if s == nil {
		return nil
	}
	var value []byte
	for _, p := range s.oriented(pairs[max(len(pairs)-maxPairs, 0):]) {
		for _, field := range [...]uint64{p.Source, p.Target, p.Headers, p.Guards.Tags, p.Guards.Retention, p.Guards.Hold} {
			value = binary.BigEndian.AppendUint64(value, field)
		}
	}
	return s.append(ctx, key, value)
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

// keys yields the keys that had pairs at the start of the run, in order.
func (s *State) keys() iter.Seq2[string, error] {
	if s == nil {
		return func(func(string, error) bool) {}
	}
	return s.index.keys()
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
