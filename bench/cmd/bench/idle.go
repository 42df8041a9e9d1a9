package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"hangar.example/hangar.git/bench/load"
)

// runIdle measures the memory of each process of servers that hold a few objects and have had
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
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(o.idle):
	}

	var b strings.Builder
	fmt.Fprintf(&b, "Taken on %s with %s, after %v without a request.%s\n\n", time.Now().UTC().Format(time.DateOnly), machine(), o.idle, versions(ctx, o, all))
	b.WriteString("| | resident | private | each process, resident (private), in MiB |\n|---|---|---|---|\n")
	for _, s := range sides {
		if err := s.idleRow(&b); err != nil {
			return err
		}
	}
	return o.publish(idleSection, b.String())
}

func (s *side) idleRow(b *strings.Builder) error {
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
	fmt.Fprintf(b, "| %s | %d MiB | %d MiB | %s |\n", s.name, allResident>>20, allPrivate>>20, strings.Join(each, ", "))
	return nil
}
