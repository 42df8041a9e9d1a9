package blocks

import (
	"context"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/disk/datadir"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// ProcessConfig is everything that a node of its own reads from the
// environment.
type ProcessConfig struct {
	DataDir string `env:"HANGAR_DATA_DIR,required" desc:"Data directory of this node, which also holds its identity"`
	Direct  Direct
	Blocks  Config
	Process process.Config
}

// Direct says how blocks reach this node past NATS.
type Direct struct {
	Addr     string `env:"HANGAR_BLOCKS_ADDR" desc:"Address for direct connections of other processes. Empty: any free port, at the address from which this node reaches NATS. off: blocks travel over NATS"`
	Announce string `env:"HANGAR_BLOCKS_ANNOUNCE" desc:"Addresses advertised for direct connections, for NAT: host:port, comma separated"`
}

// Validate implements config.Validator.
func (c *ProcessConfig) Validate() error { return c.Blocks.Validate() }

// mostMemory is what the Go runtime of such a process stays below, if it can.
const mostMemory = 192 << 20

// RunProcess runs a node as a process of its own, connected to the cluster's
// NATS servers, until ctx ends.
func RunProcess(ctx context.Context, c ProcessConfig, version string) (ended error) {
	defer func() { ended = datadir.Explain(c.DataDir, ended) }()
	c.Blocks.Dir = c.DataDir
	node, err := Identify(c.DataDir)
	if err != nil {
		return err
	}
	process.LimitMemory(ctx, mostMemory)
	buffers := new(blockcodec.Buffers)
	id := process.Identity{Node: c.Process.Describe(service, version, node), DataDir: c.DataDir, Guest: data(c.DataDir, node).Found(), Buffers: buffers}
	return lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		p, err := process.Start(g, c.Process, id)
		if err != nil {
			return err
		}
		if err := p.AwaitControl(ctx); err != nil {
			return err
		}
		r := p.Runtime()
		s, err := New(c.Blocks, Wire(r, r.NewQuorumClient()))
		if fault.Is(err, fault.Invalid) {
			return p.Refuse(ctx, err)
		}
		if err != nil {
			return err
		}
		p.Mirror.Settle()
		if err := p.Open(ctx, rpc.Inlet{Listen: c.Direct.Addr, Announce: c.Direct.Announce}, "HANGAR_BLOCKS_ADDR"); err != nil {
			return err
		}
		if err := process.Serve(g, "blocks", s.Run, s.Ready()); err != nil {
			return err
		}
		s.Describe(&id)
		return p.Announce(g, id)
	})
}
