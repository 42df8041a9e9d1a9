package meta

import (
	"context"
	"log/slog"

	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/services/meta/internal/recovery"
	"hangar.example/hangar.git/services/meta/internal/snapshot"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// ErrGivenUp stops a node that a recovery has removed.
var ErrGivenUp = recovery.ErrGivenUp

// These errors explain why a node's rows cannot be rebuilt from the other nodes.
var (
	ErrTooFewCopies  = recovery.ErrTooFewCopies
	ErrOthersOffline = recovery.ErrOthersOffline
)

// NeedsRefill reports whether an error of New or Run means that the node's rows are rolled back,
// corrupt or missing.
func NeedsRefill(err error) bool { return recovery.NeedsRefill(err) }

// PrepareRefill moves the rows of the stopped node in dir aside, so that it restarts as a new node.
// Errors: ErrTooFewCopies, ErrOthersOffline.
func PrepareRefill(ctx context.Context, dir string, conn *rpc.Conn, m *control.Mirror, log *slog.Logger, why error) error {
	return recovery.PrepareRefill(ctx, dir, conn, m, log, why)
}

// WithOverride extends an error about incomplete rows with the command that accepts them anyway. It
// must not be used if a newer replica may exist.
func WithOverride(dir string, err error) error { return recovery.WithOverride(dir, err) }

// OpenFormerRows opens the directory of a metadata node that no longer runs.
func OpenFormerRows(dir string) (salvage.Rows, error) { return recovery.OpenFormerRows(dir) }

// Restored describes the snapshot that Restore has restored.
type Restored = snapshot.About

// Restore makes a data directory from a snapshot. Unless lastCopy is set, it refuses the snapshot of
// a cluster with replicas. Errors: Precondition, NotFound, Invalid, AlreadyExists, StorageFull.
func Restore(from, to string, lastCopy bool) (Restored, error) {
	return recovery.Restore(from, to, format, lastCopy)
}

// RestoreEmpty makes an empty data directory for a node that has lost the last copy of its rows.
// Errors: Invalid, AlreadyExists, Denied, StorageFull.
func RestoreEmpty(to string, node object.NodeID) error {
	return recovery.RestoreEmpty(to, format, node)
}
