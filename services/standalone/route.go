package standalone

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"syscall"
	"time"

	"hangar.example/hangar.git/services/standalone/internal/machines"
	"hangar.example/hangar.git/shared/wire/patience"
)

// routesName is what leads to a machine's server of a seat.
func routesName(edition uint64) string { return fmt.Sprintf("routes-%d", edition) }

// routeAddr is the address, on every machine, of the way to a machine's server of a seat.
func routeAddr(id machines.ID, edition uint64) string {
	const lowest, many = 16222, 1000
	return fmt.Sprintf("127.%d.%d.%d:%d", 64+id[0]%128, id[1], 1+id[2]%254, lowest+edition%many)
}

const (
	leadPause     = 500 * time.Millisecond
	mostLeadPause = 10 * time.Second
)

// lead passes on what arrives at an address to a machine, for as long as its server is there:
// who connects is refused else, and tries again. It returns once the machine is removed.
func (k *keeper) lead(ctx context.Context, addr string, to machines.ID, name string) {
	member := func(m machines.Machine) bool { return m.ID == to }
	for pause := leadPause; ctx.Err() == nil && slices.ContainsFunc(k.net.Machines(), member); pause = min(2*pause, mostLeadPause) {
		if k.serves(ctx, to, name) {
			pause = leadPause
			if err := k.passOn(ctx, addr, to, name); err != nil {
				k.t.Logger.WarnContext(ctx, "this machine's copy of buckets, keys and layout may fall behind", "error", err)
			}
		}
		if patience.Sleep(ctx, pause) != nil {
			return
		}
	}
}

// passOn is lead until the machine is away.
func (k *keeper) passOn(ctx context.Context, addr string, to machines.ID, name string) error {
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil // another server on this machine leads there, too
	}
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { l.Close() })()
	var running sync.WaitGroup
	defer running.Wait()
	defer l.Close()
	for {
		c, err := l.Accept()
		if err != nil {
			return nil //nolint:nilerr // it was closed
		}
		running.Go(func() {
			dial, cancel := context.WithTimeout(ctx, controlTimeout)
			defer cancel()
			far, err := k.net.Dial(dial, to, name)
			if err != nil {
				c.Close()
				l.Close()
				return
			}
			machines.Splice(ctx, c, far)
		})
	}
}

// serves reports whether a server is there to which a name leads.
func (k *keeper) serves(ctx context.Context, id machines.ID, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, controlTimeout)
	defer cancel()
	c, err := k.net.Dial(ctx, id, name+readyPort)
	if err == nil {
		c.Close()
	}
	return err == nil
}
