package badgerkv

import (
	"bytes"

	"github.com/dgraph-io/badger/v4"

	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Iterate implements kv.Reader.
func (r *reader) Iterate(prefix []byte) kv.Iterator { return r.iterateSince(prefix, 0) }

// IterateChanged implements kv.ChangeReader. Each commit has the next version number, and Badger
// does not read tables that hold only older versions.
func (r *reader) IterateChanged(prefix []byte, commits uint64) (kv.Iterator, bool) {
	latest := r.txn.ReadTs()
	if latest <= commits {
		return nil, false
	}
	return r.iterateSince(prefix, latest-commits), true
}

// iterateSince iterates over the keys with a version above the given one.
func (r *reader) iterateSince(prefix []byte, version uint64) kv.Iterator {
	i := r.newIterator(prefix, badger.IteratorOptions{Prefix: prefix, SinceTs: version})
	i.mover = &forwardMover{it: i.it, prefix: prefix}
	return i
}

// IterateReverse implements kv.Reader.
func (r *reader) IterateReverse(prefix []byte) kv.Iterator {
	i := r.newIterator(prefix, badger.IteratorOptions{Reverse: true})
	i.mover = &reverseMover{forwardMover{it: i.it, prefix: prefix}}
	return i
}

func (r *reader) newIterator(prefix []byte, opt badger.IteratorOptions) *iterator {
	i := &iterator{reader: r, prefix: prefix, end: prefixEnd(prefix), reverse: opt.Reverse}
	i.check = scanCheck{checker: r.checker, misses: r.checker.misses.Load(), since: opt.SinceTs, reverse: opt.Reverse}
	i.it = r.txn.NewIterator(opt)
	i.last = bytes.Clone(prefix)
	if opt.Reverse {
		i.last = bytes.Clone(i.end)
	}
	return i
}

// mover moves a Badger iterator in one direction. Badger's iterators report no errors.
type mover interface {
	Next() bool
	Seek(key []byte) bool
}

// iterator adds error reporting to a Badger iterator. Iteration fails if it crosses a damaged key
// range, or if a table cannot be read.
type iterator struct {
	mover
	reader  *reader
	it      *badger.Iterator
	prefix  []byte
	end     []byte // prefixEnd(prefix)
	check   scanCheck
	reverse bool
	last    []byte // the previous position or seek target; nil means after all keys
	ended   bool
	err     error
}

func (i *iterator) Next() bool { return !i.ended && i.move(nil, false) }

func (i *iterator) Seek(key []byte) bool {
	start := key
	if bytes.Compare(key, i.prefix) < 0 {
		start = i.prefix
	} else if i.end != nil && bytes.Compare(key, i.end) > 0 {
		start = i.end
	}
	i.last = append(i.last[:0], start...)
	if i.last == nil {
		i.last = []byte{}
	}
	return i.move(key, true)
}

// move seeks to the given key if the flag `seek` is set, and otherwise advances by one entry.
func (i *iterator) move(key []byte, seek bool) (valid bool) {
	defer i.reader.recoverPanic(&i.err)
	switch {
	case i.err != nil:
		return false
	case i.reader.store.closing.Load():
		i.err = i.reader.fail(fault.New(fault.Unavailable, "%s is being repaired", i.reader.store.dir))
		return false
	}

	before := failedReads.count.Load()
	if seek {
		valid = i.mover.Seek(key)
	} else {
		valid = i.mover.Next()
	}
	if failedReads.failedSince(before) {
		i.err = i.reader.fail(i.reader.store.unreadableTable())
		return false
	}
	i.ended = !valid
	i.err = i.checkMove(valid, seek)
	return valid && i.err == nil
}

// checkMove verifies the range between the previous and the current position.
func (i *iterator) checkMove(valid, seek bool) error {
	at := i.prefix
	switch {
	case valid:
		at = i.Key()
	case !i.reverse:
		at = i.end
	}

	from, to := i.last, at
	if i.reverse {
		from, to = at, i.last
	}
	if d := i.reader.lost.between(from, to); d != nil {
		return i.reader.store.lostError(d)
	}

	if seek || i.check.set == nil || i.check.reaches(at) {
		if err := i.check.cross(from, to); err != nil {
			return i.reader.checkFailed(err)
		}
	}
	i.last = append(i.last[:0], at...)
	return nil
}

func (i *iterator) Key() []byte            { return i.it.Item().Key() }
func (i *iterator) Value() ([]byte, error) { return valueOf(i.it.Item()) }
func (i *iterator) Err() error             { return i.err }
func (i *iterator) Close()                 { i.it.Close() }

// prefixEnd returns the first key after all keys with the prefix, or nil if no such key exists.
func prefixEnd(prefix []byte) []byte {
	for n := len(prefix); n > 0; n-- {
		if prefix[n-1] != 0xff {
			end := bytes.Clone(prefix[:n])
			end[n-1]++
			return end
		}
	}
	return nil
}

// forwardMover moves from the first key of a prefix to the last.
type forwardMover struct {
	it      *badger.Iterator
	prefix  []byte
	started bool
}

func (i *forwardMover) Next() bool {
	if !i.started {
		return i.Seek(i.prefix)
	}
	if i.it.Valid() {
		i.it.Next()
	}
	return i.it.Valid()
}

func (i *forwardMover) Seek(key []byte) bool {
	if string(key) < string(i.prefix) {
		key = i.prefix
	}
	i.started = true
	i.it.Seek(key)
	return i.it.Valid()
}

// reverseMover moves from the last key of a prefix to the first, and checks the prefix without
// Badger's help. With Badger's Prefix option, a position just after the prefix could not be
// distinguished from an exhausted iterator.
type reverseMover struct{ forwardMover }

func (i *reverseMover) valid() bool { return i.it.ValidForPrefix(i.prefix) }

func (i *reverseMover) Next() bool {
	switch {
	case !i.started:
		return i.last()
	case i.valid():
		i.it.Next()
	}
	return i.valid()
}

// last moves to the last key of the prefix.
func (i *reverseMover) last() bool {
	i.started = true
	end := prefixEnd(i.prefix)
	i.it.Seek(end)
	if i.it.Valid() && len(end) > 0 && bytes.Equal(i.it.Item().Key(), end) {
		i.it.Next()
	}
	return i.valid()
}

func (i *reverseMover) Seek(key []byte) bool {
	if bytes.Compare(key, i.prefix) > 0 && !bytes.HasPrefix(key, i.prefix) {
		return i.last()
	}
	i.started = true
	if len(key) == 0 { // Badger treats an empty key as the end of all keys
		i.it.Seek([]byte{0})
		return i.it.Valid() && len(i.it.Item().Key()) == 0
	}
	i.it.Seek(key)
	return i.valid()
}
