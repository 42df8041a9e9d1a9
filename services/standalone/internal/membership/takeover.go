package membership

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/membership/controlgroup"
	"hangar.example/hangar.git/services/standalone/internal/membership/machines"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
)

// Restore is an operator's request to restore the control state on a joined machine.
type Restore struct {
	// File is a copy of the control state.
	File string
	// Named is set if the operator has chosen File, which then replaces even a newer or a working
	// control state.
	Named bool
	// Force confirms that lost hosts of the control state may be locked out.
	Force bool
	// KeepMembers locks no host out, so that each can return with its data.
	KeepMembers bool
}

// TakeOver makes a stopped machine the only host of the control state, and describes the copy that
// it has restored. It first surveys the other machines: see planTakeover. A refusal changes nothing
// on any machine. TakeOver needs no Options.Telemetry.
func TakeOver(ctx context.Context, o Options, r Restore) (source string, err error) {
	if machines.IsGuest(o.Dir) {
		return "", fmt.Errorf("%s has joined a cluster of separate processes, whose NATS servers host buckets, keys and layout: restore them there, with --nats", o.Dir)
	}
	if err := checkStoresData(o.Dir, r.File); err != nil {
		return "", err
	}
	if !r.Force {
		return "", fmt.Errorf("buckets, keys and layout are hosted on %s. While a majority of these hosts works, no restore is needed. "+
			"Otherwise start every other machine that still works, and pass --force --yes to lock out the hosts that do not answer. "+
			"Keep their disks, and see docs/guide/recovery.md", strings.Join(machines.HostNames(o.Dir), ", "))
	}

	lock, err := datadir.Lock(o.Dir, datadir.Server)
	if err != nil {
		return "", err
	}
	defer lock.Close()

	network := o.network()
	network.Log = slog.Default()
	n, err := machines.OpenStopped(network)
	if err != nil {
		return "", err
	}
	answered, err := n.Introduce(ctx)
	if err != nil {
		return "", err
	}
	if err := n.Start(ctx); err != nil {
		return "", fmt.Errorf("cannot listen for the other machines, and nothing was changed: %w", err)
	}

	ctx, stop := context.WithCancel(ctx)
	ended := make(chan error, 1)
	go func() { ended <- n.Run(ctx) }()

	t := takeover{Restore: r, o: o, net: n, up: machines.Survey{n.Self(): {ID: n.Self()}}}
	for _, id := range answered {
		t.up[id] = machines.Presence{ID: id}
	}
	source, err = t.run(ctx)
	stop()
	return source, errors.Join(err, <-ended)
}

// takeover is one run of TakeOver.
type takeover struct {
	Restore
	o   Options
	net *machines.Network
	up  machines.Survey // every machine that has answered at least once, and this one
}

// undone returns this machine's copy of the control state if the operator replaces it on purpose.
func (t takeover) undone() []*control.Copy {
	if own, err := control.ReadCopy(filepath.Join(t.o.Dir, process.ControlCopy)); err == nil && t.Named {
		return []*control.Copy{own}
	}
	return nil
}

func (t takeover) run(ctx context.Context) (source string, err error) {
	if err := t.survey(ctx); err != nil {
		return "", err
	}
	export, source, err := t.chooseCopy(ctx)
	if err != nil {
		return "", fmt.Errorf("nothing was changed: %w", err)
	}
	state, err := control.DecodeCopy(bytes.NewReader(export))
	if err != nil {
		return "", err
	}

	cluster, _ := t.net.Cluster()
	plan := planTakeover(t.net.Machines(), cluster.Control, t.up, state.Layout(), t.KeepMembers)
	err = t.net.TakeOver(ctx, plan.lockOut, func(group machines.Group) error {
		return controlgroup.Restore(ctx, t.o.Dir, group, bytes.NewReader(export), t.undone()...)
	})
	if err != nil {
		return "", err
	}
	plan.print(t.o.Out)
	return source, nil
}

// survey fills t.up until every machine has answered, or has had the time to. It fails as soon as
// the restore turns out to be unnecessary.
func (t takeover) survey(ctx context.Context) error {
	if err := t.checkNeeded(); err != nil {
		return err
	}
	if silent := t.silent(); len(silent) > 0 {
		fmt.Fprintf(t.o.Out, "Waiting %s for %s. If one of these machines still works, interrupt this command and start that machine first.\n", machines.RedialWindow, joinNames(silent))
	}

	errSilent := errors.New("a machine has not answered")
	retry := patience.Retry{
		Delay: retryPause, Within: machines.RedialWindow,
		If: func(err error) bool { return errors.Is(err, errSilent) },
	}
	err := retry.Do(ctx, func() error {
		maps.Copy(t.up, t.net.Survey(ctx))
		if err := t.checkNeeded(); err != nil {
			return err
		}
		if len(t.silent()) > 0 {
			return errSilent
		}
		return nil
	})
	if errors.Is(err, errSilent) {
		return ctx.Err()
	}
	return err
}

// silent returns the machines that have not answered.
func (t takeover) silent() []machines.Machine {
	return slices.DeleteFunc(t.net.Machines(), func(m machines.Machine) bool { return t.up.Has(m.ID) })
}

// checkNeeded refuses to replace a control group that has a majority once this machine runs again.
// The group's only host may always restore, because its own NATS files may be lost.
func (t takeover) checkNeeded() error {
	cluster, _ := t.net.Cluster()
	group := cluster.Control
	if t.Named || cluster.HostedHere && len(group.Hosts) == 1 {
		return nil
	}

	working := slices.DeleteFunc(t.net.Machines(), func(m machines.Machine) bool { return !group.Has(m.ID) || !t.up.Has(m.ID) })
	if 2*len(working) <= len(group.Hosts) {
		return nil
	}
	return fmt.Errorf("nothing was changed: buckets, keys and layout need no restore, because a majority of their hosts is left (%s). "+
		"Start this machine again, and run hangar status. If other machines are lost permanently, see docs/guide/recovery.md", joinNames(working))
}

// chooseCopy returns the named copy, or else the newest one among the machines that answer. This
// machine may have missed changes, such as the revocation of a key.
func (t takeover) chooseCopy(ctx context.Context) (export []byte, source string, err error) {
	export, err = os.ReadFile(t.File)
	if err != nil || t.Named {
		return export, t.File, err
	}
	own, err := control.DecodeCopy(bytes.NewReader(export))
	if err != nil {
		return nil, "", err
	}
	newer, err := controlgroup.NewerExport(ctx, t.net, t.up, own.Precedes)
	if err != nil || newer == nil {
		return export, t.File, err
	}
	return newer, "the newer copy of another machine", nil
}

// checkStoresData refuses a takeover if the other hosts of the control state have every storage node.
func checkStoresData(dir, file string) error {
	state, err := control.ReadCopy(file)
	if err != nil {
		return err
	}

	onHosts, err := machines.OtherHostNodes(dir)
	if err != nil {
		return err
	}

	members := state.Members()
	if len(members) == 0 || slices.ContainsFunc(members, func(n object.NodeID) bool { return !slices.Contains(onHosts, n) }) {
		return nil
	}
	return fmt.Errorf("nothing was changed: this machine stores no objects. All of them are on the hosts of the control state (%s). "+
		"Start the hosts that still work, and run hangar status there. If all are lost permanently, restore a backup to a new server: see docs/guide/recovery.md", strings.Join(machines.HostNames(dir), ", "))
}
