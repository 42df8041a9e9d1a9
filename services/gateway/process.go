package gateway

import (
	"context"
	"net"
	"strconv"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// ProcessConfig is everything that a gateway of its own reads from the
// environment.
type ProcessConfig struct {
	Gateway Config
	Process process.Config
	// ComposeService is needed because Compose cannot give each replica of a service its own host name.
	ComposeService string `env:"HANGAR_COMPOSE_SERVICE" desc:"Docker Compose service that this gateway is a replica of. The gateway then calls itself SERVICE-N or ZONE-SERVICE-N after its container, instead of using the host name"`
}

// Validate implements config.Validator.
func (c *ProcessConfig) Validate() error { return c.Gateway.Validate() }

// mostMemory is what the Go runtime of such a process stays below, if it can.
const mostMemory = 208 << 20

// RunProcess runs a gateway as a process of its own, connected to the cluster's
// NATS servers, until ctx ends.
func RunProcess(ctx context.Context, c ProcessConfig, version string) error {
	return limitStop(ctx, c.Gateway, func(drained chan<- struct{}) error { return runProcess(ctx, c, version, drained) })
}

func runProcess(ctx context.Context, c ProcessConfig, version string, drained chan<- struct{}) error {
	process.LimitMemory(ctx, mostMemory)
	buffers := new(blockcodec.Buffers)
	id := process.Identity{Node: c.Process.Describe("gateway", version, object.NewNodeID()), Buffers: buffers}
	host, hostErr := process.ComposeHost(ctx, net.DefaultResolver, c.ComposeService, id.Node.Hostname)
	id.Node.Hostname = host.Name
	if c.ComposeService != "" && c.Process.Zone != "" {
		id.Node.Hostname = c.Process.Zone + "-" + host.Name // Compose numbers the replicas of each host from 1
	}
	return lifecycle.Run(ctx, func(g *lifecycle.Group) error {
		p, err := process.Start(g, c.Process, id)
		if err != nil {
			return err
		}
		if hostErr != nil {
			p.Telemetry.Logger.WarnContext(ctx, "HANGAR_COMPOSE_SERVICE: using the host name instead", "error", hostErr)
		}
		if id.Node.Seals, err = process.Unlock(ctx, g, p.Mirror, c.Gateway.Seal, p.Telemetry.Logger); err != nil {
			return err
		}
		if err := p.AwaitControl(ctx); err != nil {
			return err
		}
		r := p.Runtime()
		clients, err := r.NewClients(g, process.ClientOptions{})
		if err != nil {
			return err
		}
		admin := adminapi.NewClient(adminapi.SealedCaller(p.Conn, p.Mirror.Seals))
		gw, err := New(c.Gateway, Wire(r, clients, admin, admin))
		if err != nil {
			return err
		}
		gw.trace.Node = host.Name
		if err := process.Serve(g, "gateway", gw.Run, gw.Ready()); err != nil {
			return err
		}
		id.Node.S3Addr = reachable(gw.Addr(), host.DNSName)
		if a := gw.K2VAddr(); a != nil {
			id.Node.K2VAddr = reachable(a, host.DNSName)
		}
		gw.Describe(g, r, &id)
		id.Endpoint = func() []byte { return gw.Endpoint(p.Conn.NATS().LocalAddr()).Announcement(p.Mirror.Seals()) }
		reportCleanStop(g, p.Conn)
		if err := p.Announce(g, id); err != nil {
			return err
		}
		p.Telemetry.Health.Register("nats", gw.natsCheck(p.Conn.NATS().IsConnected))
		g.Go("drain", func(ctx context.Context) error { // Defer would allow only 30 seconds
			defer close(drained)
			<-ctx.Done()
			if g.Context().Err() == nil {
				return nil // a part has failed, so transfers may never finish
			}
			return gw.Drain(context.WithoutCancel(ctx))
		})
		return nil
	})
}

// reportCleanStop notifies the admin processes when g is stopped on purpose, so that they do not
// list the gateway as down. If g ends because one of its parts has failed, nothing is sent.
func reportCleanStop(g *lifecycle.Group, conn *rpc.Conn) {
	g.Defer("shutdown notice", func(ctx context.Context) error {
		if g.Context().Err() != nil {
			nodeapi.PublishStopped(ctx, conn, conn.Node())
		}
		return nil
	})
}

// reachable is the address that others may use: one that listens everywhere is
// found under the machine's name.
func reachable(addr net.Addr, hostname string) string {
	if tcp, ok := addr.(*net.TCPAddr); ok && tcp.IP.IsUnspecified() {
		return net.JoinHostPort(hostname, strconv.Itoa(tcp.Port))
	}
	return addr.String()
}
