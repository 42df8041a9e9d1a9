package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"hangar.example/hangar.git/bench/load"
)

// runIdle measures the CPU use and the memory of servers that hold a few objects and have had
// no request for o.idle.
func runIdle(ctx context.Context, o options) error {
	all, err := chosen(o, "")
	if err != nil {
		return err
	}

	var sides []*side
	for _, v := range all {
		if v.writesOnly { // fsync makes no difference to an idle server
			continue
		}
		fmt.Fprintf(os.Stderr, "starting %s…\n", v.name)
		s, err := v.open(ctx, o)
		if err != nil {
			return err
		}
		defer s.stop()
		sides = append(sides, s)
	}

	fmt.Fprintf(os.Stderr, "resting for %v…\n", o.idle)
	shares, err := idleCPU(ctx, sides, o.idle)
	if err != nil {
		return err
	}

	var b strings.Builder
	b.WriteString(o.caption("after %v without a request", o.idle))
	b.WriteString("| | CPU, of one core | resident | private | each process, resident (private), in MiB |\n|---|---|---|---|---|\n")
	for i, s := range sides {
		if err := s.idleRow(&b, shares[i]); err != nil {
			return err
		}
	}
	return o.publish(idleSection, b.String())
}

// idleCPU waits for the given time. It returns the share of a core that each server has used in the
// second half, when the work of its start is over.
func idleCPU(ctx context.Context, sides []*side, rest time.Duration) ([]float64, error) {
	before, err := cpuAfter(ctx, sides, rest/2)
	if err != nil {
		return nil, err
	}
	after, err := cpuAfter(ctx, sides, rest/2)
	if err != nil {
		return nil, err
	}

	shares := make([]float64, len(sides))
	for i := range sides {
		shares[i] = float64(after[i]-before[i]) / float64(rest/2)
	}
	return shares, nil
}

// cpuAfter returns the total CPU time of each server after a pause.
func cpuAfter(ctx context.Context, sides []*side, pause time.Duration) (all []time.Duration, _ error) {
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(pause):
	}

	for _, s := range sides {
		used, err := load.CPU(s.pids()...)
		if err != nil {
			return nil, err
		}
		all = append(all, used)
	}
	return all, nil
}

func (s *side) idleRow(b *strings.Builder, cpuShare float64) error {
	var each []string
	var allResident, allPrivate int64
	for _, m := range s.members {
		resident, err := load.Memory(m.pid)
		if err != nil {
			return err
		}
		private, err := load.PrivateMemory(m.pid)
		if err != nil {
			return err
		}
		allResident, allPrivate = allResident+resident, allPrivate+private
		each = append(each, fmt.Sprintf("%s %d (%d)", m.name, resident>>20, private>>20))
	}
	fmt.Fprintf(b, "| %s | %.2f %% | %d MiB | %d MiB | %s |\n", s.name, 100*cpuShare, allResident>>20, allPrivate>>20, strings.Join(each, ", "))
	return nil
}
