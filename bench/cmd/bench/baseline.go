package main

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"

	"hangar.example/hangar.git/bench/internal/bare"
)

// The benchmark starts its own binary with one of these commands, so that the baseline and the
// balancer have processes of their own. They run in the server's directory.
const (
	baselineCommand = "serve-baseline" // ADDRESS
	balancerCommand = "serve-balancer" // ADDRESS SERVER...

	baselineName = "baseline"
)

func baselineServer() server {
	return server{name: baselineName, start: func(ctx context.Context, s *side, _ options) error {
		return s.runOwn(ctx, baselineCommand)
	}}
}

// runOwn starts one of the commands above, and directs the side's client to it.
func (s *side) runOwn(ctx context.Context, command string, args ...string) error {
	at, err := addresses(ctx, 1)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := s.run(ctx, command, peerEnv(s), self, append([]string{command, at[0]}, args...)...); err != nil {
		return err
	}
	return s.makeBucket(ctx, at[0])
}

// serveOwn runs one of the commands above.
func serveOwn(args []string) error {
	if len(args) < 2 || args[0] != baselineCommand && args[0] != balancerCommand {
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
	if args[0] == balancerCommand {
		return bare.Balance(ln, conf, args[2:])
	}

	file, err := os.Create("objects")
	if err != nil {
		return err
	}
	return errors.Join(bare.Serve(ln, conf, file), file.Close())
}
