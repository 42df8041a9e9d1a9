// Package recovery restores the control state if NATS has lost it. The package works only on
// directories that contain all existing copies of the control state, so the newest copy is certain
// to be the latest state.
package recovery

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/osfile"
	"hangar.example/hangar.git/internal/shell"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// timeout bounds a recovery, including the wait for NATS. With hundreds of thousands of buckets, a
// recovery takes more than a few seconds.
const timeout = 10 * time.Minute

// Place is the data directory of a hangar server or of a hangar dev cluster. Any of its files may
// be missing.
type Place struct {
	Dir string
	Use datadir.Use
}

// serverFiles lists file names that identify the data directory of a hangar server. One match is
// enough.
var serverFiles = []string{datadir.AccessFile, process.ControlCopy, "nats", "meta", "blocks"}

// Find detects whether a data directory belongs to a hangar server or to a hangar dev cluster.
// Errors: Invalid if the directory belongs to neither.
func Find(dir string) (Place, error) {
	if osfile.MayExist(dir, datadir.ClusterFile) {
		return Place{dir, datadir.Cluster}, nil
	}
	if slices.ContainsFunc(serverFiles, func(name string) bool { return osfile.MayExist(dir, name) }) {
		return Place{dir, datadir.Server}, nil
	}
	return Place{}, fault.New(fault.Invalid, "%s is not the data directory of a hangar server (for running NATS servers pass --nats instead)", dir)
}

// NATS returns the data directory of the NATS server.
func (p Place) NATS() string {
	if p.Use == datadir.Cluster {
		return filepath.Join(p.Dir, "nats-1")
	}
	return filepath.Join(p.Dir, "nats")
}

// Copies lists the copies of the control state that processes keep up to date.
func (p Place) Copies() (files []string) {
	for _, dir := range p.processDirs() {
		if osfile.MayExist(dir, process.ControlCopy) {
			files = append(files, filepath.Join(dir, process.ControlCopy))
		}
	}
	return files
}

// processDirs returns the directories in which processes may keep a copy of the control state.
func (p Place) processDirs() (dirs []string) {
	if p.Use == datadir.Server {
		return []string{p.Dir}
	}
	entries, err := os.ReadDir(p.Dir)
	if err != nil {
		return nil // the error resurfaces when a file in the directory is opened
	}
	for _, e := range entries {
		if e.IsDir() {
			dirs = append(dirs, filepath.Join(p.Dir, e.Name()))
		}
	}
	return dirs
}

// hadCluster reports whether a cluster has ever existed in this data directory. Metadata nodes
// create their database only once there is a cluster.
func (p Place) hadCluster() bool {
	return slices.ContainsFunc(p.processDirs(), func(dir string) bool {
		return osfile.MayExist(dir, "rows") || osfile.MayExist(dir, "meta", "rows")
	})
}

// check runs the callback with the control store and the newest copy of the control state, if there
// is a copy. No other connection may change the control state meanwhile. Errors include advice for
// the operator.
func (p Place) check(ctx context.Context, o rpc.Options, do func(*control.Store, *control.Copy) (why, err error)) (newest *control.Copy, why, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	o.Name = "hangar recovery"
	o.Node = object.NewNodeID()
	conn, err := rpc.Connect(ctx, o)
	if err != nil {
		return nil, nil, err
	}
	defer conn.Close()

	store, err := control.OpenStore(ctx, conn.NATS(), control.StoreOptions{})
	if err != nil {
		return nil, nil, err
	}

	newest, readErr := p.newest()
	if newest == nil {
		return nil, nil, p.checkWithoutCopy(ctx, store, readErr)
	}

	why, err = do(store, newest)
	if fault.Is(err, fault.Invalid) {
		return nil, nil, fmt.Errorf("%s: to continue with the copy in %s, run `hangar --data %s control restore %s --force`; to keep the state in NATS, remove that copy",
			control.Reason(err), newest.File, shell.Path(p.Dir), shell.Path(newest.File))
	}
	return newest, why, err
}

// newest returns the newest readable copy of the control state, and the error of the first
// unreadable copy.
func (p Place) newest() (newest *control.Copy, readErr error) {
	for _, file := range p.Copies() {
		c, err := control.ReadCopy(file)
		if err != nil {
			readErr = cmp.Or(readErr, err)
			continue
		}
		if c.Cluster != "" && (newest == nil || c.Revision > newest.Revision) {
			newest = c
		}
	}
	return newest, readErr
}

// checkWithoutCopy returns nil if it is safe to start without a copy of the control state: either
// NATS holds a cluster, or no cluster has ever existed.
func (p Place) checkWithoutCopy(ctx context.Context, store *control.Store, readErr error) error {
	born, err := store.Born(ctx)
	if err != nil || born || readErr == nil && !p.hadCluster() {
		return err
	}

	problem := fmt.Sprintf("NATS has lost the control state (layout, buckets, keys) of %s, and there is no copy of it", p.Dir)
	if readErr != nil {
		problem = fmt.Sprintf("NATS has lost the control state (layout, buckets, keys) of %s, and its copy cannot be read: %v", p.Dir, readErr)
	}

	file := "FILE"
	for _, dir := range p.processDirs() {
		if older := control.OlderCopies(filepath.Join(dir, process.ControlCopy)); len(older) > 0 {
			file = older[0]
			break
		}
	}
	return fmt.Errorf("%s: restore one with `hangar --data %s control restore %s`, see docs/reference/recovery.md; to start from scratch, choose an empty directory", problem, shell.Path(p.Dir), shell.Path(file))
}

// Recover restores the newest copy if the control state in NATS is lost, corrupt or outdated. After
// a restore, the result `why` is the reason for the restore. No process may be using the directory:
// Recover runs a temporary NATS server.
func (p Place) Recover(ctx context.Context) (newest *control.Copy, why, err error) {
	broker, err := natsd.Start(natsd.Options{Dir: p.NATS(), Hurried: true}) // after a crash, the copy can be restored again
	if err != nil {
		return nil, nil, err
	}
	defer broker.Shutdown()
	return p.check(ctx, rpc.Options{InProcess: broker.InProcess()}, func(s *control.Store, c *control.Copy) (why, err error) {
		return s.Recover(ctx, c)
	})
}

// Verify compares the control state in a running NATS server with the newest copy. The result `why`
// is nil unless the control state needs a restore.
func (p Place) Verify(ctx context.Context, o rpc.Options) (newest *control.Copy, why, err error) {
	return p.check(ctx, o, func(s *control.Store, c *control.Copy) (why, err error) { return s.Doubt(ctx, c) })
}

// RestoreNotice returns the message that informs the operator of a restore.
func RestoreNotice(from *control.Copy, why error) string {
	return fmt.Sprintf("%s. It is restored from %s.", control.Reason(why), from.File)
}

// Export writes the control state that NATS holds to a file. Export reads the state through a
// mirror that runs in the lifecycle group g.
func Export(ctx context.Context, g *lifecycle.Group, conn *rpc.Conn, file string) error {
	m, err := process.Follow(g, conn, control.MirrorOptions{})
	if err != nil {
		return err
	}
	if err := m.WaitSynced(ctx); err != nil {
		return fmt.Errorf("no control state there: %w", err)
	}
	return m.Export(file)
}
