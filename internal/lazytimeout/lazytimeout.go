// Package lazytimeout is context.WithTimeout for work that usually ends without waiting, such as a read
// from a cache. The context gets its timer, and registers with its parent, only when it is needed.
package lazytimeout

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// With returns a context that ends after the timeout, when its parent ends, or when it is canceled.
func With(parent context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	c := &lazyContext{parent: parent, deadline: time.Now().Add(timeout)}
	if earlier, ok := parent.Deadline(); ok && earlier.Before(c.deadline) {
		c.deadline = earlier
	}
	return c, c.cancel
}

type lazyContext struct {
	parent   context.Context
	deadline time.Time

	mu       sync.Mutex // serializes the changes of the two fields below
	canceled atomic.Bool
	armed    atomic.Pointer[armedContext]
}

// armedContext is the standard context to which a lazyContext delegates from its first wait on.
type armedContext struct {
	context.Context
	cancel context.CancelFunc
}

func (c *lazyContext) arm() *armedContext {
	if a := c.armed.Load(); a != nil {
		return a
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if a := c.armed.Load(); a != nil {
		return a
	}
	a := new(armedContext)
	if c.canceled.Load() {
		a.Context, a.cancel = context.WithCancel(context.WithoutCancel(c.parent))
		a.cancel()
	} else {
		a.Context, a.cancel = context.WithDeadline(c.parent, c.deadline)
	}
	c.armed.Store(a)
	return a
}

func (c *lazyContext) cancel() {
	if c.Err() != nil { // it keeps the error with which it has ended
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.canceled.Store(true)
	if a := c.armed.Load(); a != nil {
		a.cancel()
	}
}

func (c *lazyContext) Deadline() (time.Time, bool) { return c.deadline, true }

func (c *lazyContext) Done() <-chan struct{} { return c.arm().Done() }

func (c *lazyContext) Err() error {
	running := c.armed.Load() == nil && !c.canceled.Load() && c.parent.Err() == nil && time.Until(c.deadline) > 0
	if running {
		return nil
	}
	return c.arm().Err()
}

// Value also lets package context find the armed context, so that children need no goroutine.
func (c *lazyContext) Value(key any) any {
	if a := c.armed.Load(); a != nil {
		return a.Value(key)
	}
	return c.parent.Value(key)
}
