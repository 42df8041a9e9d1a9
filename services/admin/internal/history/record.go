package history

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/domain/fault"
)

// format is the version of the stored format: see docs/format/history.md.
const format = 1

type record struct {
	Format int             `json:"format"`
	Newest int64           `json:"newest"`
	Places []recordOfPlace `json:"places"`
}

type recordOfPlace struct {
	Place
	// Figures holds the values of each metric, oldest first.
	Figures map[Figure][]int64 `json:"figures"`
}

// Write writes the whole history as gzipped JSON.
func (h *History) Write(to io.Writer) error {
	h.mu.Lock()
	r := record{Format: format, Newest: h.newest}
	for _, s := range h.places {
		p := recordOfPlace{Place: s.Place, Figures: map[Figure][]int64{}}
		for f, ring := range s.figures {
			begin := index(h.newest + 1)
			p.Figures[f] = slices.Concat(ring[begin:], ring[:begin])
		}
		r.Places = append(r.Places, p)
	}
	h.mu.Unlock()

	z := gzip.NewWriter(to)
	if err := json.NewEncoder(z).Encode(r); err != nil {
		return err
	}
	return z.Close()
}

// maxRecordBytes bounds the decompressed size of a record.
const maxRecordBytes = 64 << 20

// Merge merges the output of another History's Write into h. If both histories have a value for a
// time step, the larger value wins, because a process that sampled only part of the step has
// counted less.
func (h *History) Merge(from io.Reader, now time.Time) error {
	z, err := gzip.NewReader(from)
	if err != nil {
		return fault.Wrap(fault.Invalid, err, "history")
	}

	var r record
	if err := json.NewDecoder(io.LimitReader(z, maxRecordBytes)).Decode(&r); err != nil {
		return fault.Wrap(fault.Invalid, err, "history")
	}
	if r.Format != format {
		return fault.New(fault.Invalid, "history of format %d", r.Format)
	}

	h.mu.Lock()
	defer h.mu.Unlock()

	h.advanceTo(stepNumber(now))
	for _, p := range r.Places {
		for f, values := range p.Figures {
			if len(values) != Steps {
				return fault.New(fault.Invalid, "history of %d steps", len(values))
			}
			h.merge(p.Place, f, values, r.Newest)
		}
	}
	return nil
}

func (h *History) merge(p Place, f Figure, values []int64, newest int64) {
	if s := h.places[p.ID]; s != nil {
		p = s.Place // the local zone and name are newer
	}

	var to *ring
	for i, n := range values {
		step := newest - int64(Steps) + 1 + int64(i)
		if n < 0 || step > h.newest || step <= h.newest-int64(Steps) {
			continue
		}
		if to == nil {
			if to = h.ring(p, f); to == nil {
				return
			}
		}
		to[index(step)] = max(to[index(step)], n)
	}
}
