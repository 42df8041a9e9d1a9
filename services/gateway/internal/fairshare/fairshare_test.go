package fairshare

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// fill acquires one unit at a time for the tenant t until the pool refuses, and returns the number
// of units acquired.
func fill(p *Pool, t Tenant) (units int64) {
	for p.Try(t, 1) {
		units++
	}
	return units
}

func TestEachTenantLeavesRoom(t *testing.T) {
	p := New(64)
	for i, want := range []int64{48, 12, 3, 1, 0} {
		if got := fill(p, Tenant(rune('a'+i))); got != want {
			t.Errorf("tenant %d got %d units, want %d", i+1, got, want)
		}
	}
	for limit := int64(1); limit < 600; limit++ {
		if got := fill(PerTenant(limit), "a"); got != limit {
			t.Errorf("PerTenant(%d) gives one tenant %d", limit, got)
		}
	}
}

// TestBusyTenantsConverge checks that a tenant with a hundred times more waiters gets no larger
// share of the pool.
func TestBusyTenantsConverge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(70)
		ctx, cancel := context.WithCancel(t.Context())
		var workers sync.WaitGroup
		for tenant, count := range map[Tenant]int{"many": 4000, "few": 40} {
			for range count {
				workers.Go(func() {
					for ctx.Err() == nil && p.Acquire(ctx, tenant, 1) == nil {
						time.Sleep(time.Second + rand.N(time.Second))
						p.Release(tenant, 1)
					}
				})
			}
			synctest.Wait()
		}

		time.Sleep(10 * time.Second)
		p.mu.Lock()
		for tenant, a := range p.accounts {
			if a.held < 28 || a.held > 32 {
				t.Errorf("%s holds %d units, want about 30", tenant, a.held)
			}
		}
		p.mu.Unlock()

		cancel()
		workers.Wait()
		if p.Used() != 0 || len(p.accounts) != 0 || len(p.queued) != 0 {
			t.Errorf("left over: %d units, %d accounts, %d queued", p.Used(), len(p.accounts), len(p.queued))
		}
	})
}

func TestOnlyTenantsBelowTheirShareWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := PerTenant(12)
		fill(p, "slow")
		fill(p, "other")
		if err := p.AcquireOne(t.Context(), "slow"); !errors.Is(err, ErrOverShare) {
			t.Errorf("the tenant that holds most: %v", err)
		}

		got := make(chan error)
		go func() { got <- p.AcquireOne(t.Context(), "other") }()
		synctest.Wait()
		p.Release("slow", 1)
		if p.Try("slow", 1) {
			t.Error("the tenant that holds most overtook a waiter")
		}
		if err := <-got; err != nil {
			t.Errorf("the other tenant: %v", err)
		}
	})
}

func TestCancelledWaiterUnblocksTheQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := New(100)
		p.Try("a", 50)
		ctx, cancel := context.WithCancel(t.Context())
		large, small := make(chan error), make(chan error)
		go func() { large <- p.Acquire(ctx, "a", 40) }()
		synctest.Wait()
		go func() { small <- p.Acquire(t.Context(), "a", 10) }()
		synctest.Wait()
		if p.Used() != 50 {
			t.Errorf("%d units are held while both wait", p.Used())
		}

		cancel()
		if err := errors.Join(<-large, <-small); !errors.Is(err, context.Canceled) || p.Used() != 60 {
			t.Errorf("%d units are held, %v", p.Used(), err)
		}
	})
}
