package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"syscall"
	"text/tabwriter"
	"time"

	"hangar.example/hangar.git/bench/load"
	"hangar.example/hangar.git/internal/child"
)

// fault is a failure that begin injects into a process. It lasts until end is called.
type fault struct {
	name  string
	begin func(pid int) (end func(), err error)
}

const (
	// A slowed node alternately runs for the duration awake and is paused for the duration asleep.
	awake  = 10 * time.Millisecond
	asleep = 90 * time.Millisecond
	// faultGrace is the time after the start of a fault that is excluded from the results.
	faultGrace = time.Second
)

func faults() []fault {
	return []fault{
		{"killed", func(pid int) (func(), error) { return func() {}, child.Signal(pid, syscall.SIGKILL) }},
		{"paused", func(pid int) (func(), error) {
			return func() { _ = child.Signal(pid, child.Resume) }, child.Signal(pid, child.Pause) // the server is stopped next, so an error does not matter
		}},
		{"slowed to a tenth", slow},
	}
}

func slow(pid int) (end func(), err error) {
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			_ = child.Signal(pid, child.Pause) // fails only if the process has exited
			time.Sleep(asleep)
			_ = child.Signal(pid, child.Resume)
			select {
			case <-stop:
				return
			case <-time.After(awake):
			}
		}
	}()
	return func() { close(stop); <-stopped }, nil
}

// faultResult is the throughput and latency of a workload before and during a fault.
type faultResult struct {
	server, fault string
	before, after load.Result
	// largest is the process with the highest peak memory.
	largest string
	peak    int64
}

// runFaults measures how a fault of one of three nodes affects clients.
func runFaults(ctx context.Context, o options) (err error) {
	all, err := chosen(o, "^("+threeCopies+"|Garage, 3 nodes)$")
	if err != nil {
		return err
	}
	if o.only == nil {
		o.only = regexp.MustCompile("10MiB") // these workloads load the block nodes most
	}

	out := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', tabwriter.AlignRight)
	defer func() { err = errors.Join(err, out.Flush()) }() // also prints the results from before an error

	fmt.Fprintln(out, "server\tworkload\tone node is\tMiB/s before\tthen\tratio\tp99 before\tthen\tlongest\terrors\tlargest process\tMiB\t")
	for _, v := range all {
		if v.node == "" {
			return fmt.Errorf("%s has no three nodes", v.name)
		}
		for _, w := range workloads(listed) {
			if !o.runs(w) {
				continue
			}
			for _, f := range faults() {
				fmt.Fprintf(os.Stderr, "%s: %s while a node is %s…\n", v.name, w.name, f.name)
				s, err := v.measureFault(ctx, o, w, f)
				if err != nil {
					return err
				}
				fmt.Fprintf(out, "%s\t%s\t%s\t%.0f\t%.0f\t%.2f\t%s\t%s\t%s\t%d\t%s\t%d\t\n", s.server, w.name, s.fault,
					s.before.MiBPerSecond(), s.after.MiBPerSecond(), s.after.PerSecond()/s.before.PerSecond(),
					s.before.P99.Round(time.Millisecond), s.after.P99.Round(time.Millisecond), s.after.Longest.Round(time.Millisecond),
					s.after.Errors, s.largest, s.peak>>20)
			}
		}
	}
	return nil
}

// measureFault injects a fault into one node in the middle of a workload. It starts a new server
// each time, so that repairs after an earlier fault do not affect the result.
func (v server) measureFault(ctx context.Context, o options, w workload, f fault) (faultResult, error) {
	s, err := v.open(ctx, o)
	if err != nil {
		return faultResult{}, err
	}
	defer s.stop()

	if err := w.prepareAll([]*side{s}); err != nil {
		return faultResult{}, err
	}
	if err := calm(ctx, o.dir, []*side{s}); err != nil {
		return faultResult{}, err
	}

	node := s.members[slices.IndexFunc(s.members, func(m member) bool { return m.name == v.node })]
	began := make(chan error, 1)
	end := func() {}
	go func() {
		time.Sleep(o.turn)
		var err error
		end, err = f.begin(node.pid)
		began <- err
	}()

	r, err := load.Run(s.pids(node.name), w.clients, 2*o.turn+faultGrace, 1<<30, w.work(s.client))
	if failed := <-began; failed != nil {
		return faultResult{}, fmt.Errorf("%s: %w", node.name, failed)
	}

	end()
	if err != nil {
		return faultResult{}, fmt.Errorf("%s: %w", v.name, err)
	}

	done := faultResult{server: v.name, fault: f.name, before: r.Before(o.turn), after: r.After(o.turn + faultGrace)}
	if done.after.FirstError != nil {
		fmt.Fprintf(os.Stderr, "first error: %v\n", done.after.FirstError)
	}

	for _, m := range s.members {
		if m.name == node.name {
			continue
		}
		peak, err := load.PeakMemory(m.pid)
		if err != nil {
			return faultResult{}, err
		}
		if peak > done.peak {
			done.largest, done.peak = m.name, peak
		}
	}
	return done, nil
}
