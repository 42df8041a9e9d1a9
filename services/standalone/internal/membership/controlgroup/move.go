package controlgroup

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/services/standalone/internal/recovery"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// moveTimeout bounds one attempt to move the control state.
	moveTimeout = 2 * time.Minute
	// queryTimeout bounds a query for the replicas of the control state. A server that has just left
	// the NATS cluster never answers the query.
	queryTimeout = 3 * time.Second
)

// commandHandler adapts a method to machines.Network.Serve: see machines.SendCommand.
func commandHandler[T any](do func(context.Context, T) error) func(context.Context, net.Conn) {
	return func(ctx context.Context, c net.Conn) {
		defer c.Close()
		if c.SetDeadline(time.Now().Add(moveTimeout)) == nil {
			machines.ServeCommand(ctx, c, machines.AnyLength, do)
		}
	}
}

// send runs a command on the given machine, which may be the local machine. A commandHandler
// receives the command.
func (h *Host) send(ctx context.Context, to machines.ID, service string, command any) error {
	c, err := h.net.Dial(ctx, to, service)
	if err != nil {
		return err
	}
	return machines.SendCommand(ctx, c, command, machines.AnyLength)
}

// prepare stops the NATS servers left by earlier attempts to move the control state, and starts an
// empty server for the planned control group. A machine outside the planned group only stops the
// leftover servers.
func (h *Host) prepare(_ context.Context, group machines.Group) error {
	now := h.Group().Edition
	if group.Edition <= now {
		return fmt.Errorf("edition %d of the control group is not newer than the current one", group.Edition)
	}

	h.stopServers(func(generation uint64) bool { return generation > now })
	if !group.Has(h.net.Self()) {
		return nil
	}
	if err := os.RemoveAll(serverDir(h.o.Dir, group.Edition)); err != nil {
		return err
	}
	if err := h.startServer(group); err != nil {
		return err
	}
	h.net.Serve(fillService(group), h.server(group.Edition).serveClient)
	return nil
}

// fillService names the service through which the control state is copied into a planned control
// group.
func fillService(s machines.Group) string { return fmt.Sprintf("fill-%d", s.Edition) }

// fillDialer connects to a NATS server of a planned control group. The dialer uses the local server
// if this machine is in the group, and otherwise the server of the group's first host.
type fillDialer struct {
	net *machines.Network
	to  machines.Group
}

// InProcessConn implements rpc.Options.InProcess.
func (f fillDialer) InProcessConn() (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	defer cancel()
	at := f.to.Hosts[0]
	if f.to.Has(f.net.Self()) {
		at = f.net.Self()
	}
	return f.net.Dial(ctx, at, fillService(f.to))
}

// planMove returns a control group of three hosts, if this machine is the only host and enough
// machines are up.
func (h *Host) planMove(ctx context.Context) (next machines.Group, ok bool) {
	group := h.Group()
	if !group.Unclustered() || !group.Has(h.net.Self()) || len(h.staying()) < groupSize {
		return next, false
	}
	next = machines.Group{Edition: group.Edition + 1, Hosts: h.addHosts(ctx, group.Hosts)}
	return next, len(next.Hosts) == groupSize
}

// addHosts extends the list of hosts with machines that are online, to at most groupSize entries.
func (h *Host) addHosts(ctx context.Context, hosts []machines.ID) []machines.ID {
	if len(hosts) >= groupSize {
		return hosts
	}
	hosts = slices.Clone(hosts)
	up := h.net.Survey(ctx)
	for _, m := range h.staying() {
		if _, isUp := up[m.ID]; isUp && !slices.Contains(hosts, m.ID) && len(hosts) < groupSize {
			hosts = append(hosts, m.ID)
		}
	}
	return hosts
}

// move moves the control state from this machine's unclustered NATS server to the given control
// group. SetGroup is the commit point: after any earlier failure, the old server stays in use or is
// restarted.
func (h *Host) move(ctx context.Context, next machines.Group) (err error) {
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()

	h.stopLeftovers(ctx, next)
	results := make(chan error, len(next.Hosts))
	for _, id := range next.Hosts {
		go func() {
			if id == h.net.Self() {
				results <- h.prepare(ctx, next)
			} else {
				results <- h.send(ctx, id, prepareService, next)
			}
		}()
	}

	for range next.Hosts {
		err = errors.Join(err, <-results)
	}
	if err != nil {
		return err
	}

	generation := h.Group().Generation()
	old := h.server(generation)
	store, end, err := h.openNext(ctx, next)
	if err != nil {
		return err
	}
	defer end()

	// From here on, no client can change the control state.
	h.mu.Lock()
	h.moving = true
	h.mu.Unlock()

	old.Shutdown()
	if err = h.copyState(ctx, generation, store); err != nil {
		if failed := h.startUnclustered(generation); failed != nil {
			return fmt.Errorf("%w: %w", errStuck, failed)
		}
	} else if err = h.net.SetGroup(next); err != nil {
		return fmt.Errorf("%w: %w", errStuck, err)
	}

	h.mu.Lock()
	defer h.mu.Unlock()

	h.moving = false
	h.moved = time.Now()
	return err
}

// stopLeftovers asks the machines outside a planned control group to stop the NATS servers left by
// earlier attempts to move the control state. If several Hangar machines share an operating system,
// a leftover server occupies the loopback addresses that the new routes need.
func (h *Host) stopLeftovers(ctx context.Context, next machines.Group) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var asking sync.WaitGroup
	for _, m := range h.net.Machines() {
		if !next.Has(m.ID) && m.ID != h.net.Self() && h.net.Linked(m.ID) {
			asking.Go(func() { _ = h.send(ctx, m.ID, prepareService, next) }) // a server that survives is refused: see router.isHost
		}
	}
	asking.Wait()
}

// openNext creates the control store on the running servers of a planned control group. The caller
// must call the returned function when it is done with the store.
func (h *Host) openNext(ctx context.Context, next machines.Group) (store *control.Store, end func(), err error) {
	o := rpc.Options{InProcess: fillDialer{h.net, next}, Name: "hangar moves", Logger: h.t.Logger}
	return openStore(ctx, o, control.StoreOptions{Replicas: len(next.Hosts)})
}

// openStore opens the control store over a new connection. The returned function closes the
// connection.
func openStore(ctx context.Context, o rpc.Options, so control.StoreOptions) (store *control.Store, end func(), err error) {
	o.Node = object.NewNodeID()
	conn, err := rpc.Connect(ctx, o)
	if err != nil {
		return nil, nil, err
	}
	if store, err = control.OpenStore(ctx, conn.NATS(), so); err != nil {
		conn.Close()
	}
	return store, conn.Close, err
}

// errStuck means that a disk failed while the control state was being moved. The process must
// restart to find out which control group is current, and the control state cannot be changed until
// then.
var errStuck = errors.New("the move of the control state failed halfway: restart Hangar on this machine")

// copyState copies the control state from the directory of a stopped NATS server into the given
// store. Neither the source nor the destination may have other clients.
func (h *Host) copyState(ctx context.Context, generation uint64, to *control.Store) error {
	s, err := natsd.Start(natsd.Options{Dir: serverDir(h.o.Dir, generation), Logger: h.t.Logger})
	if err != nil {
		return err
	}
	defer s.Shutdown()

	file := filepath.Join(h.o.Dir, "control.moving")
	defer func() { _ = os.Remove(file) }() // the file holds secrets

	done := errors.New("done")
	err = lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		conn, err := rpc.Connect(ctx, rpc.Options{InProcess: s.InProcess(), Name: "hangar moves", Node: object.NewNodeID(), Logger: h.t.Logger})
		if err != nil {
			return err
		}
		g.Defer("connection", func(context.Context) error { conn.Close(); return nil })
		if err := recovery.Export(ctx, g, conn, file); err != nil {
			return err
		}
		return done
	})
	if !errors.Is(err, done) {
		return errors.Join(err, ctx.Err())
	}

	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = to.Restore(ctx, f, true)
	return err
}
