package objects

import (
	"context"
	"sync"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/patience"
)

// reading is the versions that are being read. Their blocks go soon after they
// were replaced, unless a read that lasts says that it needs them. The zero value
// is ready; safe for concurrent use.
type reading struct {
	mu    sync.Mutex
	reads map[*read]bool // guarded by mu
}

type read struct {
	version object.VersionID
	began   time.Time
}

// begin notes a read of a version; it ends when ended is called, once or more.
func (r *reading) begin(v object.VersionID) (ended func()) {
	this := &read{v, time.Now()}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.reads == nil {
		r.reads = make(map[*read]bool)
	}
	r.reads[this] = true
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.reads, this)
	}
}

// before lists the versions whose reads began before a time, each once.
func (r *reading) before(t time.Time) (versions []object.VersionID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	listed := make(map[object.VersionID]bool)
	for read := range r.reads {
		if read.began.Before(t) && !listed[read.version] {
			listed[read.version] = true
			versions = append(versions, read.version)
		}
	}
	return versions
}

// sayWhatIsRead keeps the blocks of reads that last, until ctx ends.
func (s *Service) sayWhatIsRead(ctx context.Context) {
	for patience.Sleep(ctx, blockapi.ReadingEvery) == nil {
		if versions := s.reading.before(time.Now().Add(-blockapi.ReadingEvery)); len(versions) > 0 {
			s.blocks.Reading(ctx, versions)
		}
	}
}
