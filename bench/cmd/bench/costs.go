package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"hangar.example/hangar.git/bench/load"
)

const (
	servicesSection = "separate services"
	// failedCell stands for a measurement that ended with an error.
	failedCell = "failed"
	// requestTimeout keeps a server that hangs from delaying the others' results.
	requestTimeout = 30 * time.Second
)

// costs holds one server's results in one row, with an element for each round.
type costs struct {
	cpu, traffic []float64 // nanoseconds and bytes, per operation or per MiB
	peak         int64
	err          error
}

// costTable collects the results of the section. Its first server is compared with the peers.
type costTable struct {
	servers  []server
	rows     [][]string
	peaks    []int64
	failures error // of single cells
}

// reportServices compares the CPU time and the internal traffic of requests on clusters. A failed
// request costs only its own cell.
func reportServices(ctx context.Context, o options) error {
	peers := []server{
		{name: "Garage, gateway and 3 nodes", program: "garage", start: garageCluster{replicas: 3, gateways: 1}.start},
		{name: "MinIO, balancer and 4 nodes", program: "minio", https: true, start: startMinIO(4, 4)},
		{name: "SeaweedFS, gateway and 3 nodes", program: "weed", https: true, start: weedCluster{replicas: 3}.start},
	}
	all, err := chosen(o, "services$| and . nodes$", append(serviceServers(), peers...)...)
	if err != nil {
		return err
	}

	t := &costTable{servers: append(all, baselineCluster()), peaks: make([]int64, len(all)+1)}
	if err := t.measure(ctx, o, sdkRows(), nil); err != nil {
		return err
	}
	if hasSHAInstructions() {
		if err := t.measure(ctx, o, rowsWithoutSHA(), disableSHA); err != nil {
			return err
		}
	}
	return errors.Join(t.failures, o.publish(servicesSection, o.turnsCaption()+t.String()+versionsParagraph(ctx, o, all)))
}

// measure starts all servers, and adds some rows.
func (t *costTable) measure(ctx context.Context, o options, rows []sdkRow, change func(*server)) error {
	rows = slices.DeleteFunc(rows, func(row sdkRow) bool { return !o.runs(workload{name: row.name}) })
	if len(rows) == 0 {
		return nil
	}

	sides, err := openAll(ctx, o, t.servers, change)
	if err != nil {
		return err
	}
	defer stopAll(sides)

	for _, row := range rows {
		if ctx.Err() != nil {
			break
		}
		results := row.measure(ctx, o, t.servers, sides)
		t.add(row, results)
		for i, r := range results {
			if r.err != nil {
				t.failures = errors.Join(t.failures, fmt.Errorf("%s: %s: %w", sides[i].name, row.name, r.err))
			}
		}
	}
	return nil
}

// measure lets the servers take turns. Each round begins with another server.
func (row sdkRow) measure(ctx context.Context, o options, all []server, sides []*side) []costs {
	results := make([]costs, len(sides))
	works := make([]load.Work, len(sides))
	for round := range o.rounds {
		for turn := range sides {
			i := (round + turn) % len(sides)
			r := &results[i]
			if r.err != nil || !row.supportedBy(all[i]) {
				continue
			}
			if round == 0 || row.consumes {
				works[i], r.err = row.prepare(newAWSClient(ctx, sides[i]))
				r.err = errors.Join(r.err, calm(ctx, o.dir, sides[i:i+1]))
			}
			if r.err == nil {
				r.err = r.addTurn(ctx, o, row, sides[i], works[i])
			}
		}
	}
	return results
}

// addTurn counts until the server is idle again, because a store may answer before its last replica
// has the data.
func (c *costs) addTurn(ctx context.Context, o options, row sdkRow, s *side, work load.Work) error {
	cpuBefore, trafficBefore, err := s.usage()
	if err != nil {
		return err
	}
	r, err := load.Run(s.pids(), row.clients, o.turn, row.limit, work)
	if err := errors.Join(err, turnError(r)); err != nil {
		return err
	}
	if err := calm(ctx, o.dir, []*side{s}); err != nil {
		return err
	}
	cpu, traffic, err := s.usage()
	if err != nil {
		return err
	}

	units := float64(r.Ops)
	if row.perMiB {
		units = float64(r.Bytes) / mib
	}
	cost := float64(cpu-cpuBefore) / units
	c.cpu = append(c.cpu, cost)
	c.traffic = append(c.traffic, float64(traffic-trafficBefore)/units)
	c.peak = max(c.peak, r.Peak)
	fmt.Fprintf(os.Stderr, "%s: %s: %d operations in %s, CPU time %s\n", row.name, s.name, r.Ops, short(r.Elapsed), short(time.Duration(cost)))
	return nil
}

// turnError returns the reason why a turn cannot be compared with others, or nil.
func turnError(r load.Result) error {
	if r.Ops == 0 && r.FirstError == nil {
		return errors.New("no request began within a turn: the machine is too busy")
	}
	return r.FirstError
}

// usage returns the server's total CPU time, and the total traffic between its gateway and its nodes.
func (s *side) usage() (cpu time.Duration, traffic int64, err error) {
	cpu, err = load.CPU(s.pids()...)
	if err != nil {
		return 0, 0, err
	}
	traffic, err = s.network.traffic()
	return cpu, traffic, err
}

// add appends a row with the medians of all servers, the traffic of the first, and its ratios.
func (t *costTable) add(row sdkRow, results []costs) {
	cells := []string{row.name}
	if row.perMiB {
		cells[0] += ", per MiB"
	}

	var peers, baseline []float64
	for i, r := range results {
		v := t.servers[i]
		t.peaks[i] = max(t.peaks[i], r.peak)
		switch {
		case r.err != nil:
			cells = append(cells, failedCell)
		case len(r.cpu) == 0:
			cells = append(cells, "")
		default:
			cells = append(cells, short(time.Duration(middle(r.cpu))))
			if i > 0 && v.program != "" {
				peers = append(peers, middle(r.cpu))
			} else if v.name == baselineName {
				baseline = append(baseline, middle(r.cpu))
			}
		}
	}

	comparisons := make([]string, 3)
	if first := results[0]; first.err == nil && len(first.cpu) > 0 {
		comparisons[0] = thousands(middle(first.traffic)/1e3) + " kB"
		for i, others := range [][]float64{peers, baseline} {
			if len(others) > 0 {
				comparisons[i+1] = ratio(middle(first.cpu), slices.Min(others))
			}
		}
	}
	t.rows = append(t.rows, append(cells, comparisons...))
}

// String returns the table in Markdown.
func (t *costTable) String() string {
	header, memory := []string{""}, []string{"peak memory"}
	for i, v := range t.servers {
		header = append(header, v.name)
		memory = append(memory, commas(int(t.peaks[i]/mib))+" MiB")
	}
	header = append(header, "Hangar's traffic", "CPU time ÷ best peer's", "CPU time ÷ baseline's")
	return table(slices.Concat([][]string{header}, t.rows, [][]string{append(memory, "", "", "")}))
}
