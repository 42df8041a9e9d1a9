package segment

import "time"

const (
	// maxGather is the longest wait for more writers on a slow disk.
	maxGather = 40 * time.Millisecond
	// gatherBytes of unsynced records take longer to write than to sync, so a larger group gains little.
	gatherBytes = 4 << 20
)

// syncGroup counts the writers that share the next sync of a file. The file's mu guards it.
type syncGroup struct {
	// arrived counts the writers since the last sync began. expected adds the writers of that sync to
	// the ones that had arrived when it ended.
	arrived, expected int
	// complete, unless nil, is closed when the expected writers have arrived.
	complete chan struct{}
}

func (g *syncGroup) join() {
	g.arrived++
	if g.complete != nil && g.arrived >= g.expected {
		close(g.complete)
		g.complete = nil
	}
}

// gather waits for the expected writers, which would otherwise need a sync of their own, and returns
// the size of the group. The caller holds mu, which is released meanwhile.
func (s *file) gather() (writers int) {
	if s.group.arrived < s.group.expected && s.lastSync >= seekTime {
		complete := make(chan struct{})
		s.group.complete = complete
		timeout := time.NewTimer(s.gatherTimeout())
		defer timeout.Stop()

		s.mu.Unlock()
		select {
		case <-complete:
		case <-timeout.C:
		}
		s.mu.Lock()
	}

	writers = s.group.arrived
	s.group = syncGroup{}
	return writers
}

// gatherTimeout is longer for uploads to a slow disk. The clients of the last sync return only after
// their metadata was synced, which usually occupies the same disk.
func (s *file) gatherTimeout() time.Duration {
	if slow, _ := s.syncs.summary(); slow && s.written.Load()-s.durable < gatherBytes {
		return min(2*s.lastSync, maxGather)
	}
	return min(s.lastSync/4, 2*seekTime)
}
