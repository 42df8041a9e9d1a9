package blockstream

import (
	"runtime"
	"slices"
	"time"
)

// minWidth is the smallest window with read-ahead: the block being read and the next one.
const minWidth = 2

// cachedFetch is less time than a disk or a network needs for a block.
const cachedFetch = 700 * time.Microsecond

// Hashes spread blocks unevenly, so Config.ReadWindow blocks leave some disks of an array idle while
// the download waits for another. Such a download gets a wider window.
const (
	// diskWindows is the largest window, as a multiple of Config.ReadWindow.
	diskWindows = 4
	// diskWait is a longer wait than the page cache or an SSD causes.
	diskWait = 3 * time.Millisecond
	// congestedFetch is the latency from which more requests would only queue, as on a slow link.
	congestedFetch = 100 * time.Millisecond
)

// adapt widens the window while the client waits for blocks, and narrows it while blocks wait for
// the client. A slow client gets no read-ahead. Neither do cached blocks while other downloads keep
// the CPUs busy: they are cheapest if one goroutine reads and sends them through one buffer.
func (r *reader) adapt() {
	usual := r.p.cfg.ReadWindow
	switch {
	case r.slow, r.cached && r.memory.pool.Used() > int64(runtime.GOMAXPROCS(0)+len(r.window)):
		r.width = 1
		r.slow = false
	case len(r.window) == 0:
		r.width = max(r.width, min(minWidth, usual))
	case r.width > usual && !r.memory.plentiful():
		r.width--
	case r.diskBound && r.memory.plentiful():
		// In small steps, because the requests of a burst overtake each other, and the disks then seek.
		r.width = min(r.width+2, diskWindows*usual)
	case r.window[0].inFlight.Load():
		r.width = max(r.width, usual)
	case r.width > minWidth && !slices.ContainsFunc(r.window, func(f *fetch) bool { return f.inFlight.Load() }):
		r.width--
	}
}

// plentiful reports whether less than a quarter of the memory is in use. Otherwise there are enough
// downloads to keep the disks busy.
func (t *tokens) plentiful() bool { return t.pool.Used() < t.capacity/4 }
