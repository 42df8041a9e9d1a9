package alerts

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"encoding/json"

	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/disk/atomicfile"
)

// stateFile stores the problems that were reported to one destination. It writes on a goroutine of
// its own, so that a hanging disk delays no alert.
type stateFile struct {
	path    string // empty if nothing is stored
	log     *slog.Logger
	updates chan []adminv2.Problem // holds the newest unwritten state
}

func newStateFile(from Source, id string) *stateFile {
	f := &stateFile{log: from.Log, updates: make(chan []adminv2.Problem, 1)}
	if from.Dir != "" {
		f.path = filepath.Join(from.Dir, "alerts-"+id+".json")
	}
	return f
}

func (f *stateFile) load() (reported []adminv2.Problem) {
	text, err := os.ReadFile(f.path)
	if err == nil {
		err = json.Unmarshal(text, &reported)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		f.log.Warn("cannot read which alerts were sent, so some may be repeated", "file", f.path, "error", err)
	}
	return reported
}

// save queues a state without waiting. Only one goroutine may call it.
func (f *stateFile) save(reported []adminv2.Problem) {
	select {
	case <-f.updates:
	default:
	}
	if f.path != "" {
		f.updates <- reported
	}
}

// run writes the queued states until updates is closed.
func (f *stateFile) run(ctx context.Context) {
	for reported := range f.updates {
		text, err := json.Marshal(reported)
		if err == nil {
			err = atomicfile.Write(f.path, text)
		}
		if err != nil {
			f.log.WarnContext(ctx, "cannot save which alerts were sent, so a restart may repeat some", "error", err)
		}
	}
}
