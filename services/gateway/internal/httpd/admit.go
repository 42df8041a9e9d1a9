package httpd

import (
	"cmp"
	"context"
	"net"
	"time"

	"hangar.example/hangar.git/internal/connlimit"
	"hangar.example/hangar.git/services/gateway/internal/fairshare"
	"hangar.example/hangar.git/shared/domain/fault"
)

const (
	// admitTimeout bounds the wait for a request slot, or for memory to buffer a request body. The
	// timeout is shorter than the timeouts of clients, so that clients receive the SlowDown error.
	admitTimeout = 20 * time.Second
	// documentBytes is the total size of the large request bodies that a server holds in memory.
	// Parsing them takes several times as much.
	documentBytes = 16 << 20
)

// lease tracks the server resources that one request holds. Only the request's goroutine uses the
// lease.
type lease struct {
	s    *Server
	conn net.Conn
	// tenant is the access key that the request's resources are charged to. Admit sets both tenant
	// and unprotect.
	tenant    fairshare.Tenant
	unprotect func()          // nil while the request has no slot
	slot      *fairshare.Pool // the pool that the slot belongs to
	documents int64           // bytes
	queued    time.Duration   // the wait for the slot
}

// Admit takes a request slot for an access key, or for anonymous callers if keyID is empty. Admit
// returns a context that charges the request's work to the access key. A handler calls Admit after
// verifying the signature and before any costly work; until then only the connection limit applies.
// Calling Admit again takes no second slot. Errors: Overloaded.
func (r *Request) Admit(ctx context.Context, keyID string) (context.Context, error) {
	l := r.lease
	if l == nil { // the request is only being checked, see Handler.Expect
		return ctx, nil
	}
	if l.unprotect == nil {
		l.tenant = cmp.Or(fairshare.Tenant(keyID), fairshare.Anonymous)
		unprotect := connlimit.Protect(l.conn)
		if err := l.takeSlot(ctx); err != nil {
			unprotect()
			return ctx, fault.Wrap(fault.Overloaded, err, "no request slot")
		}
		l.unprotect, l.slot = unprotect, l.s.slots
	}
	return fairshare.WithTenant(ctx, l.tenant), nil
}

func (l *lease) takeSlot(ctx context.Context) error {
	if l.s.slots.Try(l.tenant, 1) {
		return nil
	}
	began := time.Now()
	defer func() { l.queued = time.Since(began) }()
	ctx, cancel := context.WithTimeout(ctx, admitTimeout)
	defer cancel()
	return l.s.slots.AcquireOne(ctx, l.tenant)
}

// Queued returns how long the request has waited for its slot.
func (r *Request) Queued() time.Duration {
	if r.lease == nil {
		return 0
	}
	return r.lease.queued
}

// BeginDownload exchanges the request's slot for a download slot, if one is free. It is for
// responses that may take hours, and whose content has a memory budget of its own.
func (r *Request) BeginDownload() {
	if l := r.lease; l != nil && l.slot == l.s.slots && l.s.downloads.Try(l.tenant, 1) {
		l.s.slots.Release(l.tenant, 1)
		l.slot = l.s.downloads
	}
}

// ReserveDocument waits until the request may hold a body of the given size in memory. A handler
// calls ReserveDocument at most once, after Admit. Errors: Overloaded.
func (r *Request) ReserveDocument(ctx context.Context, size int64) error {
	l := r.lease
	if l == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, admitTimeout)
	defer cancel()
	if err := l.s.documents.Acquire(ctx, l.tenant, size); err != nil {
		return fault.Wrap(fault.Overloaded, err, "no memory for the request body")
	}
	l.documents += size
	return nil
}

// needed reports whether a stalled request should give way: because the server is stopping, or
// because a third of the slots of its kind are taken, which is about half of one access key's limit.
func (l *lease) needed() bool {
	return l == nil || l.slot == nil || l.s.conns.stopping() || l.slot.Used() > l.slot.Capacity()/3
}

func (l *lease) release() {
	if l.documents > 0 {
		l.s.documents.Release(l.tenant, l.documents)
	}
	if l.unprotect != nil {
		l.slot.Release(l.tenant, 1)
		l.unprotect()
	}
}
