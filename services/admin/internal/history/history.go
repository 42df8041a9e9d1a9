// Package history keeps a cluster's traffic and storage metrics for the last day in memory, in
// steps of five minutes. The caller collects the metrics and persists them.
package history

import (
	"slices"
	"sync"
	"time"
)

const (
	// Step is the time span that one value covers.
	Step = 5 * time.Minute
	// Steps is the number of steps in a day.
	Steps = int(24 * time.Hour / Step)
	// Unknown is the value of a step without a sample.
	Unknown = -1
	// gaugeCarrySteps is the number of steps for which an offline node's last gauge value is carried
	// forward.
	gaugeCarrySteps = int(time.Hour / Step)
	// maxPlaces bounds the number of nodes and gateways in the history, each of which takes 2 to 14 KB
	// of memory.
	maxPlaces = 4000
)

// Figure names a metric.
type Figure string

// Counters, which are summed within a step.
const (
	Requests Figure = "requests"
	Failed   Figure = "failed" // requests that failed with a server error
	In       Figure = "in"     // body bytes received
	Out      Figure = "out"    // body bytes sent

	Timed       Figure = "timed"       // requests whose latency is measured
	TimedMicros Figure = "timedMicros" // their total duration
)

// Gauges, which keep the last sample of a step.
const (
	Used    Figure = "used"    // bytes that a node uses on its disks
	Objects Figure = "objects" // object replicas on a node; for the whole cluster, distinct objects
	Stored  Figure = "stored"  // object bytes before replication; only for the whole cluster
)

func (f Figure) isGauge() bool { return f == Used || f == Objects || f == Stored }

// Place identifies a source of metrics: a storage node, or a gateway. A gateway is identified by
// its address, which stays the same across restarts.
type Place struct {
	ID      string `json:"id"`
	Service string `json:"service"`
	Zone    string `json:"zone"`
	Name    string `json:"name"`
}

// Whole is the Place for cluster-wide metrics that are not sums over nodes.
var Whole = Place{Service: "cluster"}

// ring is a ring buffer with a value for each five-minute step of the last day. A value's index is
// its step number modulo Steps.
type ring [Steps]int64

// before returns the last known value before a step. Slow sampling leaves steps out.
func (r *ring) before(step int64) int64 {
	for back := int64(1); back < int64(Steps); back++ {
		if n := r[index(step-back)]; n != Unknown {
			return n
		}
	}
	return Unknown
}

type series struct {
	Place
	figures map[Figure]*ring
}

// History holds the metrics of the last day. A History is safe for concurrent use, and its zero
// value is empty.
type History struct {
	mu      sync.Mutex
	newest  int64              // stepNumber of the newest step since 1970; guarded by mu
	places  map[string]*series // by id; guarded by mu
	changed bool               // guarded by mu; see News
}

func stepNumber(at time.Time) int64 { return at.Unix() / int64(Step/time.Second) }

// index returns the slot of a step. On 1970-01-01, the steps of the last day are negative.
func index(step int64) int { return (int(step%int64(Steps)) + Steps) % Steps }

// Add adds n to a counter.
func (h *History) Add(p Place, f Figure, n int64, at time.Time) {
	h.put(p, f, at, func(was int64) int64 { return max(was, 0) + n })
}

// Set sets a gauge to n.
func (h *History) Set(p Place, f Figure, n int64, at time.Time) {
	h.put(p, f, at, func(int64) int64 { return n })
}

func (h *History) put(p Place, f Figure, at time.Time, change func(int64) int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.advanceTo(stepNumber(at))
	if r := h.ring(p, f); r != nil {
		was, before := r[index(h.newest)], r.before(h.newest)
		is := change(was)
		r[index(h.newest)] = is
		h.changed = h.changed || is != was && (is != 0 || f.isGauge()) && (is != before || !f.isGauge())
	}
}

// News reports whether a counter has risen or a gauge has changed since the last call. If News
// returns false, the history need not be saved again.
func (h *History) News() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	changed := h.changed
	h.changed = false
	return changed
}

// ring returns the ring buffer of a metric, and creates the buffer if necessary. It returns nil for
// a new Place if the history already has maxPlaces sources.
func (h *History) ring(p Place, f Figure) *ring {
	s := h.places[p.ID]
	if s == nil {
		if len(h.places) >= maxPlaces {
			return nil
		}
		if h.places == nil {
			h.places = map[string]*series{}
		}
		s = &series{figures: map[Figure]*ring{}}
		h.places[p.ID] = s
	}

	s.Place = p // its zone or name may have changed
	r := s.figures[f]
	if r == nil {
		r = (*ring)(slices.Repeat([]int64{Unknown}, Steps))
		s.figures[f] = r
	}
	return r
}

// advanceTo makes the given time step the newest, and clears the ring buffer slots between that
// step and the previous newest step. The cleared slots held yesterday's values or, if the clock was
// set back, values from the future.
func (h *History) advanceTo(to int64) {
	if to == h.newest {
		return
	}

	from, end := h.newest+1, to
	if to < h.newest {
		from, end = to+1, h.newest
	}

	from = max(from, end-int64(Steps)+1)
	h.newest = to
	for id, s := range h.places {
		known := false
		for _, r := range s.figures {
			for step := from; step <= end; step++ {
				r[index(step)] = Unknown
			}
			known = known || slices.ContainsFunc(r[:], func(n int64) bool { return n != Unknown })
		}
		if !known {
			delete(h.places, id)
		}
	}
}

// Day holds the metrics of the last day, oldest value first.
type Day struct {
	// Begin is the start of the first step. Seconds is the elapsed part of the last step.
	Begin   time.Time
	Seconds int
	Figures map[Figure][]int64
}

// Day sums the metrics of the nodes and gateways that the given filter selects.
func (h *History) Day(now time.Time, fits func(Place) bool) Day {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.advanceTo(stepNumber(now))
	step := int64(Step / time.Second)
	first := h.newest - int64(Steps) + 1
	d := Day{Begin: time.Unix(first*step, 0), Seconds: int(now.Unix() - h.newest*step), Figures: map[Figure][]int64{}}
	for _, s := range h.places {
		if !fits(s.Place) {
			continue
		}
		for f, r := range s.figures {
			sum := d.Figures[f]
			if sum == nil {
				sum = slices.Repeat([]int64{Unknown}, Steps)
				d.Figures[f] = sum
			}

			last := int64(Unknown)
			since := 0
			level := f.isGauge()
			for i := range sum {
				n := r[index(first+int64(i))]
				if level {
					since++
					if n != Unknown {
						last, since = n, 0
					} else if since <= gaugeCarrySteps {
						n = last
					}
				}
				if n != Unknown {
					sum[i] = max(sum[i], 0) + n
				}
			}
		}
	}
	return d
}

// Places returns all nodes and gateways that have metrics. The cluster-wide Place, Whole, is left
// out.
func (h *History) Places() (all []Place) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.places {
		if s.ID != Whole.ID {
			all = append(all, s.Place)
		}
	}
	return all
}
