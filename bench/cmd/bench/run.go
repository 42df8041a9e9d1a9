package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"sync"
	"text/tabwriter"
	"time"

	"hangar.example/hangar.git/bench/load"
)

type options struct {
	// visitors is the number of slow streams.
	visitors int
	bin, dir string
	build    string // the output of `hangar --version`
	turn     time.Duration
	rounds   int
	only     *regexp.Regexp // the workloads that are run; nil for the usual ones
	ops      string
	peers    string        // where the binaries of other stores are
	servers  string        // which are measured, where there are several
	write    string        // the page that tells of them
	long     time.Duration // of one load
	steady   time.Duration // of an even load
	idle     time.Duration // of a rest
	slow     int           // clients

	// The flags of these names describe the settings of -report.
	sections                              string
	space, stock, listed, refill, objects int
	parquetRows                           int
	share                                 float64
}

// runs reports whether a workload was asked for.
func (o options) runs(w workload) bool { return o.only == nil || o.only.MatchString(w.name) }

func run(ctx context.Context, o options) error {
	ours, err := startOurs(ctx, o)
	if err != nil {
		return err
	}
	defer ours.stop()
	floor := &side{name: "floor"}
	defer floor.stop()
	if err := floor.startFloor(ctx, o); err != nil {
		return err
	}
	alone, err := measureDisk(o.dir)
	if err != nil {
		return fmt.Errorf("the disk alone: %w", err)
	}
	fmt.Println(alone)
	out := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(out, header)
	for _, w := range append(workloads(10_000), itemWorkloads()...) {
		if !o.runs(w) {
			continue
		}
		fmt.Fprintf(os.Stderr, "running %s…\n", w.name)
		r, err := w.measure(ctx, o, floor, ours)
		if err != nil {
			return fmt.Errorf("%s: %w", w.name, err)
		}
		w.row(out, floor.name, r[0], r[0])
		w.row(out, ours.name, r[1], r[0])
	}
	if err := out.Flush(); err != nil {
		return err
	}
	compareInserts(os.Stdout, ours)
	return nil
}

// startOurs starts Hangar on o.dir.
func startOurs(ctx context.Context, o options) (*side, error) {
	ours := &side{name: "hangar"}
	if err := ours.startOne(ctx, o, o.dir); err != nil {
		ours.stop()
		return nil, err
	}
	return ours, nil
}

func (s *side) startFloor(ctx context.Context, o options, flags ...string) error {
	at, err := addresses(ctx, 2)
	if err != nil {
		return err
	}
	s.client, s.k2v = load.NewClient(at[0], region, keyID, secret, bucket), load.NewK2VClient(at[1], region, keyID, secret, bucket)
	flags = append(flags, "--addr", at[0], "--k2v-addr", at[1], "--access-key", keyID, "--secret-key", secret, "--bucket", bucket)
	if err := s.run(ctx, "floor", os.Environ(), filepath.Join(o.bin, "floor"), flags...); err != nil {
		return err
	}
	return s.await(ctx, func() error { return serves(ctx, "http://"+at[0]+"/") })
}

// measure lets the sides take turns and returns the median turn of each.
func (w workload) measure(ctx context.Context, o options, sides ...*side) ([]load.Result, error) {
	if err := w.prepareAll(sides); err != nil {
		return nil, err
	}
	turns := make([][]load.Result, len(sides))
	for range o.rounds {
		for i, s := range sides {
			if err := calm(ctx, o.dir, sides); err != nil {
				return nil, err
			}
			r, err := s.during(ctx, w, func() (load.Result, error) {
				return load.Run(s.pids(), w.clients, o.turn, w.limit, w.work(w.of(s)))
			})
			if err != nil {
				return nil, fmt.Errorf("%s: %w", s.name, err)
			}
			if r.Ops == 0 {
				return nil, fmt.Errorf("%s: nothing succeeded: %w", s.name, r.FirstError)
			}
			turns[i] = append(turns[i], r)
		}
	}
	all := make([]load.Result, len(sides))
	for i, s := range sides {
		all[i] = median(turns[i])
		if s.items == nil {
			s.items = map[string]float64{}
		}
		s.items[w.name] = all[i].ItemsPerSecond()
		if all[i].FirstError != nil {
			fmt.Fprintf(os.Stderr, "%s on %s: first error: %v\n", w.name, s.name, all[i].FirstError)
		}
	}
	return all, nil
}

// prepareAll makes what a workload needs on all sides at once.
func (w workload) prepareAll(sides []*side) error {
	if w.prepare == nil {
		return nil
	}
	errs := make([]error, len(sides))
	var wg sync.WaitGroup
	for i, s := range sides {
		wg.Go(func() {
			if err := w.prepare(w.of(s)); err != nil {
				errs[i] = fmt.Errorf("%s: %w", s.name, err)
			}
		})
	}
	wg.Wait()
	return errors.Join(errs...)
}

const (
	// restless is the share of a CPU that servers use who still have to do with
	// what was asked of them before.
	restless = 0.2
	// look is how long they are watched at a time, patience how long in all.
	look     = 250 * time.Millisecond
	patience = 5 * time.Second
)

// calm waits until earlier turns are over: what they left to the system is on
// the disk, and the servers have come to rest. Those that do not are not waited
// for any longer.
func calm(ctx context.Context, dir string, sides []*side) error {
	if err := syncFileSystem(dir); err != nil {
		return err
	}
	var pids []int
	for _, s := range sides {
		pids = append(pids, s.pids()...)
	}
	for begun := time.Now(); time.Since(begun) < patience; {
		before, err := load.CPU(pids...)
		if err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(look):
		}
		after, err := load.CPU(pids...)
		if err != nil {
			return err
		}
		if (after - before).Seconds() < restless*look.Seconds() {
			break
		}
	}
	return nil
}

// header is the first line of what row prints.
const header = "workload\tserver\top/s\tMiB/s\titems/s\tp50\tp99\tCPU µs/op\tCPU ms/MiB\tpeak MiB\terrors\tratio\t"

// row prints what one server did, and its ratio to another one.
func (w workload) row(out io.Writer, name string, r, to load.Result) {
	perMiB := ""
	if r.Bytes > 0 {
		perMiB = fmt.Sprintf("%.2f", r.CPUPerMiB().Seconds()*1e3)
	}
	fmt.Fprintf(out, "%s\t%s\t%.0f\t%.0f\t%.0f\t%s\t%s\t%.0f\t%s\t%d\t%d\t%.2f\t\n", w.name, name, r.PerSecond(), r.MiBPerSecond(), r.ItemsPerSecond(),
		r.P50.Round(10*time.Microsecond), r.P99.Round(10*time.Microsecond),
		float64(r.CPUPerOp().Microseconds()), perMiB, r.Peak>>20, r.Errors, r.PerSecond()/to.PerSecond())
}

// of is the client of a side that the workload takes.
func (w workload) of(s *side) *load.Client {
	if w.k2v {
		return s.k2v
	}
	return s.client
}

// median is the turn with the median throughput, with the worst peak and all
// errors of any turn.
func median(turns []load.Result) load.Result {
	slices.SortFunc(turns, func(a, b load.Result) int { return cmp.Compare(a.PerSecond(), b.PerSecond()) })
	m := turns[len(turns)/2]
	m.Errors = 0
	for _, t := range turns {
		m.Peak = max(m.Peak, t.Peak)
		m.Errors += t.Errors
		if m.FirstError == nil {
			m.FirstError = t.FirstError
		}
	}
	return m
}
