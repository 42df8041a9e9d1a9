package register

// evictionLog is an in-memory extension of State.Ring, the short list of overwritten operations
// that each row stores. The log records the operations that were evicted from any State.Ring since
// the replica started. With the log, a coordinator can learn whether its write was accepted even
// after many other writes to the row. For an evicted operation that the log does not cover, the
// replica answers that the operation may have been accepted.
type evictionLog struct {
	room       int
	young, old evictions
}

// evictions is one half of the evictionLog: when the newer half is full, the older half is
// discarded. Rows are identified by a numeric id.
type evictions struct {
	// floors holds, for each row, the highest operation id that may have been evicted without being
	// recorded in the map `tags`.
	floors map[uint64]Tag
	tags   map[eviction]Tag // the last ballot under which the evicted operation was accepted
}

type eviction struct {
	row uint64
	op  Tag
}

// evictionLogRoom is the number of evicted operations that each half of the evictionLog holds. Both
// halves together take about 25 MiB.
const evictionLogRoom = 1 << 16

// covers reports whether e has recorded all operations evicted from a row with ids between
// e.floors[row] and the given State.Floor of the row.
func (e *evictions) covers(row uint64, floor Tag) bool {
	_, ok := e.tags[eviction{row, floor}]
	return ok || floor.Compare(e.floors[row]) <= 0
}

// recordEviction records that an operation was evicted from a row's State.Ring. The parameter
// `before` is the State.Floor that the row had prior to the eviction.
func (p *Promises) recordEviction(row uint64, a Accepted, before Tag) {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := &p.evicted
	if len(m.young.tags) >= m.room || m.young.tags == nil {
		m.young, m.old = evictions{map[uint64]Tag{}, map[eviction]Tag{}}, m.young
	}
	if _, ok := m.young.floors[row]; !ok || !m.young.covers(row, before) {
		m.young.floors[row] = before
	}
	one := eviction{row, a.Op}
	m.young.tags[one] = m.young.tags[one].Max(a.Tag)
}

// seen looks up an operation in the evictionLog, and returns the same results as State.seen. It is
// called for operations with ids at or below the row's State.Floor, because the row itself may no
// longer list such operations.
func (p *Promises) seen(row uint64, op, floor Tag) (bool, Tag) {
	p.mu.RLock()
	defer p.mu.RUnlock()

	for _, e := range [...]*evictions{&p.evicted.young, &p.evicted.old} {
		lowest, some := e.floors[row]
		if !some {
			continue
		}
		if tag, ok := e.tags[eviction{row, op}]; ok {
			return true, tag
		}
		if !e.covers(row, floor) {
			break
		}

		if floor = lowest; floor.Less(op) {
			return false, Tag{}
		}
	}
	return true, Tag{}
}
