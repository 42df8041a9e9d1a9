package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"

	"hangar.example/hangar.git/bench/internal/bare"
)

// The benchmark starts its own binary with one of these commands, so that the baseline and the
// balancer have processes of their own. They run in the server's directory.
const (
	baselineCommand = "serve-baseline" // ADDRESS
	gatewayCommand  = "serve-gateway"  // ADDRESS NODE...
	nodeCommand     = "serve-node"     // ADDRESS
	balancerCommand = "serve-balancer" // ADDRESS SERVER...

	baselineName = "baseline"
)

func baselineServer() server {
	return server{name: baselineName, start: func(ctx context.Context, s *side, _ options) error {
		return s.runOwn(ctx, baselineCommand)
	}}
}

// baselineCluster is a gateway that serves plain HTTP, and three nodes that it reaches over TLS.
func baselineCluster() server {
	return server{name: baselineName, https: true, start: func(ctx context.Context, s *side, _ options) error {
		nodes, err := addresses(ctx, 3)
		if err != nil {
			return err
		}
		for i, addr := range nodes {
			if err := s.runSelf(ctx, fmt.Sprint("node-", i+1), nodeCommand, addr); err != nil {
				return err
			}
			if err := s.await(ctx, func() error { return listens(ctx, addr) }); err != nil {
				return err
			}
		}
		s.tls = nil
		return s.runOwn(ctx, gatewayCommand, nodes...)
	}}
}

// runOwn starts one of the commands above, and directs the side's client to it.
func (s *side) runOwn(ctx context.Context, command string, args ...string) error {
	at, err := addresses(ctx, 1)
	if err != nil {
		return err
	}
	if err := s.runSelf(ctx, command, append([]string{command, at[0]}, args...)...); err != nil {
		return err
	}
	return s.makeBucket(ctx, at[0])
}

func (s *side) runSelf(ctx context.Context, name string, args ...string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	return s.run(ctx, name, peerEnv(s), self, args...)
}

// serveOwn runs one of the commands above.
func serveOwn(args []string) error {
	if len(args) < 2 || !slices.Contains([]string{baselineCommand, gatewayCommand, nodeCommand, balancerCommand}, args[0]) {
		return errors.New("unexpected arguments: see -help")
	}
	ln, err := new(net.ListenConfig).Listen(context.Background(), "tcp", args[1])
	if err != nil {
		return err
	}

	var conf *tls.Config
	if _, err := os.Stat(certificateFile); err == nil {
		if conf, err = loadCertificate("."); err != nil {
			return err
		}
	}
	switch args[0] {
	case balancerCommand:
		return bare.Balance(ln, conf, args[2:])
	case gatewayCommand:
		return bare.Serve(ln, nil, &bare.Replicas{Nodes: args[2:], TLS: conf})
	}

	file, err := os.CreateTemp(".", "objects")
	if err != nil {
		return err
	}
	defer file.Close()
	if args[0] == nodeCommand {
		return bare.ServeNode(ln, conf, bare.File{File: file})
	}
	return bare.Serve(ln, conf, bare.File{File: file})
}
