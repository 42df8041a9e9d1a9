package machines

import (
	"context"
	"errors"
	"sync"
	"time"
)

// A cloned machine has the same key as the original. Each process therefore generates a random run
// id. Other machines refuse a second run id for the same key while the first process still answers
// on its link.

// ErrClone means that another process is running with this machine's key.
var ErrClone = errors.New("this machine is already running: its data directory is a copy of one that is in use. To move the machine, stop " +
	"the other one first. To add a machine, run hangar invite, and hangar join LINE here with an empty directory")

const (
	// cloneTimeout is how long a process may take to answer before a second process with the same
	// machine key replaces it.
	cloneTimeout = 5 * time.Second
	// introTimeout bounds the connection attempts of Introduce. Machines behind NAT never answer, so
	// after the first answer Introduce waits only introGrace for the remaining machines.
	introTimeout = 3 * time.Second
	introGrace   = 500 * time.Millisecond
)

// Introduce contacts the other machines before this machine opens its port or serves anything. The
// local data directory may be an old snapshot, so Introduce fetches the other machines' view of the
// cluster. The result lists the machines that answered. Errors: ErrClone, ErrRemoved.
func (n *Network) Introduce(ctx context.Context) (answered []ID, err error) {
	if n.snapshot() == nil {
		return nil, nil
	}

	dialing, cancel := context.WithTimeout(ctx, introTimeout)
	defer cancel()

	var asking sync.WaitGroup
	var mu sync.Mutex // guards answered and err
	for _, m := range n.Machines() {
		asking.Go(func() {
			failed := n.introduce(ctx, dialing, m)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case errors.Is(failed, ErrClone) || errors.Is(failed, ErrRemoved):
				err = failed
				cancel()
			case failed == nil:
				answered = append(answered, m.ID)
				n.expectLink(m.ID)
				time.AfterFunc(introGrace, cancel)
			}
		})
	}
	asking.Wait()
	if err == nil {
		err = n.Err()
	}
	return answered, err
}

func (n *Network) introduce(ctx, dialing context.Context, m Machine) error {
	if m.ID == n.self { // this process does not listen yet, so only the original can present this key
		c, _, err := n.dialAddrs(dialing, n.self, m.Addrs)
		if err != nil {
			return err
		}
		c.Close()
		return ErrClone
	}

	c, err := n.dialDirect(dialing, m.ID)
	if err != nil {
		return err
	}
	defer c.Close()

	r, err := sendHello(ctx, c, hello{RunID: n.runID})
	if errors.Is(err, ErrRemoved) {
		n.markSelfRemoved(ctx, m.Name)
	}
	if _, earlierVersion := errors.AsType[refusal](err); earlierVersion {
		return nil
	}
	if err != nil || r.Update == nil {
		return err
	}
	return n.applyUpdate(m.ID, *r.Update)
}

// isClone reports whether another process with the given machine's key, but a different run id,
// still answers on its link. A link that stays silent is left over from a power cut, and is closed.
func (n *Network) isClone(ctx context.Context, id ID, runID string) bool {
	l := n.linkTo(id)
	if runID == "" || l == nil || l.runID == runID {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, cloneTimeout)
	defer cancel()
	if l.ping(ctx, false) != nil {
		return true
	}
	l.abort()
	return false
}

// Err returns ErrRemoved or ErrClone if this process may not take part in the cluster, and nil
// otherwise.
func (n *Network) Err() error {
	select {
	case <-n.cloned:
		return ErrClone
	default:
		return n.ErrIfRemoved()
	}
}
