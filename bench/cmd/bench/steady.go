package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"text/tabwriter"
	"time"

	"hangar.example/hangar.git/bench/load"
)

const (
	// steadyRate is the number of small writes started per second, regardless of the server's
	// latency.
	steadyRate = 1000
	// steadyClients limits the writes in flight.
	steadyClients = 256
	// stall is the latency that no small write should exceed.
	stall = 50 * time.Millisecond
)

// runSteady measures the latency of small writes at a constant rate well below saturation.
func runSteady(ctx context.Context, o options) error {
	all, err := chosen(o, "^Hangar")
	if err != nil {
		return err
	}
	out := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(out, "%d writes of 4 KiB a second\tp50\tp99\tp99.9\tlongest\tabove %s\terrors\tthe disk's longest sync\t\n", steadyRate, stall)
	for _, v := range all {
		if err := v.measureSteady(ctx, o, out); err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
	}
	return out.Flush()
}

func (v server) measureSteady(ctx context.Context, o options, out *tabwriter.Writer) error {
	s, err := v.open(ctx, o)
	if err != nil {
		return err
	}
	defer s.stop()

	if err := calm(ctx, o.dir, []*side{s}); err != nil {
		return err
	}
	probing, stop := context.WithCancel(ctx)
	var disk time.Duration
	var diskErr error
	var wg sync.WaitGroup
	wg.Go(func() { disk, diskErr = longestSync(probing, o.dir) })
	took, errs := steady(ctx, o.steady, putWork(4*kib, steadyClients)(s.client))
	stop()
	wg.Wait()
	if diskErr != nil {
		return diskErr
	}

	if len(took) == 0 {
		return fmt.Errorf("nothing was written: %w", errs[0])
	}
	slices.Sort(took)
	onTime, _ := slices.BinarySearch(took, stall+1)
	at := func(share float64) time.Duration {
		return took[int(share*float64(len(took)))].Round(10 * time.Microsecond)
	}
	fmt.Fprintf(out, "%s\t%s\t%s\t%s\t%s\t%d of %d\t%d\t%s\t\n", v.name, at(0.5), at(0.99), at(0.999),
		took[len(took)-1].Round(10*time.Microsecond), len(took)-onTime, len(took), len(errs), disk.Round(10*time.Microsecond))
	return nil
}

// steady starts operations at a constant rate and returns their latencies. A latency counts from
// the scheduled start, to avoid coordinated omission.
func steady(ctx context.Context, length time.Duration, work load.Work) (took []time.Duration, errs []error) {
	var mu sync.Mutex
	var next atomic.Int64
	var wg sync.WaitGroup
	begun := time.Now()
	for c := range steadyClients {
		wg.Go(func() {
			for ctx.Err() == nil {
				i := next.Add(1)
				after := time.Duration(i) * time.Second / steadyRate
				if after > length {
					return
				}

				due := begun.Add(after)
				time.Sleep(time.Until(due))
				_, _, err := work(c, int(i))

				mu.Lock()
				if err != nil {
					errs = append(errs, err)
				} else {
					took = append(took, time.Since(due))
				}
				mu.Unlock()
			}
		})
	}
	wg.Wait()
	return took, errs
}

// longestSync repeatedly overwrites and syncs 4 KiB until ctx ends, and returns the longest sync
// time.
func longestSync(ctx context.Context, dir string) (longest time.Duration, err error) {
	f, err := os.Create(filepath.Join(dir, "sync.probe"))
	if err != nil {
		return 0, err
	}
	defer func() { _ = os.Remove(f.Name()) }() // a leftover file only wastes space
	defer f.Close()

	for ctx.Err() == nil {
		took, err := timedSync(f, make([]byte, 4*kib), 0)
		if err != nil {
			return 0, err
		}
		longest = max(longest, took)
		select {
		case <-ctx.Done():
		case <-time.After(20 * time.Millisecond):
		}
	}
	return longest, nil
}
