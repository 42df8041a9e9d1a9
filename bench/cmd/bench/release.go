package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"os"
	"slices"
	"time"

	"hangar.example/hangar.git/bench/load"
)

const (
	releaseSection = "previous release"
	// pairTurn is short, because a machine's speed drifts by more than two releases differ.
	pairTurn = 100 * time.Millisecond
	// minPairs is the smallest sample whose median has a 95 % confidence interval.
	minPairs = 6
)

// reportRelease prints a comparison of this build with the binaries in o.peers.
// A failure costs only its own row.
func reportRelease(ctx context.Context, o options) error {
	pair, err := chosen(o, "^("+oneProcess+"|"+otherVersion+")$", serviceServers()...)
	if err != nil {
		return err
	}
	if len(pair) != 2 {
		return fmt.Errorf("got %d servers, want 2: copy the previous release's binaries into the directory of -peers, and check -servers", len(pair))
	}

	var failures error
	rows := [][]string{{"", pair[0].name, pair[1].name, "ratio of throughput", "ratio of server CPU per operation"}}
	for _, w := range slices.Concat(workloads(listed), []workload{putAndDelete()}, itemWorkloads()) {
		if !o.runs(w) || w.k2v && w.clients == 1 || ctx.Err() != nil {
			continue
		}

		var row []string
		err := pair[0].with(ctx, o, func(current *side) error {
			return pair[1].with(ctx, o, func(previous *side) (err error) {
				row, err = w.comparePair(ctx, o, []*side{current, previous})
				return err
			})
		})
		if err != nil {
			failures = errors.Join(failures, fmt.Errorf("%s: %w", w.name, err))
			row = []string{w.title(), "", "", failedCell, failedCell}
		}
		fmt.Fprintln(os.Stderr, row)
		rows = append(rows, row)
	}
	text := o.caption("alternating turns of %v, for %v per workload", pairTurn, o.pairTime()) + table(rows) + versionsParagraph(ctx, o, pair)
	fmt.Printf("\n%s\n", text)
	return failures
}

// pairTime gives each of two servers as much time as its rounds take in other sections.
func (o options) pairTime() time.Duration { return 2 * time.Duration(o.rounds) * o.turn }

func putAndDelete() workload {
	const clients = 16
	b := newBodies(clients, 4*kib)
	return workload{name: "PUT and DELETE 4KiB", clients: clients, limit: 1 << 30, work: func(cl *load.Client) load.Work {
		return func(c, i int) (int64, int64, error) {
			key := fmt.Sprintf("deleted/%d/%d", c, i)
			if _, err := cl.Do(http.MethodPut, key, "", b.next(c), true); err != nil {
				return 0, 0, err
			}
			_, err := cl.Do(http.MethodDelete, key, "", nil, true)
			return 4 * kib, 0, err
		}
	}}
}

// comparePair returns the table row of a workload. Its ratios are medians over pairs of adjacent
// turns, whose order alternates.
func (w workload) comparePair(ctx context.Context, o options, sides []*side) ([]string, error) {
	if w.of(sides[0]) == nil || w.of(sides[1]) == nil {
		return nil, errors.New("a server has no K2V endpoint")
	}
	if err := w.prepareAll(sides); err != nil {
		return nil, err
	}
	if err := calm(ctx, o.dir, sides); err != nil {
		return nil, err
	}

	works := []load.Work{w.resuming(sides[0]), w.resuming(sides[1])}
	var turns [2][]load.Result
	var speed, cost []float64
	end := time.Now().Add(o.pairTime())
	for round := 0; round < minPairs || time.Now().Before(end); round++ {
		for _, i := range []int{round % 2, 1 - round%2} {
			r, err := load.Run(sides[i].pids(), w.clients, pairTurn, w.limit, works[i])
			if err := errors.Join(err, turnError(r)); err != nil {
				return nil, fmt.Errorf("%s: %w", sides[i].name, err)
			}
			turns[i] = append(turns[i], r)
		}

		current, previous := turns[0][round], turns[1][round]
		speed = append(speed, current.PerSecond()/previous.PerSecond())
		cost = append(cost, float64(current.CPUPerOp())/float64(previous.CPUPerOp()))
	}
	return []string{w.title(), w.rate(median(turns[0])), w.rate(median(turns[1])), medianInterval(speed), medianInterval(cost)}, nil
}

// resuming numbers each client's operations across turns. Short turns would otherwise repeat the
// same few keys.
func (w workload) resuming(s *side) load.Work {
	work := w.work(w.of(s))
	done := make([]int, w.clients)
	return func(c, _ int) (int64, int64, error) {
		done[c]++
		return work(c, done[c])
	}
}

// medianInterval formats the median of some ratios and its 95 % confidence interval. The number of
// samples below the true median is binomial, here approximated by a normal distribution.
func medianInterval(ratios []float64) string {
	slices.Sort(ratios)
	n := len(ratios)
	excluded := max(0, int((float64(n-1)-1.96*math.Sqrt(float64(n)))/2))
	return fmt.Sprintf("%.2f (%.2f to %.2f)", (ratios[(n-1)/2]+ratios[n/2])/2, ratios[excluded], ratios[n-1-excluded])
}
