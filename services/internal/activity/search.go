package activity

import (
	"context"
	"time"

	"hangar.example/hangar.git/shared/rows/audit"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Search selects the newest requests of the request record that match a filter.
type Search struct {
	Filter audit.Filter `json:"filter"`
	Limit  int          `json:"limit"`
}

// sections returns the sections that may have a match.
func (s Search) sections() []Section {
	switch s.Filter.Kind {
	case audit.KindDeleted:
		return []Section{Deleted}
	case audit.KindDenied:
		return []Section{Failed, Anonymous}
	case audit.KindFailed:
		return []Section{Failed, Slow, Anonymous, Routine}
	}
	return []Section{Deleted, Failed, Slow, Anonymous, Routine}
}

// Stored searches the stored part of the record. Ask the gateways for the rest first.
func (s Search) Stored(ctx context.Context, rows metaapi.Rows) (audit.Found, error) {
	var logs []audit.Log
	for _, section := range s.sections() {
		logs = append(logs, sections[section].log)
	}
	return audit.Latest(ctx, rows, logs, s.Filter, s.Limit)
}

// Gap says that a section lacks requests of a searched period.
type Gap struct {
	Section string
	// Dropped counts the requests that gateways have left out.
	Dropped int64
	// PrunedBefore, unless zero, is the time before which the size limit has removed the entries.
	PrunedBefore time.Time
}

// Dropped returns the gaps that gateways have left in the period that a search has covered.
func (s Search) Dropped(found audit.Found) []Gap { return s.gaps(found, [sectionCount]time.Time{}) }

// Gaps is Dropped, and adds the gaps that the size limit has left.
func (s Search) Gaps(ctx context.Context, rows metaapi.Rows, found audit.Found) ([]Gap, error) {
	pruned, err := loadPruned(ctx, rows)
	return s.gaps(found, pruned), err
}

func (s Search) gaps(found audit.Found, pruned [sectionCount]time.Time) (gaps []Gap) {
	for _, section := range s.sections() {
		g := Gap{Section: sections[section].name}
		for _, e := range found.Lost {
			if len(e.Kinds) == 1 && audit.Log(e.Kinds[0]) == sections[section].log {
				g.Dropped += e.Lost
			}
		}
		if at := pruned[section]; at.After(s.Filter.Since) && at.After(found.Next) {
			g.PrunedBefore = at
		}
		if g.Dropped > 0 || !g.PrunedBefore.IsZero() {
			gaps = append(gaps, g)
		}
	}
	return gaps
}
