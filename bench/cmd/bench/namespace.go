package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
)

// namespace is a network namespace, linked to the benchmark's own by a veth pair. The kernel removes
// both when the last process in the namespace exits.
type namespace struct {
	pid    string // of the process that keeps the namespace alive
	device string // the name of both ends of the link
	addr   string // the IP address of the inner end
}

// newNamespace creates a namespace that lasts until the server stops.
func (s *side) newNamespace(ctx context.Context) (*namespace, error) {
	if os.Geteuid() != 0 {
		return nil, errors.New("network namespaces need root")
	}
	if err := s.run(ctx, "namespace", peerEnv(s), "unshare", "--net", "sleep", "infinity"); err != nil {
		return nil, err
	}
	pid := s.members[len(s.members)-1].pid
	s.members = s.members[:len(s.members)-1] // not a part of the store

	// The pid selects a /30 in 198.18.0.0/15, which is reserved for benchmarks.
	host := func(i int) string { return fmt.Sprintf("198.%d.%d.%d", 18+pid>>14&1, pid>>6&255, pid&63*4+i) }
	n := &namespace{pid: strconv.Itoa(pid), device: fmt.Sprint("bench", pid), addr: host(2)}
	err := s.await(ctx, func() error {
		if procField("/proc/"+n.pid+"/status", "Name") != "sleep" {
			return errors.New("unshare has not created the network namespace")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}

	return n, runCommands(ctx,
		[]string{"ip", "link", "add", n.device, "type", "veth", "peer", "name", n.device, "netns", n.pid},
		[]string{"ip", "address", "add", host(1) + "/30", "dev", n.device},
		[]string{"ip", "link", "set", n.device, "up"},
		n.inside("ip", "address", "add", n.addr+"/30", "dev", n.device),
		n.inside("ip", "link", "set", n.device, "up"),
		n.inside("ip", "link", "set", "lo", "up"))
}

// inside returns a command line that runs command in the namespace, without a parent process.
func (n *namespace) inside(command ...string) []string {
	return append([]string{"nsenter", "--target", n.pid, "--net"}, command...)
}

// limitBandwidth limits each direction of the link.
func (n *namespace) limitBandwidth(ctx context.Context, megabits int) error {
	tc := []string{"tc", "qdisc", "add", "dev", n.device, "root", "tbf", "rate", fmt.Sprint(megabits, "mbit"), "burst", "64kb", "latency", "100ms"}
	return runCommands(ctx, tc, n.inside(tc...))
}

// traffic returns the bytes that have crossed the link in both directions, or 0 for a nil namespace.
func (n *namespace) traffic() (int64, error) {
	if n == nil {
		return 0, nil
	}
	const receivedColumn, sentColumn = 0, 8
	counters := strings.Fields(procField("/proc/self/net/dev", n.device))
	if len(counters) <= sentColumn {
		return 0, fmt.Errorf("/proc/self/net/dev has no counters for %s", n.device)
	}
	received, receivedErr := strconv.ParseInt(counters[receivedColumn], 10, 64)
	sent, sentErr := strconv.ParseInt(counters[sentColumn], 10, 64)
	return received + sent, errors.Join(receivedErr, sentErr)
}

// runCommands runs command lines in order, up to the first failure.
func runCommands(ctx context.Context, commands ...[]string) error {
	for _, command := range commands {
		if _, err := output(ctx, command...); err != nil {
			return err
		}
	}
	return nil
}

// output runs a command line and returns its output.
func output(ctx context.Context, command ...string) (string, error) {
	out, err := exec.CommandContext(ctx, command[0], command[1:]...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, out)
	}
	return strings.TrimSpace(string(out)), nil
}
