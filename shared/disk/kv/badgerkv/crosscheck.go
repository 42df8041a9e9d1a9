package badgerkv

import (
	"bytes"
	"errors"
	"io/fs"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"

	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
)

// Badger treats a block with a corrupt checksum field as the end of its table, and trusts a table's
// index for as long as the table is open. A read would then miss a key, or return an older value. So
// before a read returns, this file verifies the blocks and indexes on which its result rests.
//
// A block in Badger's cache has passed its checksum, so blocks are verified only after a cache miss.
// The parts of an index that decide a read are verified each time. A table that a compaction has
// removed needs no check: see compaction.go.

// relistInterval is the longest time that reads from Badger's cache use one list of the tables. Any
// table that the list lacks was written, and verified by Badger, within that time.
const relistInterval = time.Second

// crossChecker verifies the reads of one open Badger database.
type crossChecker struct {
	db     *badger.DB
	dir    string
	misses atomic.Uint64 // a recent count of Badger's cache misses

	updating sync.Mutex
	set      atomic.Pointer[tableSet] // never nil; stored under updating
}

// tableSet is an immutable list of Badger's tables.
type tableSet struct {
	levels []badger.LevelInfo
	listed time.Time
	// Each run is sorted by key, and its tables do not overlap. A table of level 0 is a run of its own.
	runs [][]*checkedTable
	byID map[uint64]*checkedTable
}

// checkedTable is a table whose index is opened on first use.
type checkedTable struct {
	id, maxVersion uint64
	left, right    []byte

	mu     sync.RWMutex // guards the fields below
	index  *badgerfile.Index
	closed bool
}

func newCrossChecker(db *badger.DB, dir string) *crossChecker {
	c := &crossChecker{db: db, dir: dir}
	c.set.Store(&tableSet{})
	return c
}

// close releases all indexes. No read may be in progress.
func (c *crossChecker) close() (err error) {
	for _, t := range c.set.Swap(&tableSet{}).byID {
		err = errors.Join(err, t.close())
	}
	return err
}

// missedSince reports whether Badger may have read a block from a file since c.misses had the given
// value.
func (c *crossChecker) missedSince(misses uint64) bool {
	now := c.db.BlockCacheMetrics().Misses()
	if now != misses {
		c.misses.Store(now)
	}
	return now != misses
}

// tables returns Badger's current tables. Listing them is slow, so the sizes of the levels tell
// whether they have changed.
func (c *crossChecker) tables() (*tableSet, error) {
	if set := c.set.Load(); sameLevels(set.levels, c.db.Levels()) && time.Since(set.listed) < relistInterval {
		return set, nil
	}

	c.updating.Lock()
	defer c.updating.Unlock()
	old := c.set.Load()
	set := &tableSet{levels: c.db.Levels(), listed: time.Now(), byID: make(map[uint64]*checkedTable, len(old.byID))}
	if sameLevels(old.levels, set.levels) && set.listed.Sub(old.listed) < relistInterval {
		return old, nil // another read has listed them
	}

	infos := c.db.Tables() // sorted by level
	for i, info := range infos {
		t := old.byID[info.ID]
		if t == nil {
			t = &checkedTable{id: info.ID, maxVersion: info.MaxVersion, left: y.ParseKey(info.Left), right: y.ParseKey(info.Right)}
		}
		if i == 0 || info.Level == 0 || info.Level != infos[i-1].Level {
			set.runs = append(set.runs, nil)
		}
		set.runs[len(set.runs)-1] = append(set.runs[len(set.runs)-1], t)
		set.byID[t.id] = t
	}
	for _, run := range set.runs {
		slices.SortFunc(run, func(a, b *checkedTable) int { return bytes.Compare(a.left, b.left) })
	}
	c.set.Store(set)

	var err error
	for id, t := range old.byID {
		if set.byID[id] == nil {
			err = errors.Join(err, t.close())
		}
	}
	return set, err
}

func sameLevels(a, b []badger.LevelInfo) bool {
	return slices.EqualFunc(a, b, func(a, b badger.LevelInfo) bool { return a.NumTables == b.NumTables && a.Size == b.Size })
}

// firstReaching returns the position of the first table of a run that does not end before the key.
func firstReaching(run []*checkedTable, key []byte) int {
	return sort.Search(len(run), func(i int) bool { return bytes.Compare(run[i].right, key) >= 0 })
}

// get verifies the result of a point read: the version that Badger has found, or 0 if it found none.
// The parameter misses is a value that c.misses had before the read.
func (c *crossChecker) get(key []byte, version, misses uint64) (err error) {
	missed := c.missedSince(misses)
	set := c.set.Load()
	if missed || time.Since(set.listed) >= relistInterval {
		if set, err = c.tables(); err != nil {
			return err
		}
	}

	type candidate struct {
		table       *checkedTable
		first, last int // the blocks that may hold the key
	}
	candidates := make([]candidate, 0, 8)
	for _, run := range set.runs {
		i := firstReaching(run, key)
		if i == len(run) || bytes.Compare(run[i].left, key) > 0 || run[i].maxVersion < version {
			continue
		}
		err := c.use(run[i], func(index *badgerfile.Index) error {
			matches, err := index.MayContain(key)
			if !matches {
				return err
			}
			first, last, err := index.Covering(key, key)
			candidates = append(candidates, candidate{run[i], first, last})
			return err
		})
		if err != nil {
			return err
		}
	}
	if !missed || version > 0 && len(candidates) == 1 {
		return nil // Badger had the blocks in its cache, or has read the value from the only one
	}

	for _, t := range candidates {
		err := c.use(t.table, func(index *badgerfile.Index) error { return index.VerifyBlocks(t.first, t.last) })
		if err != nil {
			return err
		}
	}
	return nil
}

// use calls read with the index of a table, unless the table is gone. A file that another
// process has removed is still open in Badger, and is restored by rescue.
func (c *crossChecker) use(t *checkedTable, read func(*badgerfile.Index) error) error {
	err := badgerfile.Guarded(func() error {
		if err := t.openIndex(c.dir); err != nil {
			return err
		}
		t.mu.RLock()
		defer t.mu.RUnlock()
		if t.closed {
			return nil
		}
		return read(t.index)
	})
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if !slices.ContainsFunc(c.db.Tables(), func(info badger.TableInfo) bool { return info.ID == t.id }) {
		return t.close() // a compaction has truncated the file
	}
	return err
}

// openIndex opens the index, unless that was done before.
func (t *checkedTable) openIndex(dir string) (err error) {
	t.mu.RLock()
	done := t.closed || t.index != nil
	t.mu.RUnlock()
	if done {
		return nil
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed && t.index == nil {
		t.index, err = badgerfile.OpenIndex(table.NewFilename(t.id, dir))
	}
	return err
}

func (t *checkedTable) close() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	index := t.index
	t.index, t.closed = nil, true
	if index == nil {
		return nil
	}
	return index.Close()
}
