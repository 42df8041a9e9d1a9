// Package controlexport writes the control state to a file and restores it, in a stopped server's
// directory or in running NATS servers.
package controlexport

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/standalone/internal/cli"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/disks"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/services/standalone/internal/recovery"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Write writes the control state to a file.
func Write(ctx context.Context, at cli.ControlAt, file string) error {
	return withControl(ctx, at, startTimeout, func(ctx context.Context, g *lifecycle.Group, conn *rpc.Conn) error {
		if at.Dir != "" { // it may be of a version that mirrors cannot read
			if _, err := control.OpenStore(ctx, conn.NATS(), control.StoreOptions{Existing: true}); err != nil {
				return err
			}
		}
		return recovery.Export(ctx, g, conn, file)
	})
}

// Restore rebuilds the control state from the newest of the files, or of the data
// directory's copies if there are no files. It returns a description of the copy that it has used.
func Restore(ctx context.Context, at cli.ControlAt, files []string, force bool, out io.Writer) (string, error) {
	if err := disks.CheckDataDir(at.Dir); err != nil {
		return "", err
	}
	if len(at.Disks) > 0 {
		return disks.RestoreDataDir(at.Dir, at.Disks)
	}
	named := len(files) > 0
	if !named {
		if at.Dir == "" {
			return "", errors.New("specify the copies to restore: every process with a data directory keeps one, " + process.ControlCopy)
		}
		place, err := recovery.Find(at.Dir)
		if err != nil {
			return "", err
		}
		if files = place.Copies(); len(files) == 0 {
			return "", fmt.Errorf("there is no copy of the control state in %s: specify one", at.Dir)
		}
	}
	file, _, err := control.Newest(files)
	if err != nil {
		return "", err
	}
	if at.Dir != "" && membership.HostedElsewhere(at.Dir) {
		return takeOver(ctx, at.Dir, membership.Restore{File: file, Named: named, Force: force, KeepMembers: at.KeepMembers}, out)
	}
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return file, withControl(ctx, at, restoreTimeout, func(ctx context.Context, _ *lifecycle.Group, conn *rpc.Conn) error {
		open, cancel := context.WithTimeout(ctx, startTimeout)
		defer cancel()
		store, err := control.OpenStore(open, conn.NATS(), control.StoreOptions{})
		if err != nil {
			return err
		}
		_, err = store.RollBack(ctx, f, force)
		if fault.Is(err, fault.AlreadyExists) && !at.KeepMembers {
			return fmt.Errorf("%w: pass --force --yes to proceed", err)
		}
		return err
	})
}

// takeOver restores the control state on a joined machine, with the server's network settings.
func takeOver(ctx context.Context, dir string, r membership.Restore, out io.Writer) (string, error) {
	var network struct {
		Listen string   `env:"HANGAR_CLUSTER_ADDR"`
		Peers  []string `env:"HANGAR_CLUSTER_PEERS"`
	}
	if err := config.Parse(&network, config.Select(os.Environ(), network)); err != nil {
		return "", err
	}

	ctx, cancel := context.WithTimeout(ctx, restoreTimeout)
	defer cancel()
	return membership.TakeOver(ctx, membership.Options{Dir: dir, Listen: network.Listen, Peers: network.Peers, Out: out}, r)
}

// startTimeout bounds the wait for NATS and the control state.
const startTimeout = time.Minute

// restoreTimeout bounds a restore: with hundreds of thousands of buckets it takes more
// than seconds.
const restoreTimeout = 10 * time.Minute

// withControl connects to the broker of a stopped server's directory, which is
// started for it, or to running NATS servers.
func withControl(ctx context.Context, at cli.ControlAt, timeout time.Duration, do func(context.Context, *lifecycle.Group, *rpc.Conn) error) error {
	work, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	done := errors.New("done")
	err := lifecycle.Run(work, func(g *lifecycle.Group) error {
		var o rpc.Options
		if at.Dir != "" {
			broker, err := openBroker(g, at.Dir)
			if err != nil {
				return err
			}
			o.InProcess = broker.InProcess()
		} else {
			var n process.NATS
			if err := config.Parse(&n, config.Select(os.Environ(), n)); err != nil {
				return err
			}
			n.URL = cmp.Or(at.NATS, n.URL)
			o = n.Options()
		}
		o.Name, o.Node = "hangar control", object.NewNodeID()
		connect, connected := context.WithTimeout(work, startTimeout)
		defer connected()
		conn, err := rpc.Connect(connect, o)
		if err != nil {
			return err
		}
		g.Defer("NATS connection", func(context.Context) error { conn.Close(); return nil })
		if err := do(work, g, conn); err != nil {
			return err
		}
		return done // nothing is left to run
	})
	if errors.Is(err, done) {
		return nil
	}
	return err
}

// openBroker starts the broker of a server that is not running. Its folder may be
// missing.
func openBroker(g *lifecycle.Group, dir string) (*natsd.Server, error) {
	place, err := recovery.Find(dir)
	if err := cmp.Or(err, disks.CheckDataDir(dir)); err != nil {
		return nil, err
	}
	if membership.HostedElsewhere(dir) {
		return nil, fmt.Errorf("%s belongs to a cluster of joined machines, which host the control state: a copy is in %s", dir, filepath.Join(dir, process.ControlCopy))
	}
	lock, err := datadir.Lock(dir, place.Use)
	if err != nil {
		return nil, err
	}
	g.Defer("lock", func(context.Context) error { return lock.Close() })
	broker, err := natsd.Start(natsd.Options{Dir: place.NATS(), Hurried: true}) // what is restored here is still in a copy
	if err != nil {
		return nil, err
	}
	g.Defer("NATS", func(context.Context) error { broker.Shutdown(); return nil })
	return broker, nil
}
