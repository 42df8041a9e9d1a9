package process

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Data describes the contents of a storage node's data directory.
type Data struct {
	Node object.NodeID
	Dir  string
	// Marked is the subdirectory of Dir that holds the owner file, which names the node and the
	// cluster of the data. The field Further lists the other subdirectories with data.
	Marked  string
	Further []string
}

// Check returns nil if the data belongs to this node and to the cluster in v, or if there is no
// data yet. A node deletes data that its cluster does not need, so it would delete all data of
// another cluster. Errors: Invalid if the data belongs to another node or cluster; Denied.
func (d Data) Check(v *control.View) error {
	folder := filepath.Join(d.Dir, d.Marked)
	owner, marked, err := d.mark()
	if v.Cluster.ID == "" || err != nil || marked && owner == d.owner(v) {
		return err
	}
	if marked && owner.Cluster == v.Cluster.ID {
		return fault.New(fault.Invalid, "%s belongs to node %s, but %s to node %s: restore the matching files, or start with an empty directory",
			folder, owner.Node, d.Dir, d.Node)
	}
	if marked || d.Found() && !d.known(v) {
		return fault.New(fault.Invalid, "%s holds the data of another store, which this cluster would delete: nothing in it was changed. %s", d.Dir, adoptAdvice)
	}
	return nil
}

// adoptAdvice tells an operator how to handle a directory with another cluster's data.
const adoptAdvice = "For a new node, begin with an empty directory. To bring the data in, copy it from its own server with `hangar backup` there and `hangar restore` here: see docs/reference/recovery.md"

// Mark writes the owner file, which names the node and the cluster of the data, unless the file
// exists. Call Mark after Check has passed. Errors: Denied.
func (d Data) Mark(v *control.View) error {
	if _, marked, err := d.mark(); marked || err != nil || v.Cluster.ID == "" {
		return err
	}
	return datadir.WriteOwner(filepath.Join(d.Dir, d.Marked), d.owner(v))
}

// mark reads the owner file. A corrupt file counts as missing.
func (d Data) mark() (o datadir.Owner, marked bool, err error) {
	o, marked, err = datadir.ReadOwner(filepath.Join(d.Dir, d.Marked))
	if fault.Is(err, fault.Corrupt) {
		err = nil
	}
	return o, marked, err
}

func (d Data) owner(v *control.View) datadir.Owner {
	return datadir.Owner{Cluster: v.Cluster.ID, Node: d.Node}
}

// Found reports whether the data directory holds any data.
func (d Data) Found() bool { return datadir.Holds(d.Dir, append(d.Further, d.Marked)...) }

// known reports whether data without an owner file belongs to this cluster. The data belongs to the
// cluster if the node is in the layout, or if the directory has a copy of the cluster's control
// state.
func (d Data) known(v *control.View) bool {
	if l := v.Layout; l != nil && (slices.Contains(l.Meta.Nodes, d.Node) || slices.Contains(l.Blocks.Nodes, d.Node)) {
		return true
	}
	file := filepath.Join(d.Dir, ControlCopy)
	for _, name := range append([]string{file}, control.OlderCopies(file)...) {
		if c, err := control.ReadCopy(name); err == nil {
			return c.Cluster == v.Cluster.ID
		}
	}
	return false
}

// refusalLinger is how long a process that refuses to serve keeps running, so that admin processes
// can learn the reason.
const refusalLinger = 3 * time.Second

// Refuse announces to the cluster that this process refuses to serve from its data directory, with
// the given error as the reason. Refuse returns the same error after refusalLinger.
func (p *Process) Refuse(ctx context.Context, why error) error {
	p.Telemetry.Logger.ErrorContext(ctx, "this node does not serve", "error", why)
	reason := control.Reason(why)
	if fault.Is(p.Mirror.Doubt(), fault.Invalid) { // from the cluster's view, the directory is wrong and NATS is right
		reason = fmt.Sprintf("%s holds the data of another cluster. %s", p.id.DataDir, adoptAdvice)
	}

	self := nodeapi.Starting{
		ID: p.id.Node.ID, Service: p.id.Node.Service, Known: *known(p.Mirror),
		Hostname: p.id.Node.Hostname, Dir: p.id.DataDir, Refuses: reason,
	}
	stop, err := nodeapi.Appear(p.Conn.NATS(), self)
	if err != nil {
		return why // the reason is in the log
	}

	_ = patience.Sleep(ctx, refusalLinger) // ctx ends it early
	_ = stop()                             // the connection closes anyway
	return why
}
