package control

import (
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// minPollInterval is how soon after any activity a mirror polls the stream's leader for the last
	// revision, in case a change notification was lost.
	minPollInterval = 2 * time.Second
	// maxPollInterval is the longest time between two polls.
	maxPollInterval = 10 * time.Minute
)

// pollSchedule decides when a mirror polls the stream's leader, which may be in a distant zone. The
// interval doubles while the control state is idle. Mirror.Fresh forces an immediate poll.
type pollSchedule struct {
	idlePolls  int // number of polls since the last activity
	lastPoll   time.Time
	reconnects uint64 // the connection's reconnect count at lastPoll
}

// recordPoll records that the leader was polled at the given time.
func (r *pollSchedule) recordPoll(at time.Time, reconnects uint64) {
	r.idlePolls++
	r.lastPoll, r.reconnects = at, reconnects
}

// reset returns to the shortest poll interval after activity, because more changes may follow or
// may have been missed.
func (r *pollSchedule) reset() { r.idlePolls = 0 }

// due reports whether it is time to poll. A poll is always due after a reconnect.
func (r *pollSchedule) due(now time.Time, reconnects uint64) bool {
	return r.reconnects != reconnects || now.Sub(r.lastPoll) >= patience.BackoffDelay(minPollInterval, maxPollInterval, max(r.idlePolls-1, 0))
}

// Stir makes all mirrors poll the control stream's leader soon. Call Stir when NATS servers have
// reconnected to each other, because a change notification may have been lost. Errors: Unavailable.
func Stir(nc *nats.Conn) error {
	err := nc.Publish(strings.TrimSuffix(ChangedSubject, ">")+"perhaps", nil)
	return fault.Wrap(fault.Unavailable, err, "ask the mirrors to poll the control state")
}
