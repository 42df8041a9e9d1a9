// Package threeway compares an item in a source and a destination with the last state that both
// agreed on. Two sides alone cannot tell a deletion in the source from a new item in the
// destination, nor an update from a conflict.
//
// An item is any comparable value: a digest, a version id, a flag. The zero value means that the
// item is absent.
package threeway

// Base is the state of an item when both sides last agreed. It has a value for each side, because a
// destination may store a faithful copy in another form. The zero Base says that the item was never
// copied.
type Base[T comparable] struct{ Source, Destination T }

// Agreed returns the Base of an item that had the same value on both sides.
func Agreed[T comparable](value T) Base[T] { return Base[T]{value, value} }

// Verdict says which side has changed an item since the Base.
type Verdict string

// The values of Verdict.
const (
	// Equal means that both sides have the same value, or that neither has changed.
	Equal Verdict = "equal"
	// SourceWrote and SourceDeleted mean that only the source has changed. The destination can follow
	// it without losing a write of its own.
	SourceWrote   Verdict = "written in the source"
	SourceDeleted Verdict = "deleted in the source"
	// DestinationWrote and DestinationDeleted mean that only the destination has changed. A copy would
	// undo that change.
	DestinationWrote   Verdict = "written in the destination"
	DestinationDeleted Verdict = "deleted in the destination"
	// Conflict means that both sides have changed, to different values.
	Conflict Verdict = "changed on both sides"
)

// Compare returns the verdict for the current values of an item.
func Compare[T comparable](base Base[T], source, destination T) Verdict {
	var absent T
	inSource, inDestination := source != base.Source, destination != base.Destination
	switch {
	case source == destination, !inSource && !inDestination:
		return Equal
	case inSource && inDestination:
		return Conflict
	case inSource && source == absent:
		return SourceDeleted
	case inSource:
		return SourceWrote
	case destination == absent:
		return DestinationDeleted
	}
	return DestinationWrote
}

// FollowsSource reports whether the destination should take the source's value, or its deletion.
func (v Verdict) FollowsSource() bool { return v == SourceWrote || v == SourceDeleted }

// OnlyDestination reports whether the sides differ only by a change in the destination.
func (v Verdict) OnlyDestination() bool { return v == DestinationWrote || v == DestinationDeleted }
