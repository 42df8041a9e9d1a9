package badgerkv

import (
	"cmp"
	"errors"
	"runtime/debug"
	"time"

	"github.com/dgraph-io/badger/v4"

	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
	"hangar.example/hangar.git/shared/domain/fault"
)

// View implements kv.Store. Reading a key that may have been lost returns Corrupt. View returns
// Unavailable if one of the callback's table reads failed, or a corrupt table of this store was
// found meanwhile. After Unavailable, the
// caller must discard the callback's results, because the callback may have missed keys.
func (s *Store) View(read func(kv.Reader) error) error { return s.view(read, false) }

// ViewRest is like View, but treats lost data as never written instead of returning Corrupt.
func (s *Store) ViewRest(read func(kv.Reader) error) error {
	return s.view(read, true)
}

func (s *Store) view(read func(kv.Reader) error, rest bool) error {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.using.RUnlock()
	// Turn an I/O error on a page of a memory-mapped table into a recoverable panic.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))

	before := s.containments.Load()
	r := s.newReader(false)
	defer r.txn.Discard()
	if l := s.damage.Load(); l != nil && !rest {
		r.lost = *l
	}

	err := read(r)
	if r.failed == nil && s.containments.Load() != before {
		r.failed = s.unreadableTable()
	}
	return cmp.Or(r.failed, err)
}

// unreadableTable requests a corruption scan, and returns the error for a read that may have missed keys.
func (s *Store) unreadableTable() error {
	s.requestScan()
	return fault.Wrap(fault.Unavailable, errUnreadable, "a table of %s could not be read", s.dir)
}

// reopenTimeout is how long a call waits while the store is being reopened.
const reopenTimeout = 10 * time.Second

// enter read-locks s.using before Badger is used, and the caller must call s.using.RUnlock. The
// method polls instead of queueing behind a waiting writer, so that a nested call times out rather
// than deadlocks.
func (s *Store) enter() error {
	if !s.using.TryRLock() {
		for began := time.Now(); !s.using.TryRLock(); time.Sleep(time.Millisecond) {
			if time.Since(began) > reopenTimeout {
				return fault.New(fault.Unavailable, "%s is being repaired", s.dir)
			}
		}
	}
	if s.db.Load() == nil {
		s.using.RUnlock()
		return fault.Wrap(fault.Unavailable, *s.failed.Load(), "%s could not be opened again", s.dir)
	}
	return nil
}

// reader reads one snapshot.
type reader struct {
	txn     *badger.Txn
	store   *Store
	checker *crossChecker
	lost    damages
	failed  error // the first read error
}

func (s *Store) newReader(update bool) *reader {
	return &reader{txn: s.db.Load().NewTransaction(update), store: s, checker: s.checker.Load()}
}

// checkFailed records and returns the error for a read that could not be verified.
func (r *reader) checkFailed(err error) error {
	if badgerfile.Inaccessible(err) {
		return r.fail(fault.Wrap(fault.Unavailable, err, "cannot verify a read"))
	}
	return r.fail(r.store.unreadableTable())
}

// fail records the first read error, and returns err.
func (r *reader) fail(err error) error {
	r.failed = cmp.Or(r.failed, err)
	return err
}

// recoverPanic converts a panic into an error and requests a corruption scan. Every method that
// reads a table defers recoverPanic.
func (r *reader) recoverPanic(err *error) {
	if p := recover(); p != nil {
		*err = r.fail(fault.Wrap(fault.Unavailable, errUnreadable, "a table of %s could not be read (%.200v)", r.store.dir, p))
		r.store.requestScan()
	}
}

// item returns the newest entry of a key, or nil if the store has none. It ignores damaged ranges.
func (r *reader) item(key []byte) (item *badger.Item, err error) {
	defer r.recoverPanic(&err)
	before, misses := failedReads.count.Load(), r.checker.misses.Load()
	found, err := r.txn.Get(key)
	if failedReads.failedSince(before) {
		return nil, r.fail(r.store.unreadableTable())
	}
	if err != nil && !errors.Is(err, badger.ErrKeyNotFound) {
		return nil, r.fail(fault.Wrap(fault.Internal, err, "get"))
	}
	if err := r.checker.get(key, versionOf(found), misses); err != nil {
		return nil, r.checkFailed(err)
	}
	return found, nil
}

// versionOf returns the version of an entry, or 0 for nil.
func versionOf(item *badger.Item) uint64 {
	if item == nil {
		return 0
	}
	return item.Version()
}

func (r *reader) Get(key []byte) (value []byte, found bool, err error) {
	item, err := r.item(key)
	if err != nil {
		return nil, false, err
	}
	if d := r.lost.at(key, versionOf(item)); d != nil {
		return nil, false, r.store.lostError(d)
	}
	if item == nil {
		return nil, false, nil
	}
	v, err := valueOf(item)
	return v, err == nil, err
}

// valueOf returns the value without copying it. The slice is valid until the transaction ends or
// the iterator moves.
func valueOf(item *badger.Item) (v []byte, err error) {
	err = item.Value(func(b []byte) error {
		v = b
		return nil
	})
	return v, fault.Wrap(fault.Corrupt, err, "read value")
}
