// Package recovery handles the data directory of a metadata node that cannot serve its rows: it
// sets outdated rows aside, reads the rows of former nodes, and restores snapshots.
package recovery

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"time"

	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/services/meta/internal/rollback"
	"hangar.example/hangar.git/services/meta/internal/snapshot"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// refillTimeout is how long a node with rolled-back or missing rows waits for the other nodes.
const refillTimeout = time.Minute

// These errors explain why a node's rows cannot be rebuilt from the other nodes.
var (
	ErrTooFewCopies  = errors.New("the other metadata nodes do not form a majority without this one")
	ErrOthersOffline = errors.New("too few of the other metadata nodes answer")
)

// NeedsRefill reports whether an error of the service means that the node's rows are rolled back,
// corrupt or missing.
func NeedsRefill(err error) bool {
	return fault.Is(err, fault.Precondition) || fault.Is(err, fault.Corrupt)
}

// PrepareRefill moves the rows of the stopped node in dir aside, once the other nodes are known to
// hold every write that the stopped node acknowledged. At the next start the directory becomes a
// new node, which replaces the old node in the layout and votes once it has received the rows.
// A node that was given up does not wait for the others. Errors: ErrTooFewCopies, ErrOthersOffline.
func PrepareRefill(ctx context.Context, dir string, conn *rpc.Conn, m *control.Mirror, log *slog.Logger, why error) error {
	if errors.Is(why, ErrGivenUp) {
		aside, err := datadir.SetAside(dir, conn.Node(), snapshot.RowsDir, snapshot.BodiesDir, incarnationFile)
		if err == nil {
			log.WarnContext(ctx, "this node was given up, and restarts empty. To merge its former rows, run: hangar recover", "kept", aside)
			err = salvage.WriteState(aside, salvage.Unmerged)
		}
		return err
	}

	log.WarnContext(ctx, "this node refuses to serve its outdated rows; it restarts empty if other nodes hold them all", "why", why)
	wait, cancel := context.WithTimeout(ctx, refillTimeout)
	defer cancel()

	switch err := process.AwaitOthers(wait, conn, m, conn.Node()); {
	case fault.Is(err, fault.Precondition):
		return ErrTooFewCopies
	case err != nil:
		return ErrOthersOffline
	}

	aside, err := datadir.SetAside(dir, conn.Node(), snapshot.RowsDir, snapshot.BodiesDir, incarnationFile)
	if err == nil {
		log.WarnContext(ctx, "this node restarts empty, and the others refill it: keep its former rows until the layout change has finished and hangar health reports no problem", "kept", aside)
		err = salvage.WriteState(aside, salvage.Outdated)
	}
	return err
}

// WithOverride extends an error about incomplete rows with the command that accepts these rows
// anyway. Accepting incomplete rows resurrects deleted objects, so the command must not be offered
// if a newer replica may exist.
func WithOverride(dir string, err error) error {
	e, ok := errors.AsType[rollback.IncompleteError](err)
	if !ok {
		return err
	}
	what := e.Error()
	if f, ok := e.Err.(*fault.Error); ok { //nolint:errorlint // only an unwrapped fault has the whole text in Msg
		what = f.Msg
	}
	return fault.New(fault.KindOf(err), "%s. Put the newest copy back. If another metadata node is intact, run hangar recover, and start this one again. If no copy and no other node has newer rows, confirm that with `echo restored > %s`: see docs/reference/recovery.md",
		what, datadir.AgeFileIn(filepath.Join(dir, snapshot.RowsDir)))
}
