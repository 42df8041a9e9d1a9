package activity

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/audit"
)

const (
	// maxWatchers bounds the live views of a gateway.
	maxWatchers = 8
	// watchTimeout ends a live view that has not polled for so long.
	watchTimeout = 15 * time.Second
	// watchBacklog bounds the requests and objects that wait for a live view's next poll.
	watchBacklog = 1000
)

// Watch is one poll of a live view. The first poll with an ID starts the view.
type Watch struct {
	ID     string       `json:"id"`
	Filter audit.Filter `json:"filter"`
	// Except is the node id of a gateway that reports nothing, because the view has its requests already.
	Except string `json:"except,omitempty"`
}

// Watched has the requests that ended since the previous poll.
type Watched struct {
	Entries []audit.Entry `json:"entries,omitempty"`
	// Skipped counts the matching requests that did not fit in the backlog.
	Skipped int64 `json:"skipped,omitempty"`
	// Started is set by a view's first poll at this gateway.
	Started bool `json:"started,omitempty"`
}

type watcher struct {
	Watched
	filter  audit.Filter
	polled  time.Time
	backlog int
}

// Watchers collects all requests of a gateway for the live views, while there are any. The zero
// value is ready for concurrent use.
type Watchers struct {
	active atomic.Bool

	mu  sync.Mutex
	all map[string]*watcher // guarded by mu
}

// Active reports whether Add has any effect.
func (w *Watchers) Active() bool { return w.active.Load() }

// Add queues a request for the views that select it.
func (w *Watchers) Add(e audit.Entry) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expire()

	for _, view := range w.all {
		own := e
		own.Objects = slices.Clone(e.Objects) // Selects removes objects
		switch {
		case !view.filter.Selects(&own):
		case view.backlog >= watchBacklog:
			view.Skipped++
		default:
			own.Objects = own.Objects[:min(len(own.Objects), watchBacklog)]
			view.Entries = append(view.Entries, own.Clipped())
			view.backlog += max(len(own.Objects), 1)
		}
	}
}

// expire ends the views that no longer poll. The caller holds w.mu.
func (w *Watchers) expire() {
	maps.DeleteFunc(w.all, func(_ string, view *watcher) bool { return time.Since(view.polled) > watchTimeout })
	w.active.Store(len(w.all) > 0)
}

func (w *Watchers) poll(q Watch) (Watched, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.expire()

	got := Watched{Started: true}
	if view := w.all[q.ID]; view != nil {
		got = view.Watched
	} else if len(w.all) >= maxWatchers {
		return got, fault.New(fault.Overloaded, "it already serves %d live views; one ends %s after it was closed", maxWatchers, watchTimeout)
	}

	if w.all == nil {
		w.all = map[string]*watcher{}
	}
	w.all[q.ID] = &watcher{filter: q.Filter, polled: time.Now()}
	w.active.Store(true)
	return got, nil
}
