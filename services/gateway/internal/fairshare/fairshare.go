// Package fairshare divides a limited resource, such as request slots or block buffers, between
// access keys (tenants), so that one key cannot starve the others.
//
// A granted unit of the resource cannot be revoked, and a slow client may hold it indefinitely. An
// access key may therefore hold at most three times as many units as remain free. One busy key gets
// three quarters of a pool, and several busy keys converge on equal shares.
package fairshare

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// Tenant is the id of the access key that a resource is charged to.
type Tenant string

const (
	// Background is the tenant for the gateway's own work, such as bucket replication.
	Background Tenant = ""
	// Anonymous is the tenant for all callers without an access key. No access key has this id.
	Anonymous Tenant = "(anonymous)"
)

type tenantKey struct{}

// WithTenant returns a context whose work is charged to t.
func WithTenant(ctx context.Context, t Tenant) context.Context {
	return context.WithValue(ctx, tenantKey{}, t)
}

// TenantOf returns the tenant of ctx, or Background if it has none.
func TenantOf(ctx context.Context) Tenant {
	t, _ := ctx.Value(tenantKey{}).(Tenant)
	return t
}

// ErrOverShare means that a tenant already holds or awaits its whole share.
var ErrOverShare = errors.New("the access key uses its whole share")

// ratio is the maximum ratio of the units that one tenant holds to the free units.
const ratio = 3

// Pool is a weighted semaphore that is fair between tenants. Safe for concurrent use.
type Pool struct {
	capacity int64

	mu       sync.Mutex // guards the fields below, and all accounts
	free     int64
	accounts map[Tenant]*account // only tenants that hold or await units
	queued   []*account          // the accounts that have waiters
	arrivals uint64              // sequence number of the latest waiter
	released time.Time
}

type account struct {
	held     int64
	waiters  []*waiter // oldest first
	released time.Time
}

type waiter struct {
	units   int64
	arrival uint64
	granted chan struct{}
}

// New returns a pool with the given total capacity.
func New(capacity int64) *Pool {
	return &Pool{capacity: capacity, free: capacity, accounts: map[Tenant]*account{}}
}

// PerTenant returns a pool in which one tenant can hold up to the given number of units. The pool's
// capacity is a third larger, to leave room for the other tenants.
func PerTenant(limit int64) *Pool { return New(limit + limit/ratio) }

// Capacity returns the total number of the pool's units.
func (p *Pool) Capacity() int64 { return p.capacity }

// Used returns the number of the pool's units that are currently acquired.
func (p *Pool) Used() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.capacity - p.free
}

// Try acquires units for t if that is possible without waiting, and reports whether it succeeded.
func (p *Pool) Try(t Tenant, units int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := p.account(t)
	defer p.prune(t, a)
	return p.take(a, units)
}

// Acquire waits for units of the pool until ctx is cancelled. Freed units go to the waiting tenant
// that holds the fewest units, and within a tenant to the oldest waiter.
func (p *Pool) Acquire(ctx context.Context, t Tenant, units int64) error {
	return p.acquire(ctx, t, units, false)
}

// AcquireOne is like Acquire for one unit, but returns ErrOverShare instead of waiting if the
// tenant t already holds or awaits an equal share of the pool. The refusal bounds the number of
// waiters.
func (p *Pool) AcquireOne(ctx context.Context, t Tenant) error { return p.acquire(ctx, t, 1, true) }

func (p *Pool) acquire(ctx context.Context, t Tenant, units int64, withinShare bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()

	a := p.account(t)
	if p.take(a, units) {
		return nil
	}

	share := max(1, p.capacity*ratio/(1+ratio*int64(len(p.accounts))))
	if withinShare && a.held+int64(len(a.waiters)) >= share {
		return ErrOverShare
	}

	p.arrivals++
	w := &waiter{units: units, arrival: p.arrivals, granted: make(chan struct{})}
	a.waiters = append(a.waiters, w)
	if len(a.waiters) == 1 {
		p.queued = append(p.queued, a)
	}
	p.mu.Unlock()

	select {
	case <-w.granted:
	case <-ctx.Done():
	}

	p.mu.Lock()
	select {
	case <-w.granted: // possibly just as ctx ended
		return nil
	default:
	}

	p.dequeue(a, slices.Index(a.waiters, w))
	p.dispatch() // a waiter for fewer units may have been queued behind w
	p.prune(t, a)
	return ctx.Err()
}

// Release returns units that t holds.
func (p *Pool) Release(t Tenant, units int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	a := p.accounts[t]
	if a == nil || a.held < units {
		panic("fairshare: released more than was held")
	}
	a.held -= units
	p.free += units
	p.released = time.Now()
	a.released = p.released
	p.dispatch()
	p.prune(t, a)
}

// LastProgress returns the last time at which a waiter of the tenant t moved closer to being
// served. That is the time of t's last Release or, if t holds no units, of the last Release by any
// tenant.
func (p *Pool) LastProgress(t Tenant) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if a := p.accounts[t]; a != nil && a.held > 0 {
		return a.released
	}
	return p.released
}

func (p *Pool) account(t Tenant) *account {
	a := p.accounts[t]
	if a == nil {
		a = &account{released: p.released}
		p.accounts[t] = a
	}
	return a
}

func (p *Pool) prune(t Tenant, a *account) {
	if a.held == 0 && len(a.waiters) == 0 {
		delete(p.accounts, t)
	}
}

// allows reports whether a tenant may acquire more units without exceeding its share. A tenant that
// holds no units may take all free units.
func (p *Pool) allows(a *account, units int64) bool {
	return units <= p.free && (a.held == 0 || a.held+units <= ratio*(p.free-units+1))
}

func (p *Pool) take(a *account, units int64) bool {
	if len(a.waiters) > 0 || !p.allows(a, units) {
		return false
	}
	a.held += units
	p.free -= units
	return true
}

// dispatch grants free units to waiters, as long as their tenants stay within their shares.
func (p *Pool) dispatch() {
	for {
		var next *account
		for _, a := range p.queued {
			if p.allows(a, a.waiters[0].units) && (next == nil || a.precedes(next)) {
				next = a
			}
		}

		if next == nil {
			return
		}
		w := next.waiters[0]
		p.dequeue(next, 0)
		next.held += w.units
		p.free -= w.units
		close(w.granted)
	}
}

func (a *account) precedes(b *account) bool {
	return a.held < b.held || a.held == b.held && a.waiters[0].arrival < b.waiters[0].arrival
}

func (p *Pool) dequeue(a *account, i int) {
	a.waiters = slices.Delete(a.waiters, i, i+1)
	if len(a.waiters) == 0 {
		p.queued = slices.DeleteFunc(p.queued, func(b *account) bool { return b == a })
	}
}
