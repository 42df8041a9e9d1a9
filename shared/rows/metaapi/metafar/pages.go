package metafar

import (
	"context"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/object"
)

// A listing page is a single message, and the progress of a message cannot be observed. Pages from
// a node in another zone are therefore sized so that the link transfers each page within a second.

// smallestPage is the initial and minimum size of a listing page. Such a page takes half a second
// to transfer at 1 Mbit/s.
const smallestPage = 64 << 10

// Page calls the function `ask` to fetch one listing page from node n in another zone. The page
// size suits the link, and does not exceed the given maximum. The function returns the approximate
// number of bytes received. The function's context lasts for the duration `limit`, and then for as
// long as the page may still arrive.
func (l *Lines) Page(ctx context.Context, n object.NodeID, most int, limit time.Duration, ask func(ctx context.Context, most int) (int, error)) error {
	l.mu.Lock()
	if known := l.node(n); time.Since(known.lastFastReply) > fastReplyTTL {
		most = min(most, max(known.pageBytes, smallestPage))
	}
	l.mu.Unlock()

	sent := time.Now()
	asking, stop := patience.While(ctx, limit, func() bool { return l.pageMayArrive(n, sent, limit) })
	defer stop()

	bytes, err := ask(asking, most)
	took := time.Since(sent)

	l.mu.Lock()
	defer l.mu.Unlock()

	known := l.node(n)
	if err == nil {
		l.recordAnswer(n, sent)
		known.lastPage = time.Now()
		known.lastPageSent = sent
	}

	switch {
	case took > fastTransfer:
		known.pageBytes = most / 4
	case err == nil && bytes > most/2:
		known.pageBytes = int(float64(bytes) * min(fastTransfer.Seconds()*3/4/took.Seconds(), 4))
	}
	return err
}

// pageMayArrive reports whether a page that was requested at the given time may still be on a slow
// link. The node's progress alone does not show that, because NATS can lose one request to a busy
// node. So a page counts as lost once the node answers much later requests, unless earlier pages are
// still arriving: requests for rows use other connections, and overtake them all.
func (l *Lines) pageMayArrive(n object.NodeID, sent time.Time, limit time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	known := l.node(n)
	overtaken := known.newestAnswered.Sub(sent) > 2*limit
	queued := time.Since(known.lastPage) < limit && known.lastPageSent.Sub(sent) < reorderTolerance
	return time.Since(known.LastHeard()) < limit && (queued || !overtaken)
}

// Paged reports whether a listing page has arrived from any node in another zone within the given
// time.
func (l *Lines) Paged(within time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, known := range l.nodes {
		if time.Since(known.lastPage) < within {
			return true
		}
	}
	return false
}
