package standalone

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/internal/sdnotify"
	"hangar.example/hangar.git/services/blocks"
	"hangar.example/hangar.git/services/gateway"
	"hangar.example/hangar.git/services/meta"
	"hangar.example/hangar.git/services/standalone/internal/datadir"
	"hangar.example/hangar.git/services/standalone/internal/membership"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/runtime/process"
	"hangar.example/hangar.git/shared/runtime/telemetry"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// guest runs the services of a machine that has joined a cluster of separate processes. Each
// service runs as it would in its own binary, with that service's NATS permissions. The machine
// runs no NATS server and no admin service.
type guest struct {
	c         *Config
	g         *lifecycle.Group
	member    *membership.Guest
	t         *telemetry.Instance
	lane      *rpc.Lane
	telemetry telemetry.Config
}

// startGuest is the counterpart of Config.start for a machine that has joined a cluster of separate
// processes.
func (c *Config) startGuest(g *lifecycle.Group, notice string) (err error) {
	s := &guest{c: c, g: g, lane: rpc.NewLane()}
	if s.telemetry, err = c.telemetry(); err != nil {
		return err
	}

	// The health checks of container images and service managers use the address of the Admin API.
	own := telemetry.Config{LogLevel: s.telemetry.LogLevel, LogFormat: s.telemetry.LogFormat, OpsAddr: c.Admin.Addr}
	own.OpsTLSCert, own.OpsTLSKey = c.Admin.TLSCert, c.Admin.TLSKey
	if s.t, err = process.Observe(g, own, "hangar", c.Version); err != nil {
		return err
	}

	sdnotify.Ready("waiting for the cluster") // it may be down for days, which must not block the boot
	if s.member, err = membership.StartGuest(g, c.membership(s.t)); err != nil {
		return err
	}

	c.localCA().Renew(g, s.t.Jobs, s.t.Logger, nil)
	services := s.member.Services()
	for i, service := range services {
		if err := s.serve(service, i == len(services)-1); err != nil {
			return err
		}
	}

	welcome, err := s.member.ProposeRoles(g.Context(), c.Blocks.Capacity)
	if err != nil {
		return err
	}

	s.t.Health.Register("ready", func(context.Context) error { return nil })
	sdnotify.Ready("serving")
	return s.announce(welcome, notice)
}

// serve starts a service and returns once the service is ready. Only one service can listen on
// HANGAR_OPS_ADDR.
func (s *guest) serve(service string, ops bool) error {
	c, ready := s.c, make(chan struct{})
	first := sync.OnceFunc(func() { close(ready) })
	p := process.Config{Zone: s.member.Zone(), Telemetry: s.telemetry}
	p.Ready = func(n nodeapi.Node, health *telemetry.Health) {
		s.t.Health.Register(service, func(ctx context.Context) error { return healthError(health.Check(ctx)) })
		s.member.SetNode(n)
		first()
	}

	p.NATS.Adapt = func(o *rpc.Options) {
		o.Lane = s.lane
		s.member.ConfigureRPC(service, o)
	}
	if !ops {
		p.Telemetry.OpsAddr = ""
	}

	return process.Serve(s.g, service, func(ctx context.Context) error {
		switch service {
		case membership.Meta:
			return meta.RunProcess(ctx, meta.ProcessConfig{DataDir: c.Meta.Dir, Direct: meta.Direct{Addr: "off"}, Meta: c.Meta, Process: p}, c.Version)
		case membership.Blocks:
			return blocks.RunProcess(ctx, blocks.ProcessConfig{DataDir: c.Blocks.Dir, Direct: blocks.Direct{Addr: "off"}, Blocks: c.Blocks, Process: p}, c.Version)
		}
		return gateway.RunProcess(ctx, gateway.ProcessConfig{Gateway: c.Gateway, Process: p}, c.Version)
	}, ready)
}

// healthError converts the health report of one service into a check for the whole machine.
func healthError(r telemetry.Report) error {
	if r.OK() {
		return nil
	}

	var wrong []string
	for name, state := range r.Checks {
		if state != "ok" {
			wrong = append(wrong, name+": "+state)
		}
	}

	slices.Sort(wrong)
	kind := fault.Unavailable
	if r.Serves() {
		kind = fault.StorageFull
	}
	return fault.New(kind, "%s", strings.Join(wrong, "; "))
}

// announce stores the machine's endpoints in the data directory, and prints them.
func (s *guest) announce(welcome, notice string) error {
	gw, serves := s.member.Node(membership.Gateway)
	at := func(configured, chosen string) string {
		host, _, _ := net.SplitHostPort(configured)
		_, port, err := net.SplitHostPort(chosen)
		if err != nil { // turned off
			return ""
		}
		return endpoint(s.c.Gateway.TLSCert != "", net.JoinHostPort(host, port))
	}

	a := datadir.Access{S3Endpoint: at(s.c.Gateway.S3Addr, gw.S3Addr), K2VEndpoint: at(s.c.Gateway.K2VAddr, gw.K2VAddr), CA: s.c.localCA().File(), Loopback: true, Guest: true}
	if err := datadir.WriteAccess(s.c.Dir, a); err != nil {
		return err
	}

	a = s.c.advertised(a)
	fmt.Fprint(s.c.Out, "\nHangar is ready.\n\n")
	if serves {
		fmt.Fprintf(s.c.Out, "  S3 endpoint   %s\n  K2V endpoint  %s\n  Access keys   the same on every machine\n\n", a.S3Endpoint, cmp.Or(a.K2VEndpoint, "none"))
	} else {
		notice = ""
	}

	for _, line := range []string{welcome, notice} {
		if line != "" {
			fmt.Fprintf(s.c.Out, "%s\n\n", line)
		}
	}
	fmt.Fprint(s.c.Out, "Ctrl-C stops it.\n")
	return nil
}
