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

// reportServices compares the CPU time and the internal traffic of requests on clusters. A failure
// costs only its own cell, or its server's column.
func reportServices(ctx context.Context, o options) error {
	behindGateway := server{name: "Garage, gateway and 3 nodes", program: "garage", start: garageCluster{replicas: 3, gateways: 1}.start}
	behindBalancer := server{name: "MinIO, balancer and 4 nodes", program: "minio", https: true, start: startMinIO(4, 4)}
	wanted, failures := chosen(o, "services$| and . nodes$", append(serviceServers(), behindGateway, behindBalancer)...)
	var running []server
	var sides []*side
	for _, v := range wanted {
		s, err := v.open(ctx, o)
		if err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		defer s.stop()
		running = append(running, v)
		sides = append(sides, s)
	}
	if len(sides) == 0 {
		return failures
	}

	rows := [][]string{append(costHeader(sides), "CPU time ÷ best peer's")}
	peaks := make([]int64, len(sides))
	for _, row := range sdkRows() {
		if !o.runs(workload{name: row.name}) || ctx.Err() != nil {
			continue
		}
		results := row.measure(ctx, o, running, sides)
		rows = append(rows, append(row.cells(sides, results), ratioToBestPeer(results)))
		for i, r := range results {
			peaks[i] = max(peaks[i], r.peak)
			if r.err != nil {
				failures = errors.Join(failures, fmt.Errorf("%s: %s: %w", sides[i].name, row.name, r.err))
			}
		}
	}

	memory := make([]string, len(rows[0]))
	memory[0] = "peak memory"
	for i, peak := range peaks {
		memory[i+1] = commas(int(peak/mib)) + " MiB"
	}
	text := o.turnsCaption() + table(append(rows, memory)) + versionsParagraph(ctx, o, running)
	return errors.Join(failures, o.publish(servicesSection, text))
}

// measure lets the servers take turns. Each round begins with another server.
func (row sdkRow) measure(ctx context.Context, o options, all []server, sides []*side) []costs {
	results := make([]costs, len(sides))
	works := make([]load.Work, len(sides))
	for round := range o.rounds {
		for turn := range sides {
			i := (round + turn) % len(sides)
			r := &results[i]
			if r.err != nil || slices.Contains(row.unsupportedBy, all[i].program) {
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

func costHeader(sides []*side) []string {
	cpu := []string{""}
	var traffic []string
	for _, s := range sides {
		cpu = append(cpu, s.name)
		if s.network != nil {
			traffic = append(traffic, "traffic of "+s.name)
		}
	}
	return append(cpu, traffic...)
}

// cells returns the row's medians, in the order of costHeader.
func (row sdkRow) cells(sides []*side, results []costs) []string {
	cpu := []string{row.name}
	if row.perMiB {
		cpu[0] += ", per MiB"
	}

	var traffic []string
	for i, r := range results {
		moved := ""
		switch {
		case r.err != nil:
			cpu = append(cpu, failedCell)
		case len(r.cpu) == 0:
			cpu = append(cpu, "not supported")
		default:
			cpu = append(cpu, short(time.Duration(middle(r.cpu))))
			moved = thousands(middle(r.traffic)/1e3) + " kB"
		}
		if sides[i].network != nil {
			traffic = append(traffic, moved)
		}
	}
	return append(cpu, traffic...)
}

// ratioToBestPeer divides the first server's CPU time by the least of the others, if there is one.
func ratioToBestPeer(results []costs) string {
	var medians []float64
	for i, r := range results {
		if r.err == nil && len(r.cpu) > 0 {
			medians = append(medians, middle(r.cpu))
		} else if i == 0 {
			return ""
		}
	}
	if len(medians) < 2 {
		return ""
	}
	return ratio(medians[0], slices.Min(medians[1:]))
}
