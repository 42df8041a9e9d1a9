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

// AsOf reads the state of an object at time t.
func (s Store) AsOf(ctx context.Context, at Location, t time.Time) (State, error) {
	micros := uint64(max(t.UnixMicro(), 0))
	return retryIfMissing(func() (state State, err error) {
		c, err := s.read(ctx, at)
		if err != nil {
			return state, err
		}

		state.Latest = c.Latest()
		state.Then, err = c.newest(func(h *record.ObjectHead) bool {
			// A time that the user has copied from a listing selects that version, although the
			// version was committed a moment later.
			listed := h.Modified.Equal(t) && h.WrittenMicros() < micros+uint64(time.Second.Microseconds())
			existed := listed || h.WrittenMicros() <= micros
			state.Null = state.Null || !existed && !h.Named
			return existed
		})

		state.Gap = slices.ContainsFunc(c.object.Gaps, func(g record.Gap) bool {
			return g.Oldest <= micros && micros < g.Deleted && (state.Then == nil || g.Newest > state.Then.WrittenMicros())
		})
		return state, err
	})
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
