package meta

import (
	"context"
	"errors"
	"time"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/lifecycle"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// ProcessConfig is everything that a metadata node of its own reads from the
// environment.
type ProcessConfig struct {
	DataDir string `env:"HANGAR_DATA_DIR,required" desc:"Directory for everything that this node stores, its identity included"`
	Direct  Direct
	Meta    Config
	Process process.Config
}

// Direct says how requests about rows reach this node past NATS.
type Direct struct {
	Addr     string `env:"HANGAR_META_ADDR" desc:"Address for direct connections of other processes. Empty: any free port, at the address from which this node reaches NATS. off: all requests travel over NATS"`
	Announce string `env:"HANGAR_META_ANNOUNCE" desc:"Where other processes find that address if a router translates it: host:port, comma separated"`
}

// Validate implements config.Validator.
func (c *ProcessConfig) Validate() error { return c.Meta.Validate() }

// RunProcess runs a metadata node as a process of its own, connected to the
// cluster's NATS servers, until ctx ends.
func RunProcess(ctx context.Context, c ProcessConfig, version string) error {
	c.Meta.Dir = c.DataDir
	process.ShareProcessors()
	for {
		if err := c.run(ctx, version); !errors.Is(err, errAnew) {
			return err
		}
	}
}

func (c *ProcessConfig) run(ctx context.Context, version string) (ended error) {
	defer func() { ended = datadir.Explain(c.DataDir, ended) }()
	node, err := Identify(c.DataDir)
	if err != nil {
		return err
	}
	id := process.Identity{Node: process.Describe("meta", version, c.Process.Zone, node), DataDir: c.DataDir}
	id.Guest = data(c.DataDir, node).Found()
	if id.Node.Replaces, err = datadir.Before(c.DataDir); err != nil {
		return err
	}
	served, anew := false, false
	err = lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		p, err := process.Start(g, c.Process, id)
		if err != nil {
			return err
		}
		if err := p.AwaitControl(ctx); err != nil {
			return err
		}
		s, err := New(c.Meta, Deps{Server: p.Conn, Caller: p.Conn, Control: p.Mirror, Fresh: p.Mirror.Fresh, Telemetry: p.Telemetry, Now: p.Now, Others: true})
		switch {
		case fault.Is(err, fault.Precondition):
			return c.beginAnew(ctx, p, node, err)
		case fault.Is(err, fault.Invalid):
			return p.Refuse(ctx, err)
		case err != nil:
			return err
		}
		p.Mirror.Settle()
		if err := p.Open(ctx, rpc.Inlet{Listen: c.Direct.Addr, Announce: c.Direct.Announce}, "HANGAR_META_ADDR"); err != nil {
			return err
		}
		err = process.Serve(g, "metadata", s.Run, s.Ready())
		if fault.Is(err, fault.Corrupt) || fault.Is(err, fault.Precondition) { // the rows cannot be read, or are old
			anew = errors.Is(c.beginAnew(ctx, p, node, err), errAnew)
		}
		if err != nil {
			return err
		}
		served = true
		id.Log = p.Telemetry.Logger
		id.Failing, id.Age = s.Failing, s.Age
		id.Await = func(ctx context.Context, rev catalog.Revision) error { return s.Await(ctx, p.Mirror, rev) }
		return p.Announce(g, id)
	})
	if anew || served && fault.Is(err, fault.Precondition) {
		return errAnew
	}
	return err
}

// errAnew says that the data directory is a new node's now.
var errAnew = errors.New("begin anew")

// othersPatience is how long a node whose rows are old or gone waits for the others.
const othersPatience = time.Minute

// beginAnew makes a new node of one whose rows are old, damaged or gone, if the others hold
// all that it ever acknowledged. An admin process gives the new node the old one's place in
// the layout, and it votes once the change has brought it in. Without enough others the
// error is why.
func (c *ProcessConfig) beginAnew(ctx context.Context, p *process.Process, node object.NodeID, why error) error {
	p.Telemetry.Logger.WarnContext(ctx, "this node does not serve with the rows that it has; it begins anew if others hold them all", "why", why)
	wait, cancel := context.WithTimeout(ctx, othersPatience)
	defer cancel()
	if p.AwaitOthers(wait, node) != nil {
		return p.Refuse(ctx, why)
	}
	aside, err := datadir.SetAside(c.DataDir, node, rowsDir, bodiesDir, incarnationFile)
	if err != nil {
		return err
	}
	p.Telemetry.Logger.WarnContext(ctx, "this node begins anew, and the others fill it: what it had may be removed once the cluster is healthy", "kept", aside)
	return errAnew
}
