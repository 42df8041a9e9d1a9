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
const scalingClients = 8

// scalingSeries is a workload on clusters in which one tier grows.
type scalingSeries struct {
	tier     string // the prefix of its processes' names
	workload *workload
}

// reportScaling measures the throughput of growing clusters. Every process gets o.share of a core, so
// that one machine can stand for many slow ones. The other tiers are large enough for the growing
// tier to be the bottleneck.
func reportScaling(ctx context.Context, o options) error {
	get := func(name string) *workload { return &workloadsNamed(name)[0] }
	put := func(name string, size int) *workload {
		return &workload{name: name, limit: 1 << 30, work: putWork(size, 6*scalingClients)}
	}
	rows := [][]string{{"tier", "workload", "processes", "throughput", "ratio to linear", "the tier's use of its CPU limit"}}

	for _, group := range []struct {
		clusters []topology
		series   []scalingSeries
	}{
		{[]topology{{1, 6, 3}, {2, 6, 3}, {4, 6, 3}}, []scalingSeries{{"gateway", get("GET 4KiB")}, {"gateway", get("GET 1MiB")}}},
		{[]topology{{8, 3, 3}, {8, 6, 3}}, []scalingSeries{{"meta", put("PUT 4KiB", 4*kib)}, {"blocks", put("PUT 1MiB", mib)}}},
	} {
		results := map[scalingSeries][][]string{}
		perProcess := map[scalingSeries]float64{} // the throughput in the smallest cluster
		for _, size := range group.clusters {
			err := server{name: oneProcess, start: size.start}.with(ctx, o, func(s *side) error {
				for _, series := range group.series {
					r, n, err := series.measure(o, s)
					if err != nil {
						return fmt.Errorf("%s, %s: %w", series.tier, series.workload.name, err)
					}
					if perProcess[series] == 0 {
						perProcess[series] = r.PerSecond() / n
					}
					row := []string{series.tier, spaceUnits(series.workload.name), fmt.Sprint(n), workload{}.cell(r), ratio(r.PerSecond()/n, perProcess[series]),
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
	return o.publish("scaling", o.caption("%s, with turns of %v and %.0f %% of a core per process", o.roundsText(), o.turn, 100*o.share)+table(rows))
}

// measure returns the median turn and the number of processes in the tier.
func (series scalingSeries) measure(o options, s *side) (r load.Result, processes float64, err error) {
	var pids []int
	for _, m := range s.members {
		if strings.HasPrefix(m.name, series.tier) {
			pids = append(pids, m.pid)
		}
	}

	w, clients := series.workload, len(pids)*scalingClients
	if err := w.prepareAll([]*side{s}); err != nil {
		return r, 0, err
	}

	var gateways []load.Work
	for _, client := range s.gateways {
		gateways = append(gateways, w.work(client))
	}

	work := func(c, i int) (int64, int64, error) { return gateways[c%len(gateways)](c, i) }
	// A first turn opens the connections and allocates the buffers.
	if _, err := load.Run(pids, clients, time.Second, w.limit, work); err != nil {
		return r, 0, err
	}

	for _, pid := range s.pids() {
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
