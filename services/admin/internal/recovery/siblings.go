package recovery

import (
	"slices"

	"hangar.example/hangar.git/shared/domain/causal"
	"hangar.example/hangar.git/shared/rows/record"
)

// This file joins the values of a K2V item. It does no I/O.
//
// All gateways write through one causal node, so an item's vector cannot show that two sides have written
// without seeing each other, and causal.Merge would discard the earlier value. A write is identified by
// its time instead. A restored value gets a causal node of its own, whose id is that time. No earlier
// causality token covers that node, and a repeated merge recognizes it even after a client has replaced
// the value.

// maxItemNodes leaves room for the gateways' own node in a causality token.
const maxItemNodes = 127

// hasValue reports whether the write with the given time is among the item's values.
func (h *history) hasValue(time uint64) bool {
	return slices.ContainsFunc(h.values, func(e causal.Entry) bool {
		return slices.ContainsFunc(e.Dots, func(d causal.Dot) bool { return d.Time == time })
	})
}

// hasReplaced reports whether the item proves that it had the write with the given time, and has replaced it.
func (h *history) hasReplaced(time uint64) bool {
	named := func(e causal.Entry) bool { return e.Discard == time || e.Node == causal.Node(time) }
	return slices.ContainsFunc(h.values, named) && !h.hasValue(time)
}

// covers reports whether the item has replaced a write, provided that it has ever received it.
func (h *history) covers(node causal.Node, time uint64) bool {
	return slices.ContainsFunc(h.values, func(e causal.Entry) bool { return e.Node == node && e.Discard >= time })
}

// supersedes reports whether h has provably replaced a write that the source has.
func (h *history) supersedes(node causal.Node, time uint64, source *history) bool {
	return h.hasReplaced(time) || h.covers(node, time) && (h.succeeds(source) || int64(time) <= source.common)
}

// repeats reports whether the item has the value of a write from a later write.
func (h *history) repeats(write causal.Dot) bool {
	return slices.ContainsFunc(h.values, func(e causal.Entry) bool {
		return slices.ContainsFunc(e.Dots, func(d causal.Dot) bool { return d.Time > write.Time && d.Equal(write.Value) })
	})
}

// missingValues returns the writes of a source that the store h lacks, and that neither h nor another
// source has provably replaced. The verdict is doubtful if h may have replaced one of them.
func (h *history) missingValues(source *history, others []*history) (missing []causal.Dot, result verdict) {
	for _, entry := range source.values {
		for _, write := range entry.Dots {
			supersedes := func(other *history) bool { return other.supersedes(entry.Node, write.Time, source) }
			covered := h.covers(entry.Node, write.Time)
			if h.hasValue(write.Time) || h.repeats(write) || supersedes(h) || slices.ContainsFunc(others, supersedes) || covered && write.Deleted {
				continue
			}

			missing = append(missing, write)
			concurrent := source.split || source.missedFrom != 0 && int64(write.Time) >= source.missedFrom
			result = max(result, doubtIf(covered && !concurrent))
		}
	}
	return missing, result
}

// replacedValues returns the context of the store's values that the source h has provably replaced.
func (h *history) replacedValues(store *history) (replaced causal.Context) {
	for _, entry := range store.values {
		var last uint64
		for _, write := range entry.Dots {
			received := h.succeeds(store) || int64(write.Time) <= max(h.common, h.lostAt)
			if !h.hasReplaced(write.Time) && (!received || !h.covers(entry.Node, write.Time)) {
				break
			}
			last = write.Time
		}
		if last != 0 {
			replaced = append(replaced, causal.Seen{Node: entry.Node, Time: last})
		}
	}
	return replaced
}

// withSiblings returns a set without the replaced values, and with the missing ones. It reports whether
// the result is within the limits of an item.
func withSiblings(set causal.Set, replaced causal.Context, missing []causal.Dot) (_ causal.Set, fits bool) {
	for _, write := range missing {
		node := causal.Node(write.Time)
		if !slices.ContainsFunc(set, func(e causal.Entry) bool { return e.Node == node }) { // otherwise another source had it
			set = set.Insert(node, replaced, write.Time, write.Value)
		}
	}

	size := 0
	for _, entry := range set {
		for _, write := range entry.Dots {
			size += len(write.Data)
		}
	}
	return set, len(set) <= maxItemNodes && set.Dots() <= record.MaxItemValues && size <= record.MaxItemBytes
}
