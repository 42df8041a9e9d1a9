package blockstream

import (
	"sync"
	"time"

	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// activeReads tracks the versions that are being read. Block nodes delete the blocks of a replaced
// version soon, unless a gateway reports that it is still reading the version.
type activeReads struct {
	mu    sync.Mutex
	reads map[*activeRead]bool // guarded by mu
}

type activeRead struct {
	version object.VersionID
	began   time.Time
}

// BeginRead registers a read of an object version, so that LongReads can list it. Open calls
// BeginRead for every reader that it creates. The returned function ends the read, and may be
// called more than once.
func (p *Pipeline) BeginRead(v object.VersionID) (end func()) {
	a := p.active
	read := &activeRead{v, time.Now()}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.reads[read] = true
	return func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.reads, read)
	}
}

// LongReads lists, without duplicates, the versions with a read that has lasted longer than
// blockapi.ReadingEvery.
func (p *Pipeline) LongReads() (versions []object.VersionID) {
	cutoff := time.Now().Add(-blockapi.ReadingEvery)
	p.active.mu.Lock()
	defer p.active.mu.Unlock()
	listed := make(map[object.VersionID]bool)
	for read := range p.active.reads {
		if read.began.Before(cutoff) && !listed[read.version] {
			listed[read.version] = true
			versions = append(versions, read.version)
		}
	}
	return versions
}
