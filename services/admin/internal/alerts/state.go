package alerts

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"

	"encoding/json"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// reservedBytes is the least size of a state file, so that the alert about a full disk can be saved.
const reservedBytes = 32 << 10

// savedIncident is an entry of a state file.
type savedIncident struct {
	adminv2.Problem
	SentHere bool `json:"sentHere,omitempty"`
	// Unacknowledged means that the message may not have arrived.
	Unacknowledged bool `json:"unacknowledged,omitempty"`
}

// stateFile stores the problems that were reported to one destination. It writes on a goroutine of
// its own, so that a hanging disk delays no alert.
type stateFile struct {
	path    string // empty if nothing is stored
	log     *slog.Logger
	updates chan []savedIncident // holds the newest unwritten state
}

func newStateFile(from Source, id string) *stateFile {
	f := &stateFile{log: from.Log, updates: make(chan []savedIncident, 1)}
	if from.Dir != "" {
		f.path = filepath.Join(from.Dir, "alerts-"+id+".json")
	}
	return f
}

func (f *stateFile) load() (reported []savedIncident) {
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
func (f *stateFile) save(reported []savedIncident) {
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
			err = f.write(text)
		}
		if err != nil {
			f.log.WarnContext(ctx, "cannot save which alerts were sent, so a restart may repeat some, or omit their end", "error", err)
		}
	}
}

// write replaces the file. If there is no room for a new one, it overwrites the file in place.
func (f *stateFile) write(text []byte) error {
	text = append(text, bytes.Repeat([]byte(" "), max(0, reservedBytes-len(text)))...)
	failure := atomicfile.Write(f.path, text)
	if failure == nil {
		return nil
	}

	file, err := os.OpenFile(f.path, os.O_WRONLY, 0)
	if err != nil {
		return failure
	}
	defer file.Close()
	if _, err := file.Write(text); err != nil {
		return err
	}
	if err := file.Truncate(int64(len(text))); err != nil {
		return err
	}
	return file.Sync()
}
