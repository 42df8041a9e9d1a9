package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/shared/cluster/control"
)

// ErrRestart means that the server has to start again, with a new metadata node.
var ErrRestart = errors.New("restart")

// Refill handles an error of the metadata node. If the node's rows are outdated, corrupt or lost,
// and the other machines hold replicas, Refill prepares an empty node and returns ErrRestart.
// Otherwise Refill returns the error, with advice on a safe recovery.
func (m *Member) Refill(ctx context.Context, why error) error {
	if !meta.NeedsRefill(why) {
		return why
	}
	l := m.local.Mirror.View().Layout
	alone := l == nil || len(l.Meta.Nodes) < 2 || l.Meta.Copies() < 2
	if alone && !errors.Is(why, meta.ErrGivenUp) {
		return meta.WithOverride(m.local.Meta.Dir, why)
	}

	const allRestored = "If all machines were restored from old copies, see docs/reference/recovery.md"
	switch err := meta.PrepareRefill(ctx, m.local.Meta.Dir, m.local.Meta.Conn, m.local.Mirror, m.o.Telemetry.Logger, why); {
	case errors.Is(err, meta.ErrTooFewCopies):
		return fmt.Errorf("%s. The other copy is newer. To keep it, run on another machine: hangar recover --lost %.8s. Then this machine can join again with an empty directory. %s",
			control.Reason(why), m.net.Self(), allRestored)
	case errors.Is(err, meta.ErrOthersOffline):
		return fmt.Errorf("%s. The other machines must refill this one, but too few of them respond: start them, then restart this one. If they are lost, first run hangar recover on a machine that works. %s", control.Reason(why), allRestored)
	default:
		return cmp.Or(err, ErrRestart)
	}
}
