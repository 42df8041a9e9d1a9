// Package ledger records how each item of a long job has ended: done, skipped or failed, always with
// a reason. A job derives its summary, its exit code and its stored status from one Report, so that
// they cannot disagree. Counts are exact; memory is bounded, because only the first items are named.
package ledger

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
)

// MaxNamed is the number of items that a Report names for each outcome.
const MaxNamed = 100

// Status says whether an item counts against the success of its job.
type Status string

// The values of Status.
const (
	// Done means that the item is now as the user asked.
	Done Status = "done"
	// Skipped means that the item was left out by design. The job can still succeed.
	Skipped Status = "skipped"
	// Failed means that the item is not as the user asked. The job goes on, but does not succeed.
	Failed Status = "failed"
)

// Outcome is one way in which an item can end. A job declares a fixed set of outcomes.
type Outcome struct {
	Status Status `json:"status"`
	// Reason reads well after a count, such as "copied" or "not restored, since the backup is
	// damaged". Text that varies by item belongs in Item.Detail.
	Reason string `json:"reason"`
}

// Item is an object, a file, a setting or another unit of work.
type Item struct {
	Name string `json:"name"`
	// Detail is the error, or the next step for the user.
	Detail string `json:"detail,omitempty"`
	Bytes  int64  `json:"bytes,omitempty"`
}

// String returns the name, followed by the detail if there is one.
func (i Item) String() string {
	if i.Detail == "" {
		return i.Name
	}
	return i.Name + ": " + i.Detail
}

// Group sums up the items with the same outcome.
type Group struct {
	Outcome
	Count int64 `json:"count"`
	Bytes int64 `json:"bytes,omitempty"`
	// Items holds the first MaxNamed items that have a name. Record names none with the status Done.
	Items []Item `json:"items,omitempty"`
}

// Names returns the names of g.Items.
func (g Group) Names() (names []string) {
	for _, item := range g.Items {
		names = append(names, item.Name)
	}
	return names
}

// Ledger collects outcomes. The zero value is empty, and is safe for concurrent use.
type Ledger struct {
	mu     sync.Mutex
	groups Report // guarded by mu
}

// Record adds one item.
func (l *Ledger) Record(o Outcome, item Item) {
	g := Group{Outcome: o, Count: 1, Bytes: item.Bytes}
	if o.Status != Done && item.Name != "" {
		g.Items = []Item{item}
	}
	l.Add(g)
}

// RecordNamed is like Record, but also names an item that is done.
func (l *Ledger) RecordNamed(o Outcome, item Item) {
	l.Add(Group{Outcome: o, Count: 1, Bytes: item.Bytes, Items: []Item{item}})
}

// Add adds groups of items, such as the Report of a part of the job.
func (l *Ledger) Add(groups ...Group) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, g := range groups {
		if g.Count == 0 {
			continue
		}
		i := l.groups.index(g.Outcome)
		if i < 0 {
			i = len(l.groups)
			l.groups = append(l.groups, Group{Outcome: g.Outcome})
		}
		sum := &l.groups[i]
		sum.Count, sum.Bytes = sum.Count+g.Count, sum.Bytes+g.Bytes
		sum.Items = append(sum.Items, g.Items[:min(len(g.Items), MaxNamed-len(sum.Items))]...)
	}
}

// Report returns a copy of the outcomes so far, with the failures last.
func (l *Ledger) Report() Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	r := slices.Clone(l.groups)
	for i := range r {
		r[i].Items = slices.Clone(r[i].Items)
	}
	order := []Status{Done, Skipped, Failed}
	slices.SortFunc(r, func(a, b Group) int {
		return cmp.Or(slices.Index(order, a.Status)-slices.Index(order, b.Status), cmp.Compare(a.Reason, b.Reason))
	})
	return r
}

// Report is the content of a Ledger. It can be stored as JSON.
type Report []Group

func (r Report) index(o Outcome) int {
	return slices.IndexFunc(r, func(g Group) bool { return g.Outcome == o })
}

// Of returns the group of an outcome, which is empty if no item has ended that way.
func (r Report) Of(o Outcome) Group {
	if i := r.index(o); i >= 0 {
		return r[i]
	}
	return Group{Outcome: o}
}

// Count returns the number of items with a status.
func (r Report) Count(s Status) (n int64) {
	for _, g := range r {
		if g.Status == s {
			n += g.Count
		}
	}
	return n
}

// Err returns nil if no item has failed, and otherwise a summary with one example for each reason.
func (r Report) Err() error {
	var failures []string
	for _, g := range r {
		if g.Status != Failed {
			continue
		}
		text := fmt.Sprintf("%d %s", g.Count, g.Reason)
		if len(g.Items) > 0 {
			text += fmt.Sprintf(" (%s)", g.Items[0])
		}
		failures = append(failures, text)
	}

	if len(failures) == 0 {
		return nil
	}
	return errors.New(strings.Join(failures, "; "))
}
