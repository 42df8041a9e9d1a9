package badgerkv

import (
	"bytes"

	"hangar.example/hangar.git/shared/disk/kv/badgerkv/badgerfile"
)

// scanCheck verifies the blocks that one iterator crosses: see crosscheck.go.
type scanCheck struct {
	checker *crossChecker
	set     *tableSet // nil until the first move
	misses  uint64    // a value that checker.misses had before the iterator was created
	since   uint64    // Badger skips the tables that have only older versions
	reverse bool

	// Until it reaches the key `horizon`, the iterator stays in blocks that were checked. If
	// `bounded` is false, no block is left to check.
	horizon  []byte
	bounded  bool
	verified map[uint64][2]int // by table, the first and last block of the latest verification
}

// reaches reports whether an iterator that steps to the key may have entered a further block. A nil
// key is after all keys.
func (c *scanCheck) reaches(key []byte) bool {
	if c.reverse {
		return c.bounded && bytes.Compare(key, c.horizon) <= 0
	}
	return c.bounded && (key == nil || bytes.Compare(key, c.horizon) >= 0)
}

// limit moves the horizon to the key, if the iterator reaches the key first.
func (c *scanCheck) limit(key []byte) {
	if !c.bounded || (bytes.Compare(key, c.horizon) > 0) == c.reverse {
		c.horizon = append(c.horizon[:0], key...)
		c.bounded = true
	}
}

// cross checks the inclusive range [from, to] that the iterator has just crossed, and sets the
// horizon. A nil upper bound means that the range is unbounded.
func (c *scanCheck) cross(from, to []byte) (err error) {
	if c.set == nil {
		if c.set, err = c.checker.tables(); err != nil {
			return err
		}
	}

	missed := c.checker.missedSince(c.misses)
	c.bounded = false
	for _, run := range c.set.runs {
		i := firstReaching(run, from)
		if c.reverse && i > 0 {
			c.limit(run[i-1].right)
		}

		for ; i < len(run) && (to == nil || bytes.Compare(run[i].left, to) <= 0); i++ {
			t := run[i]
			if t.maxVersion < c.since {
				continue
			}
			err := c.checker.use(t, func(index *badgerfile.Index) error { return c.crossTable(t.id, index, from, to, missed) })
			if err != nil {
				return err
			}
		}
		if !c.reverse && i < len(run) {
			c.limit(run[i].left)
		}
	}
	return nil
}

func (c *scanCheck) crossTable(id uint64, index *badgerfile.Index, from, to []byte, missed bool) error {
	first, last, err := index.Covering(from, to)
	if err == nil && c.reverse && to != nil {
		_, _, err = index.Covering(to, to) // the key that Badger has searched for
	}
	if err != nil {
		return err
	}

	switch {
	case c.reverse:
		if first > 0 {
			c.limit(index.FirstKey(first))
		}
		last = min(last+1, index.Blocks()-1) // a reverse seek goes forward first
	case last+1 < index.Blocks():
		c.limit(index.FirstKey(last + 1))
	}
	if !missed {
		return nil
	}

	blocks := [2]int{first, last}
	if done, ok := c.verified[id]; ok {
		if done[0] <= first && first <= done[1] {
			first = done[1] + 1
		}
		if done[0] <= last && last <= done[1] {
			last = done[0] - 1
		}
	}
	if first > last {
		return nil
	}

	if c.verified == nil {
		c.verified = make(map[uint64][2]int)
	}
	c.verified[id] = blocks
	return index.VerifyBlocks(first, last)
}
