package meta

import (
	"cmp"
	"context"
	"errors"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// ProcessConfig is everything that a metadata node of its own reads from the
// environment.
type ProcessConfig struct {
	DataDir string `env:"HANGAR_DATA_DIR,required" desc:"Data directory of this node, which also holds its identity"`
	Direct  Direct
	Meta    Config
	Process process.Config
}

// Direct says how requests about rows reach this node past NATS.
type Direct struct {
	Addr     string `env:"HANGAR_META_ADDR" desc:"Address for direct connections of other processes. Empty: any free port, at the address from which this node reaches NATS. off: all requests travel over NATS"`
	Announce string `env:"HANGAR_META_ANNOUNCE" desc:"Addresses advertised for direct connections, for NAT: host:port, comma separated"`
}

// Validate implements config.Validator.
func (c *ProcessConfig) Validate() error { return c.Meta.Validate() }

// RunProcess runs a metadata node as a process of its own, connected to the
// cluster's NATS servers, until ctx ends.
func RunProcess(ctx context.Context, c ProcessConfig, version string) error {
	c.Meta.Dir = c.DataDir
	process.ShareProcessors()
	for {
		if err := c.run(ctx, version); !errors.Is(err, errRestart) {
			return err
		}
	}
}

func (c *ProcessConfig) run(ctx context.Context, version string) (ended error) {
	defer func() { ended = datadir.Explain(c.DataDir, WithOverride(c.DataDir, ended)) }()
	node, err := Identify(c.DataDir)
	if err != nil {
		return err
	}
	id := process.Identity{Node: c.Process.Describe("meta", version, node), DataDir: c.DataDir}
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
		s, err := New(c.Meta, Wire(p.Runtime()))
		switch {
		case fault.Is(err, fault.Precondition):
			return c.refill(ctx, p, err)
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
		if NeedsRefill(err) {
			anew = errors.Is(c.refill(ctx, p, err), errRestart)
		}
		if err != nil {
			return err
		}
		served = true
		s.Describe(p.Runtime(), &id)
		return p.Announce(g, id)
	})
	if anew || served && fault.Is(err, fault.Precondition) {
		return errRestart
	}
	return err
}

// refill has the other nodes refill this one, or tells the cluster why it does not serve.
func (c *ProcessConfig) refill(ctx context.Context, p *process.Process, why error) error {
	err := PrepareRefill(ctx, c.DataDir, p.Conn, p.Mirror, p.Telemetry.Logger, why)
	if errors.Is(err, ErrTooFewCopies) || errors.Is(err, ErrOthersOffline) {
		return p.Refuse(ctx, WithOverride(c.DataDir, why))
	}
	return cmp.Or(err, errRestart)
}

// errRestart says that the node has to start again, usually as a new node.
var errRestart = errors.New("restart")
