package clockguard

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/internal/simtime"
)

const (
	stateName   = "clock.json"
	stateFormat = 1
)

// state is the content of the state file. See docs/format/meta.md.
type state struct {
	Format  int       `json:"format"`
	Trusted time.Time `json:"trusted"`
	// Ahead records a forward jump that the next start would otherwise take for downtime.
	Ahead bool `json:"ahead,omitempty"`
	// Advances is Guard.advances, in nanoseconds.
	Advances []time.Duration `json:"advances,omitempty"`
}

// Restore compares the clock with the state stored in dir, and makes Save write there. Without a
// readable state it goes by the newest file, so call it before the node writes to dir.
func (g *Guard) Restore(dir string) {
	file := filepath.Join(dir, stateName)
	var s state
	data, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(data, &s)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		g.opts.Log.Warn("cannot read the last known time; using the dates of files instead", "file", file, "error", err)
	}

	restarted := simtime.Now()
	if err != nil || s.Format != stateFormat {
		s = state{Trusted: later(NewestFile(dir), earliest)}
		restarted = time.Time{}
	}

	g.mu.Lock()
	g.file = file
	g.trusted = anchorAt(s.Trusted)
	g.majority = anchor{}
	g.steadySince = simtime.Now()
	g.advances = s.Advances
	if !s.Ahead {
		g.downtime = maxDowntime
	}
	g.mu.Unlock()

	g.observe()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.steadySince = restarted // only a restart has a bootPeriod
}

// NewestFile returns the latest modification time of the entries of dir, or the zero time.
func NewestFile(dir string) (newest time.Time) {
	entries, _ := os.ReadDir(dir) // the code that uses the directory reports errors
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			newest = later(newest, info.ModTime())
		}
	}
	return newest
}

func (g *Guard) stateFile() string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.file
}

// Save stores the last plausible time. A failure is only logged, because a node has to run on a
// full disk, and an outdated file at worst pauses expiry after the next start.
func (g *Guard) Save() {
	file := g.stateFile()
	if file == "" {
		return
	}
	g.saving.Lock()
	defer g.saving.Unlock()
	o := g.observe()
	g.mu.Lock()
	advances := slices.Clone(g.advances)
	g.mu.Unlock()

	data, err := json.Marshal(state{stateFormat, o.trusted.UTC(), 0 < o.jump && o.jump <= maxDowntime, advances})
	if err == nil {
		err = errors.Join(atomicfile.RemoveLeftovers(file), atomicfile.Write(file, data))
	}
	if err != nil {
		g.opts.Log.Warn("cannot store the last known time", "file", file, "error", err)
	}
}
