package index

import (
	"bytes"
	"slices"

	"hangar.example/hangar.git/shared/disk/kv"
)

// overlay is a snapshot with newer values laid over it.
type overlay struct {
	base kv.Reader
	ops  []kv.Op // in key order, without deletions
}

func search(ops []kv.Op, key []byte) (position int, found bool) {
	return slices.BinarySearchFunc(ops, key, func(op kv.Op, key []byte) int { return bytes.Compare(op.Key, key) })
}

// Get implements kv.Reader.
func (o overlay) Get(key []byte) (value []byte, found bool, err error) {
	if i, found := search(o.ops, key); found {
		return o.ops[i].Value, true, nil
	}
	return o.base.Get(key)
}

// Iterate implements kv.Reader.
func (o overlay) Iterate(prefix []byte) kv.Iterator {
	return &mergingIterator{Iterator: o.base.Iterate(prefix), ops: o.withPrefix(prefix), direction: 1}
}

// IterateReverse implements kv.Reader.
func (o overlay) IterateReverse(prefix []byte) kv.Iterator {
	ops := slices.Clone(o.withPrefix(prefix))
	slices.Reverse(ops)
	return &mergingIterator{Iterator: o.base.IterateReverse(prefix), ops: ops, direction: -1}
}

func (o overlay) withPrefix(prefix []byte) []kv.Op {
	from, _ := search(o.ops, prefix)
	to := from
	for to < len(o.ops) && bytes.HasPrefix(o.ops[to].Key, prefix) {
		to++
	}
	return o.ops[from:to]
}

// mergingIterator merges the iterator of a snapshot with the values of an overlay.
type mergingIterator struct {
	kv.Iterator
	ops       []kv.Op // in the order of iteration
	direction int     // 1, or -1 in reverse

	next               int // the first of ops that was not passed
	started, baseValid bool
	// inBase and inOps say which sources have the current key.
	inBase, inOps bool
}

// Next implements kv.Iterator.
func (m *mergingIterator) Next() bool {
	if m.inBase || !m.started {
		m.baseValid = m.Iterator.Next()
	}
	if m.inOps {
		m.next++
	}
	return m.pick()
}

// Seek implements kv.Iterator.
func (m *mergingIterator) Seek(key []byte) bool {
	m.baseValid = m.Iterator.Seek(key)
	m.next, _ = slices.BinarySearchFunc(m.ops, key, m.compare)
	return m.pick()
}

func (m *mergingIterator) compare(op kv.Op, key []byte) int {
	return m.direction * bytes.Compare(op.Key, key)
}

// pick makes the earlier key of the two sources the current one.
func (m *mergingIterator) pick() bool {
	m.started = true
	m.inBase = m.baseValid
	m.inOps = m.next < len(m.ops) && m.Err() == nil
	if m.inBase && m.inOps {
		order := m.compare(m.ops[m.next], m.Iterator.Key())
		m.inBase = order >= 0
		m.inOps = order <= 0
	}
	return m.inBase || m.inOps
}

// Key implements kv.Iterator.
func (m *mergingIterator) Key() []byte {
	if m.inOps {
		return m.ops[m.next].Key
	}
	return m.Iterator.Key()
}

// Value implements kv.Iterator.
func (m *mergingIterator) Value() ([]byte, error) {
	if m.inOps {
		return m.ops[m.next].Value, nil
	}
	return m.Iterator.Value()
}
