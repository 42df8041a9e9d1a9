package stream

import (
	"net"
	"slices"
	"time"
)

// Connections to one machine take turns to send. In each turn, one connection writes a slice of its
// payload, which the kernel sends at the rate of the whole link. The payload with the fewest
// remaining bytes goes first.
//
// Dividing the link's rate among the connections would not work. TCP would adapt each connection to
// its share of the rate, and the last block of an upload would stay slow on an otherwise idle link.

const (
	// The slice of a payload that is written in one turn takes sliceDuration to send, and has at
	// least minSlicePackets packets.
	sliceDuration, minSlicePackets = 40 * time.Millisecond, 4
	// recordBytes is the payload size of a TLS record, and recordOverhead the space allowed for TLS's
	// own bytes in each record.
	recordBytes, recordOverhead = 16 << 10, 44
	// A writer that has waited for maxSliceWait gets the next turn, so that the peer does not
	// consider the connection stalled.
	maxSliceWait = 750 * time.Millisecond
	// If writes start late by up to the duration catchUp, the link makes up for the lost time. To
	// allow catching up, the kernel paces at pacingHeadroom times the link's rate.
	catchUp, pacingHeadroom = 20 * time.Millisecond, 1.05
	// minUnsent and maxUnsent bound the limit on unsent bytes in a socket buffer.
	minUnsent, maxUnsent = 16 << 10, 64 << 20
)

// writer is a connection that waits for its next turn to send.
type writer struct {
	left, packet int // remaining payload bytes, and the maximum segment size
	since        time.Time
	granted      chan int // receives the number of bytes to write in this turn; buffered
}

// awaitSlice blocks until it is the connection's turn to send, and returns how many of the
// remaining bytes may be written.
func (l *link) awaitSlice(f *flow, left int, aborted <-chan struct{}) (int, error) {
	w := &writer{left: left, packet: f.packet, since: time.Now(), granted: make(chan int, 1)}
	l.mu.Lock()
	l.writers = append(l.writers, w)
	l.grant()
	l.mu.Unlock()

	select {
	case n := <-w.granted:
		return n, nil
	case <-aborted:
		l.mu.Lock()
		defer l.mu.Unlock()
		l.writers = slices.DeleteFunc(l.writers, func(other *writer) bool { return other == w })
		return 0, net.ErrClosed
	}
}

// grant lets the waiting writers send if their turns are due, and sets a timer for the next turn.
// The caller holds mu.
func (l *link) grant() {
	now := time.Now()
	if l.nextSlice.Before(now.Add(-catchUp)) {
		l.nextSlice = now.Add(-catchUp)
	}

	for len(l.writers) > 0 && !l.nextSlice.After(now) {
		next := l.writers[0]
		if now.Sub(next.since) < maxSliceWait {
			next = slices.MinFunc(l.writers, func(a, b *writer) int { return a.left - b.left })
		}
		l.writers = slices.DeleteFunc(l.writers, func(w *writer) bool { return w == next })
		n := min(next.left, l.slice(next.packet))
		if rate := l.governor.rate; rate > 0 {
			l.nextSlice = l.nextSlice.Add(time.Duration(float64(n) / rate * float64(time.Second)))
		}
		next.granted <- n
	}

	if len(l.writers) > 0 && !l.granting {
		l.granting = true
		time.AfterFunc(l.nextSlice.Sub(now), func() {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.granting = false
			l.grant()
		})
	}
}

// slice returns the number of bytes that a connection may write in one turn. The caller holds mu.
func (l *link) slice(packet int) int {
	if l.governor.rate == 0 {
		return l.limits().unsent
	}
	// Use an even number of packets. The ACK for a single packet is delayed, which would look like
	// queueing.
	n := max(int(l.governor.rate*sliceDuration.Seconds())/packet&^1, minSlicePackets) * packet
	return n - recordOverhead*(1+n/recordBytes)
}

// limits returns the socket limits for each sending connection. The limit on unsent bytes is low,
// because data that TCP holds back would later be sent during another connection's turn. The caller
// holds mu.
func (l *link) limits() limits {
	unsent := l.governor.bandwidth * sliceDuration.Seconds()
	return limits{pacingHeadroom * l.governor.rate, int(min(max(unsent, minUnsent), maxUnsent))}
}
