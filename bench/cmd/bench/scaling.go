package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"hangar.example/hangar.git/bench/load"
)

// topology is the size of a cluster. It has that many nodes of each kind.
type topology struct{ gateways, nodes, copies int }

// scalingClients is the number of clients for each process of the tier that grows.
const scalingClients = 16

// scalingSeries is a workload on clusters in which one tier grows.
type scalingSeries struct {
	tier, workload string // tier is the prefix of the processes' names
}

// reportScaling measures the throughput of growing clusters. Each process of the growing tier gets
// o.share of a core, so that one machine can stand for many slow ones.
func reportScaling(ctx context.Context, o options) error {
	rows := [][]string{{"tier", "workload", "processes", "throughput", "ratio to linear", "use of the CPU limit"}}
	for _, group := range []struct {
		clusters []topology
		series   []scalingSeries
	}{
		{[]topology{{1, 3, 3}, {2, 3, 3}, {4, 3, 3}}, []scalingSeries{{"gateway", "GET 4KiB"}, {"gateway", "GET 1MiB"}, {"gateway", "PUT 1MiB"}}},
		{[]topology{{1, 3, 3}, {1, 6, 3}}, []scalingSeries{{"meta", "GET 4KiB"}, {"meta", "PUT 4KiB"}, {"blocks", "GET 1MiB"}, {"blocks", "PUT 1MiB"}}},
	} {
		results := map[scalingSeries][][]string{}
		perProcess := map[scalingSeries]float64{} // the throughput in the smallest cluster
		for _, size := range group.clusters {
			err := server{name: oneProcess, start: size.start}.with(ctx, o, func(s *side) error {
				for _, series := range group.series {
					r, n, err := series.measure(o, s)
					if err != nil {
						return fmt.Errorf("%s, %s: %w", series.tier, series.workload, err)
					}
					if perProcess[series] == 0 {
						perProcess[series] = r.PerSecond() / n
					}
					row := []string{series.tier, spaceUnits(series.workload), fmt.Sprint(n), workload{}.cell(r), ratio(r.PerSecond()/n, perProcess[series]),
						fmt.Sprintf("%.0f %%", 100*r.CPU.Seconds()/(r.Elapsed.Seconds()*n*o.share))}
					fmt.Fprintln(os.Stderr, strings.Join(row, ", "))
					results[series] = append(results[series], row)
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
		for _, series := range group.series {
			rows = append(rows, results[series]...)
		}
	}
	return o.publish("scaling", caption("%s, with turns of %v and %.0f %% of a core per process", o.roundsText(), o.turn, 100*o.share)+table(rows))
}

// measure returns the median turn and the number of processes in the tier.
func (series scalingSeries) measure(o options, s *side) (r load.Result, processes float64, err error) {
	var pids []int
	for _, m := range s.members {
		if strings.HasPrefix(m.name, series.tier) {
			pids = append(pids, m.pid)
		}
	}
	w := workloadsNamed(series.workload)[0]
	if err := w.prepareAll([]*side{s}); err != nil {
		return r, 0, err
	}
	var groups []load.Work // each has its own buffers, and one gateway
	for i := range pids {
		groups = append(groups, workloadsNamed(series.workload)[0].work(s.gateways[i%len(s.gateways)]))
	}
	work := func(c, i int) (int64, int64, error) { return groups[c/scalingClients](c%scalingClients, i+c) }
	clients := len(pids) * scalingClients
	// A first turn opens the connections and allocates the buffers.
	if _, err := load.Run(pids, clients, 300*time.Millisecond, w.limit, work); err != nil {
		return r, 0, err
	}
	for _, pid := range pids {
		release, failed := limitCPU(pid, o.share)
		if failed != nil {
			return r, 0, fmt.Errorf("limiting CPU time needs root and the cgroup controller cpu: %w", failed)
		}
		defer func() { err = errors.Join(err, release()) }()
	}
	turns := make([]load.Result, o.rounds)
	for i := range turns {
		if turns[i], err = load.Run(pids, clients, o.turn, w.limit, work); err != nil {
			return r, 0, err
		}
	}
	return median(turns), float64(len(pids)), nil
}
