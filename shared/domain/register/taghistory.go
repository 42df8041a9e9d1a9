package register

// tagHistory records the earlier ballots (Tags) under which a replica accepted an operation.
// Competing writers rewrite each other's values under new ballots, and a row stores only the latest
// ballot. A coordinator needs all ballots of its write to determine whether the write was
// committed.
//
// The tagHistory is bounded, and covers only the time since the replica started. A missing entry
// therefore proves nothing.
type tagHistory struct {
	room int
	// young and old are the two halves of the tagHistory: when the newer half is full, the older half
	// is discarded. Each half maps an operation and a ballot to the previous ballot under which the
	// operation was accepted, or to the zero Tag if there was no previous ballot.
	young, old map[Accepted]Tag
}

// tagHistoryRoom is the number of ballots that each half of the tagHistory holds. Both halves
// together take about 4 MiB.
const tagHistoryRoom = 1 << 14

// maxEarlier bounds the length of Reply.Earlier.
const maxEarlier = 32

// tagHistoryMaxAge is the age of an operation, in microseconds, beyond which its coordinator no
// longer asks for the outcome. Rewrites of older operations come from rebalancing or repair, and
// are not recorded in the tagHistory.
const tagHistoryMaxAge = 60_000_000

// firstTag reports whether the operation op was first sent under the given ballot. No replica can
// have accepted an operation under a ballot below its first one.
func firstTag(op, tag Tag) bool { return tag.Time == op.Time && tag.Node == op.Node }

// isRecentRewrite reports whether a request writes a recent operation under a ballot other than the
// operation's first ballot. The tagHistory records only such rewrites.
func isRecentRewrite(q *Request) bool {
	return q.Kind.Writes() && !firstTag(q.Row.Op, q.Row.Tag) && q.Row.Tag.Time-q.Row.Op.Time < tagHistoryMaxAge
}

// lastTaken returns the last ballot under which this replica accepted the operation op for a row,
// or the zero Tag if the replica never accepted op. The result `known` is false if the replica no
// longer has this information.
func (p *Promises) lastTaken(row uint64, st *State, low, op Tag) (at Tag, known bool) {
	seen, at := st.seen(op, low)
	if seen && at.IsZero() && low.Less(op) {
		seen, at = p.seen(row, op, st.Floor)
	}
	return at, !seen || !at.IsZero()
}

// recordTag records that the replica accepted an operation under the ballot now.Tag. The parameter
// `before` is the previous ballot under which the replica accepted the same operation.
func (p *Promises) recordTag(now Accepted, before Tag) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e := &p.tagHistory
	if len(e.young) >= e.room || e.young == nil {
		e.young, e.old = map[Accepted]Tag{}, e.young
	}
	e.young[now] = before
}

// earlierTags returns the ballots below the given ballot under which the operation op was accepted,
// in the form of Reply.Earlier.
func (p *Promises) earlierTags(op, at Tag) (tags []Tag) {
	p.mu.RLock()
	defer p.mu.RUnlock()

	for !at.IsZero() && len(tags) < maxEarlier {
		one := Accepted{op, at}
		tag, ok := p.tagHistory.young[one]
		if !ok {
			if tag, ok = p.tagHistory.old[one]; !ok {
				break
			}
		}
		tags = append(tags, tag)
		at = tag
	}
	return tags
}
