package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"hangar.example/hangar.git/bench/load"
)

const (
	// samples is the number of memory samples in a long run.
	samples = 60
	// A process counts as growing if its peak memory in the last quarter of the run exceeds that in
	// the second quarter by more than 10 % and by more than noGrowth.
	noGrowth = 16 * mib
)

// runLong reports whether memory stays flat under a mixed load.
func runLong(ctx context.Context, o options) error {
	all, err := chosen(o, "^"+threeCopies+"$")
	if err != nil {
		return err
	}
	for _, v := range all {
		if err := v.measureLong(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

func (v server) measureLong(ctx context.Context, o options) error {
	s, err := v.open(ctx, o)
	if err != nil {
		return err
	}
	defer s.stop()

	w := mixed()
	if err := w.prepareAll([]*side{s}); err != nil {
		return err
	}

	fmt.Printf("%s, the largest size of each process in MiB:\n", v.name)
	out := tabwriter.NewWriter(os.Stdout, 11, 8, 2, ' ', tabwriter.AlignRight)
	names := make([]string, len(s.members))
	for i, m := range s.members {
		names[i] = m.name
	}

	fmt.Fprintf(out, "after\top/s\tMiB/s\tp99\terrors\t%s\t\n", strings.Join(names, "\t"))
	sizes := make([][]int64, len(s.members))
	work := w.work(s.client)
	for i := range samples {
		r, err := load.Run(s.pids(), w.clients, max(o.long/samples, time.Second), w.limit, work)
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			return err
		}

		fmt.Fprintf(out, "%s\t%.0f\t%.0f\t%s\t%d\t", time.Duration(i+1)*o.long/samples, r.PerSecond(), r.MiBPerSecond(), r.P99.Round(time.Millisecond), r.Errors)
		for j, m := range s.members {
			size, err := load.PeakMemory(m.pid)
			if err != nil {
				return err
			}
			sizes[j] = append(sizes[j], size)
			fmt.Fprintf(out, "%d\t", size>>20)
		}

		fmt.Fprintln(out)
		if err := out.Flush(); err != nil {
			return err
		}
		if r.FirstError != nil {
			fmt.Fprintf(os.Stderr, "first error: %v\n", r.FirstError)
		}
	}

	for j, name := range names {
		early, late, grows := growth(sizes[j])
		fmt.Printf("%s: %d MiB in the second quarter, %d in the last: %s\n", name, early>>20, late>>20, map[bool]string{true: "it grows", false: "flat"}[grows])
	}
	return nil
}

// growth returns the peaks of the second and the last quarter of sizes, and whether the difference
// counts as growth.
func growth(sizes []int64) (early, late int64, grows bool) {
	n := len(sizes)
	early, late = slices.Max(sizes[n/4:n/2]), slices.Max(sizes[n-n/4:])
	return early, late, late > early+max(early/10, noGrowth)
}
