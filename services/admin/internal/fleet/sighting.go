package fleet

import (
	"maps"
	"time"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	// pollInterval is the interval between listings of the live processes while the set of processes
	// changes. While the set is stable, the interval grows to maxPollInterval, because every process
	// in every zone answers each listing.
	pollInterval    = time.Second
	maxPollInterval = time.Minute
	// Recent is the usual maximum age of the cached view while clients use it.
	Recent = 3 * pollInterval
	// upFor is how long a node counts as up after its last answer, and how long Confirm waits
	// for an unresponsive node.
	upFor = 5 * time.Second
	// minSilence is how long a node must have been unresponsive to count as down. The time since a
	// node's last answer proves nothing by itself, because the nodes may be polled only once a
	// minute.
	minSilence = 2 * time.Second
	// forgetAfter is how long an offline node without a layout role stays listed.
	forgetAfter = 10 * time.Minute
)

// sighting is the last status received from a process.
type sighting struct {
	node nodeapi.Node
	// asked and at are the start and the end of the listing that the process answered.
	asked, at time.Time
	twin      *nodeapi.Node // another process that claims the same node id; nil if none
	// ahead is how far the node's clock is ahead of this process's clock, minus the time that listing
	// the nodes took.
	ahead time.Duration
	// silent is when the process became unresponsive; zero while it answers.
	silent time.Time
}

// up reports whether the process counts as running.
func (s sighting) up(now time.Time) bool {
	return s.silent.IsZero() || now.Sub(s.at) <= upFor || now.Sub(s.silent) <= minSilence
}

// maybeUp reports whether the process may still be running.
func (s sighting) maybeUp(now time.Time) bool {
	return s.silent.IsZero() || now.Sub(s.silent) <= upFor
}

// missed records that the process did not answer the node listing that began at the given time.
func (s sighting) missed(asked time.Time) sighting {
	switch {
	case !s.silent.IsZero() || !s.asked.Before(asked):
	case asked.Sub(s.at) < Recent:
		s.silent = s.at
	default:
		s.silent = asked
	}
	return s
}

// nextPollInterval returns the wait before the next listing of the nodes. It doubles the previous
// wait, unless the last listing showed a change.
func nextPollInterval(last time.Duration, changed bool) time.Duration {
	if changed {
		return pollInterval
	}
	return min(max(2*last, pollInterval), maxPollInterval)
}

// markStopped records that a gateway has reported a clean shutdown. The shutdown notice is stored
// apart from the gateway's last status, because a node listing in progress may still create or
// replace that status. The notice is kept longer than the status.
func (f *Monitor) markStopped(id object.NodeID) {
	now := time.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.stopped, func(_ object.NodeID, at time.Time) bool { return now.Sub(at) > 2*forgetAfter })
	f.stopped[id] = now
}

// retired reports whether s describes a gateway that was stopped on purpose and no longer answers.
// A shutdown notice alone never hides a running process, and does not shorten the wait for
// processes to confirm a control state change. The caller holds f.mu.
func (f *Monitor) retired(s sighting, now time.Time) bool {
	_, stopped := f.stopped[s.node.ID]
	return stopped && s.node.Service == ServiceGateway && !s.up(now)
}
