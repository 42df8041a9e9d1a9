package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"hangar.example/hangar.git/bench/load"
)

// Each slow client transfers slowPiece bytes per second, for the duration slowFor.
const slowPiece, slowFor = 64 * kib, 40 * time.Second

// runSlow measures the memory of each process while o.slow clients upload and download slowly.
func runSlow(ctx context.Context, o options) error {
	all, err := chosen(o, "^Hangar, 3 copies")
	if err != nil {
		return err
	}
	for _, v := range all {
		if err := v.with(ctx, o, func(s *side) error { return s.trickle(ctx, o.slow) }); err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
	}
	return nil
}

// trickle runs slow clients, of which half upload and half download, and prints each process's peak
// memory.
func (s *side) trickle(ctx context.Context, clients int) error {
	if err := errors.Join(stock10M.fill(s.client), load.ResetPeak(s.pids()...)); err != nil {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, slowFor)
	defer cancel()

	moved, errs := make([]int64, clients), make([]error, clients)
	var running sync.WaitGroup
	for c := range clients {
		running.Go(func() {
			key := stock10M.key(c, 0)
			size := 0
			piece := make([]byte, slowPiece)
			if c%2 == 1 {
				key = fmt.Sprint("slow/", c)
				size = 10 * mib
				_, _ = rand.NewChaCha8([32]byte{byte(c), byte(c >> 8)}).Read(piece) // never fails
			}
			moved[c], errs[c] = s.client.Trickle(ctx, key, size, piece)
		})
	}
	running.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}

	var served [2]int // downloads, uploads
	for c, n := range moved {
		if n >= mib {
			served[c%2]++
		}
	}

	fmt.Printf("%s, %d clients at %d KiB/s for %v: %d downloads got a MiB or more, %d uploads sent as much into their sockets\n",
		s.name, clients, slowPiece/kib, slowFor, served[0], served[1])
	for _, m := range s.members {
		peak, err := load.PeakMemory(m.pid)
		if err != nil {
			return err
		}
		fmt.Printf("  %s: %d MiB at most\n", m.name, peak>>20)
	}
	return nil
}
