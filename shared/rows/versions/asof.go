package versions

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/rows/record"
)

// State is an object now and at an earlier time, from one read of its row.
type State struct {
	// Latest is the latest version or delete marker, and Then was the latest at the earlier time.
	// Each is nil if there is none.
	Latest, Then *record.ObjectHead
	// Gap is set if a permanently deleted version may have been the latest at that time instead.
	Gap bool
	// Null is set if the null version is newer than that time. It may have overwritten an object.
	Null bool
}

// AsOf reads the state of an object at time t. Versions from other stores count from their original
// time.
func (s Store) AsOf(ctx context.Context, at Location, t time.Time) (State, error) {
	return s.asOf(ctx, at, t, false)
}

// AsOfArrival is like AsOf, but versions with the attribute ByArrival count from their arrival.
func (s Store) AsOfArrival(ctx context.Context, at Location, t time.Time) (State, error) {
	return s.asOf(ctx, at, t, true)
}

func (s Store) asOf(ctx context.Context, at Location, t time.Time, byArrival bool) (State, error) {
	micros := uint64(max(t.UnixMicro(), 0))
	return retryIfMissing(func() (state State, err error) {
		c, err := s.read(ctx, at)
		if err != nil {
			return state, err
		}

		state.Latest = c.Latest()
		now := s.Now()
		state.Then, err = c.newest(func(h *record.ObjectHead) bool {
			if byArrival && h.ByArrival && h.Arrived > micros {
				return false
			}

			// A time that the user has copied from a listing selects that version, although the
			// version was committed a moment later.
			written := h.OriginMicros(now)
			listed := listedAt(h.Modified, t) && written < micros+uint64(time.Second.Microseconds())
			existed := listed || written <= micros
			state.Null = state.Null || !existed && !h.Named && !h.ByArrival // a replica overwrites nothing
			return existed
		})

		state.Gap = c.hasGap(micros, state.Then)
		return state, err
	})
}

// EndOfSecond returns the last millisecond of a time's second. S3 listings show whole seconds, so
// the state at that time includes every version that they show with that second.
func EndOfSecond(t time.Time) time.Time {
	return t.Truncate(time.Second).Add(time.Second - time.Millisecond)
}

// listedAt reports whether t is the modification time of a version, or the end of that second.
func listedAt(modified, t time.Time) bool {
	return t.Equal(modified) || t.Equal(EndOfSecond(modified))
}

// BeforeRewind returns the version that a rewind has added to an object, or nil, and the object's
// state just before. The search ends at the versions from before notBefore.
func (s Store) BeforeRewind(ctx context.Context, at Location, rewind uint32, notBefore time.Time) (added *record.ObjectHead, _ State, _ error) {
	state, err := retryIfMissing(func() (state State, err error) {
		c, err := s.read(ctx, at)
		if err != nil {
			return state, err
		}

		added = nil
		state.Latest = c.Latest()
		err = c.eachVersion(func(h *record.ObjectHead) bool {
			switch {
			case added != nil:
				state.Then = h
				return false
			case h.Rewind == rewind:
				added = h
				return true
			}
			return int64(h.WrittenMicros()) >= notBefore.UnixMicro()
		})

		// A rewind never adds the first version of an object.
		state.Gap = added != nil && (state.Then == nil || c.hasGap(added.ArrivalMicros(s.Now()), state.Then))
		return state, err
	})
	return added, state, err
}

// SetRewind records that a rewind has added the latest version.
func (c *Change) SetRewind(id uint32) { c.object.Rewind = id }

// Erased returns the union of the object's gaps if the change has removed the object's row, or has
// left only a delete marker, which a lifecycle rule may remove at any time. Errors: Corrupt.
func (c *Change) Erased() (all record.Gap, erased bool, _ error) {
	if len(c.removed) == 0 || c.Current() != nil || len(c.object.Recent)+len(slices.Concat(c.older...)) > 0 {
		return all, false, nil
	}
	before, err := record.DecodeObjectHead(c.Row.Value.Head)
	if err != nil {
		return all, false, err
	}

	for _, g := range c.object.Gaps {
		if before.Marker && g.Newest <= before.Serial { // the object was deleted anyway from then on
			g.Deleted = min(g.Deleted, before.HistoryMicros(c.s.Now()))
		}
		if g.Oldest >= g.Deleted {
			continue
		}
		if erased {
			g = g.Union(all)
		}
		all = g
		erased = true
	}
	return all, erased, nil
}

// Reinstate adds a version with the content, tags and ACL of a noncurrent version. The two versions
// share one content id, so that no content is copied or decrypted. Errors: ErrNoSuchVersion.
func (c *Change) Reinstate(n record.VersionName, retention record.Retention) error {
	found, err := c.Find(n)
	if err != nil {
		return err
	}
	content, err := c.contentOf(found)
	if err != nil {
		return err
	}
	head := *found
	head.Modified = c.s.Now().Truncate(time.Millisecond).UTC()
	head.Attributes = record.Attributes{Named: true, Apart: true, Tags: head.Tags, Readers: head.Readers, Retention: retention}
	return c.Put(head, content)
}
