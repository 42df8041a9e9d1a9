package relay

import (
	"bytes"
	"time"
)

const (
	// slots is the number of distinct Raft heartbeats that can be suppressed in each direction. A
	// framePulse has one bit for each slot. Hangar has two Raft groups.
	slots = 8
	// activeFor is how long the relay reports a heartbeat as active after the local server last sent
	// that heartbeat.
	activeFor = 1500 * time.Millisecond
	// A heartbeat is replayed to the local server every replayInterval. The replay ends replayFor
	// after the heartbeat arrived or was last confirmed by a framePulse. NATS considers a peer
	// current only if the peer has sent something within a second, so the last replay has to be less
	// than a second before the next framePulse.
	replayInterval, replayFor = 500 * time.Millisecond, 1350 * time.Millisecond
)

// suppressor holds the heartbeats that the remote relay already has, and that need not be sent
// again. A suppressor is a state machine without a clock or I/O.
type suppressor [slots]struct {
	subject string
	raw     []byte
	seen    time.Time
}

// offer records a heartbeat of the local server. If the remote relay lacks the heartbeat, offer
// returns true and the slot in which the remote relay must store the heartbeat.
func (w *suppressor) offer(m message, now time.Time) (slot byte, send bool) {
	for i := range w {
		if w[i].subject == m.subject {
			slot = byte(i)
			break
		}
		if w[i].seen.Before(w[slot].seen) {
			slot = byte(i)
		}
	}
	s := &w[slot]
	send = !bytes.Equal(s.raw, m.raw) || now.Sub(s.seen) > activeFor
	s.subject, s.raw, s.seen = m.subject, m.raw, now
	return slot, send
}

// activeSlots returns a bitmap of the slots that hold a heartbeat that the local server is still
// sending.
func (w *suppressor) activeSlots(now time.Time) (active byte) {
	for i := range w {
		if w[i].raw != nil && now.Sub(w[i].seen) <= activeFor {
			active |= 1 << i
		}
	}
	return active
}

// replayer holds the heartbeats that are replayed to the local server on behalf of the remote
// server. A replayer is a state machine without a clock or I/O.
type replayer [slots]struct {
	raw                 []byte
	confirmed, replayed time.Time
}

// store records a heartbeat that has just arrived. The caller delivers the first copy of the
// heartbeat to the local server.
func (e *replayer) store(slot byte, raw []byte, now time.Time) {
	s := &e[slot%slots]
	s.raw, s.confirmed, s.replayed = raw, now, now
}

// confirm applies the bitmap of a framePulse, and makes the heartbeats in the bitmap due for replay
// at once.
func (e *replayer) confirm(active byte, now time.Time) {
	for i := range e {
		if active&(1<<i) != 0 {
			e[i].confirmed, e[i].replayed = now, time.Time{}
		}
	}
}

// due returns the heartbeats to replay now.
func (e *replayer) due(now time.Time) (raw []byte) {
	for i := range e {
		if s := &e[i]; now.Sub(s.confirmed) <= replayFor && now.Sub(s.replayed) >= replayInterval {
			raw = append(raw, s.raw...)
			s.replayed = now
		}
	}
	return raw
}
