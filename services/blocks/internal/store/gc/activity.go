package gc

import (
	"maps"
	"sync"
	"time"

	"hangar.example/hangar.git/services/blocks/internal/index"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/domain/object"
)

// maxSettled limits the number of finished manifests, and of object versions being written, that
// are tracked in memory. Manifests beyond the limit wait for the full grace period of garbage
// collection, as all manifests do after a restart.
const maxSettled = 1 << 17

// activity tracks, in memory, which blocks clients may still need. The tracker records the object
// versions that are being read or written. The tracker also records the manifests (owners) that are
// known to be completely written, which the code calls settled. It is safe for concurrent use.
type activity struct {
	mu sync.Mutex
	// The map `reads` holds the time until which each object version counts as being read. Until
	// startupUntil, all versions count as being read, because a reader may have announced its read
	// before the node started. Guarded by mu.
	reads map[object.VersionID]time.Duration
	// The map `writes` holds the time until which each object version counts as being written;
	// guarded by mu.
	writes       map[object.VersionID]time.Duration
	startupUntil time.Duration
	readTTL      time.Duration
	settled      map[index.OwnerID]bool // guarded by mu
	swept        time.Duration          // when expired reads were last removed; guarded by mu
}

// init initializes u with the current time. readTTL is how long a gateway's announcement of a read
// stays valid.
func (u *activity) init(now, readTTL time.Duration) {
	u.reads, u.settled = make(map[object.VersionID]time.Duration), make(map[index.OwnerID]bool)
	u.writes = make(map[object.VersionID]time.Duration)
	u.readTTL, u.startupUntil = readTTL, now+readTTL
}

// recordReads records that versions are being read.
func (u *activity) recordReads(versions []object.VersionID, now time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, v := range versions {
		u.reads[v] = now + u.readTTL
	}
	if now-u.swept >= u.readTTL {
		maps.DeleteFunc(u.reads, func(_ object.VersionID, until time.Duration) bool { return until <= now })
		u.swept = now
	}
}

// readUntil returns the time until which a reader may still need a version.
func (u *activity) readUntil(v object.VersionID) time.Duration {
	u.mu.Lock()
	defer u.mu.Unlock()
	return max(u.reads[v], u.startupUntil)
}

// recordWrite records that a version is being written.
func (u *activity) recordWrite(v object.VersionID, now time.Duration) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.writes) >= maxSettled {
		maps.DeleteFunc(u.writes, func(_ object.VersionID, until time.Duration) bool { return until <= now })
	}
	if len(u.writes) < maxSettled {
		u.writes[v] = now + blockapi.MaxUnclaimed
	}
}

// beingWritten reports whether a version is being written.
func (u *activity) beingWritten(v object.VersionID, now time.Duration) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return now < u.writes[v]
}

// endWrite records that a version is no longer being written.
func (u *activity) endWrite(v object.VersionID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.writes, v)
}

// markSettled records that the given manifests (owners) are completely written.
func (u *activity) markSettled(owners []index.OwnerID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, o := range owners {
		if len(u.settled) < maxSettled {
			u.settled[o] = true
		}
	}
}

// isSettled reports whether a manifest (owner) is known to be completely written.
func (u *activity) isSettled(o index.OwnerID) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.settled[o]
}

// forget drops the state of a manifest (owner) that has left the garbage collector's queue.
func (u *activity) forget(o index.OwnerID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.settled, o)
}
