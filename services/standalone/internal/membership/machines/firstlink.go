package machines

import (
	"context"
	"maps"
	"slices"
)

// Survey finds machines only through links, but services also connect without one. A starting machine
// therefore opens its links first. Otherwise it could serve requests while it and its peers report
// each other as offline.

// expectLink records that a machine has answered Introduce. That machine is dialed without delay,
// because it may not know this machine's address, or may be backing off.
func (n *Network) expectLink(id ID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expectedLinks[id] = make(chan struct{})
}

func (n *Network) expectsLink(id ID) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.expectedLinks[id] != nil
}

// confirmLink records that both ends use the link to a machine.
func (n *Network) confirmLink(id ID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if confirmed := n.expectedLinks[id]; confirmed != nil {
		close(confirmed)
		delete(n.expectedLinks, id)
	}
}

// AwaitLinks returns once there is a link to each machine that has answered Introduce. A machine that
// has failed since then delays it by introTimeout at most. Run must be running.
func (n *Network) AwaitLinks(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, introTimeout)
	defer cancel()

	n.mu.Lock()
	expected := slices.Collect(maps.Values(n.expectedLinks))
	n.mu.Unlock()
	for _, confirmed := range expected {
		select {
		case <-confirmed:
		case <-ctx.Done():
		}
	}
}
