package simcluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync/atomic"

	"hangar.example/hangar.git/internal/host"
	"hangar.example/hangar.git/services/admin"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/config"
	"hangar.example/hangar.git/shared/runtime/natsd"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/tests/harness"
)

const natsPort = 4222

// Version is the version that the services report.
const Version = "dev"

// run is the main function of the node's process.
func (n *Node) run(ctx context.Context, h host.Host) error {
	switch n.Service {
	case Admin:
		var c admin.ProcessConfig
		return runService(ctx, n, h, &c, &c.Process, admin.RunProcess)
	case Meta:
		var c meta.ProcessConfig
		return runService(ctx, n, h, &c, &c.Process, meta.RunProcess)
	case Blocks:
		var c blocks.ProcessConfig
		return runService(ctx, n, h, &c, &c.Process, blocks.RunProcess)
	case Gateway:
		var c gateway.ProcessConfig
		return runService(ctx, n, h, &c, &c.Process, gateway.RunProcess)
	default:
		return n.runNATS(ctx, h)
	}
}

// runService fills the configuration c, of which p is a part, and runs a service with it.
func runService[C any](ctx context.Context, n *Node, h host.Host, c *C, p *process.Config, run func(context.Context, C, string) error) error {
	if err := config.Parse(c, config.Select(n.environ(), c)); err != nil {
		return err
	}
	p.Host = h
	p.Ready = func(self nodeapi.Node, health *telemetry.Health) { n.setServing(ctx, self.ID, health) }
	return run(ctx, *c, Version)
}

func (n *Node) environ() []string {
	c := n.cluster
	return slices.Concat([]string{
		fmt.Sprintf("HANGAR_NATS_URL=nats://%s:%d", c.NATS.IP, natsPort),
		fmt.Sprint("HANGAR_REPLICATION_FACTOR=", c.options.Copies),
		"HANGAR_ZONE=" + n.Zone, "HANGAR_DATA_DIR=" + n.Dir, "HANGAR_SPOOL_DIR=" + n.Dir,
		"HANGAR_ADMIN_TOKEN=" + harness.AdminToken,
		"HANGAR_META_CACHE_MIB=8",
	}, c.options.Env, n.Env)
}

// runNATS runs a NATS server without a socket, and relays the simulated network to it.
func (n *Node) runNATS(ctx context.Context, h host.Host) error {
	server, err := natsd.Start(natsd.Options{Dir: n.Dir, Logger: slog.New(slog.NewTextHandler(h.Log, nil))})
	if err != nil {
		return err
	}
	defer server.Shutdown()

	l, err := h.Listen(ctx, fmt.Sprint(":", natsPort))
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { l.Close() })
	n.setServing(ctx, object.NodeID{}, nil)

	for {
		outer, err := l.Accept()
		if err != nil {
			return err
		}
		inner, err := server.InProcess().InProcessConn()
		if err != nil {
			return err
		}
		go relay(inner, outer)
		go relay(outer, inner)
	}
}

func relay(to, from net.Conn) {
	_, _ = io.Copy(to, from) // an error ends the connection, as EOF does
	to.Close()
	from.Close()
}

// nodeLog prefixes the log records of a process with the name of its node.
type nodeLog struct {
	name  string
	to    io.Writer
	muted atomic.Bool // the process has crashed
}

func (l *nodeLog) Write(record []byte) (n int, err error) {
	if !l.muted.Load() {
		_, err = fmt.Fprintf(l.to, "%s %s", l.name, record)
	}
	return len(record), err
}
