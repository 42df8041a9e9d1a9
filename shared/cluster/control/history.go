package control

import (
	"context"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
)

// PastLayouts returns the layouts so far, oldest first, the one in force among
// them even before anybody has noted it: then it is of now.
func (v *View) PastLayouts(now time.Time) []catalog.PastLayout {
	var h catalog.History
	if v.History != nil {
		h.Layouts = slices.Clone(v.History.Layouts)
	}
	if v.Layout != nil && h.Note(v.Layout, now) != nil {
		return v.History.Layouts // nothing is missing
	}
	return h.Layouts
}

// NoteLayout brings the history up to the layout l. It may be repeated.
func (s *Store) NoteLayout(ctx context.Context, l *catalog.Layout, now time.Time) (catalog.Revision, error) {
	_, rev, err := upsert(ctx, s, keyHistory, func(h *catalog.History) error { return h.Note(l, now) })
	return rev, err
}
