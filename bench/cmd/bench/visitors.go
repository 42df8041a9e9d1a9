package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/bench/load"
)

const (
	visitorRate = 16_000 // bytes per second: 128 kbit/s
	// A visitor is starved if it fails, or falls behind its rate by more than playerBuffer.
	playerBuffer = 5 * time.Second
	arrivalGap   = 3 * time.Millisecond
	visitorsTurn = 15 * time.Second
	videos       = 16
	publicPolicy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + bucket + `/*"}]}`
)

// runVisitors measures small anonymous GETs on an idle server, beside slow and paused downloads,
// and beside slow uploads.
func runVisitors(ctx context.Context, o options) error {
	all, err := chosen(o, "^(Hangar|MinIO)$")
	if err != nil {
		return err
	}

	var out strings.Builder
	fmt.Fprintln(&out, "| server | load | starved | peak RSS, MiB | CPU | p99 of 4 KiB | p99 of 200 KiB | bytes read per byte | from disk | to disk |\n|---|---|---|---|---|---|---|---|---|---|")
	for _, v := range all {
		err := v.with(ctx, o, func(s *side) error {
			if err := errors.Join(fill("video", videos, 10*mib)(s.client), fill("picture", 1, 200*kib)(s.client), s.client.Configure("policy", []byte(publicPolicy))); err != nil {
				return err
			}
			few := o.visitors / 4
			return errors.Join(
				s.besideAudience(ctx, &out, "idle", o.turn/2, 0, nil),
				s.besideAudience(ctx, &out, fmt.Sprintf("%d streams, %d paused", o.visitors, few), o.turn, o.visitors+few, (*audience).download),
				s.besideAudience(ctx, &out, fmt.Sprintf("%d uploads", few), o.turn, few, (*audience).upload))
		})
		if err != nil {
			return fmt.Errorf("%s: %w", v.name, err)
		}
	}
	return o.publish(visitorsSection, o.caption("each load lasts %v", o.turn)+out.String())
}

// audience is a group of slow visitors.
type audience struct {
	end            time.Time
	moved, starved atomic.Int64
}

// pace transfers one second of data each second, until the audience's end.
func (c *audience) pace(began time.Time, transfer func([]byte) (int, error)) error {
	piece := make([]byte, visitorRate)
	for due := began; due.Before(c.end); due = due.Add(time.Second) {
		time.Sleep(time.Until(due))
		if _, err := transfer(piece); err != nil {
			return err
		}
		c.moved.Add(visitorRate)
		if time.Since(due) > playerBuffer {
			return fmt.Errorf("%v late", time.Since(due))
		}
	}
	return nil
}

// headStart spreads the visitors over a block, so that a short run crosses as many block boundaries
// per second as a long one.
func headStart(i int) int { return i * 104_729 % mib }

// download plays a video. Every fifth visitor pauses instead, and resumes at the end.
func (c *audience) download(v *load.Visitor, i int) error {
	began := time.Now()
	body, err := v.Get(fmt.Sprintf("video/%08d", i%videos), headStart(i))
	if err != nil {
		return err
	}
	if i%5 != 0 {
		return c.pace(began, func(p []byte) (int, error) { return io.ReadFull(body, p) })
	}
	time.Sleep(time.Until(c.end))
	_, err = io.CopyN(io.Discard, body, 2*mib)
	return err
}

func (c *audience) upload(v *load.Visitor, i int) error {
	began := time.Now()
	body := &io.LimitedReader{R: rand.Reader, N: int64(headStart(i)) + int64(time.Until(c.end)/time.Second+2)*visitorRate}
	if err := v.BeginPut(fmt.Sprint("upload/", i), int(body.N)); err != nil {
		return err
	}
	if _, err := io.CopyN(v, body, int64(headStart(i))); err != nil {
		return err
	}

	if err := c.pace(began, func(p []byte) (int, error) {
		if _, err := io.ReadFull(body, p); err != nil {
			return 0, err
		}
		return v.Write(p)
	}); err != nil {
		return err
	}

	time.Sleep(time.Until(c.end))
	if _, err := io.Copy(v, body); err != nil {
		return err
	}
	_, err := v.Response()
	return err
}

// besideAudience lets visitors arrive, measures for the given time, and prints a row of the table.
func (s *side) besideAudience(ctx context.Context, out io.Writer, name string, length time.Duration, visitors int, visit func(*audience, *load.Visitor, int) error) error {
	if err := load.ResetPeak(s.pids()...); err != nil {
		return err
	}

	arrived := time.Now().Add(time.Duration(visitors)*arrivalGap + 3*time.Second)
	c := &audience{end: arrived.Add(length)}
	ctx, cancel := context.WithDeadline(ctx, c.end.Add(time.Minute))
	defer cancel()

	var running sync.WaitGroup
	for i := range visitors {
		running.Go(func() {
			time.Sleep(time.Duration(i) * arrivalGap)
			v, err := s.client.Visit(ctx)
			if err == nil {
				err = visit(c, v, i)
			}
			if err != nil && c.starved.Add(1) == 1 {
				fmt.Fprintf(os.Stderr, "%s, %s: the first starved visitor: %v\n", s.name, name, err)
			}
		})
	}

	time.Sleep(time.Until(arrived))
	// The probes read files too, so the cost of the audience is measured before they begin.
	before, beforeErr := s.audienceCounters(c)
	time.Sleep(length / 3)
	after, afterErr := s.audienceCounters(c)
	p99, probeErr := s.probeAnonymously(ctx, c.end, "first/00000000", "picture/00000000")
	running.Wait()
	peak, err := load.PeakMemory(s.pids()...)
	if err := errors.Join(err, beforeErr, afterErr, probeErr); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}

	fmt.Fprintf(out, "| %s | %s | %d | %d | %.0f %% | %v | %v |", s.name, name, c.starved.Load(), peak>>20, 100*(after["cpu"]-before["cpu"])/float64(length/3), p99[0], p99[1])
	for _, counter := range []string{"rchar", "read_bytes", "write_bytes"} {
		if moved := after["moved"] - before["moved"]; moved > 0 {
			fmt.Fprintf(out, " %.2f", (after[counter]-before[counter])/moved)
		}
		fmt.Fprint(out, " |")
	}
	fmt.Fprintln(out)
	return nil
}

// audienceCounters returns the server's counters from /proc/PID/io, its CPU time, and the bytes that
// the audience has transferred.
func (s *side) audienceCounters(c *audience) (map[string]float64, error) {
	cpu, err := load.CPU(s.pids()...)
	counters := map[string]float64{"cpu": float64(cpu), "moved": float64(c.moved.Load())}
	for _, pid := range s.pids() {
		text, readErr := os.ReadFile(fmt.Sprintf("/proc/%d/io", pid))
		err = errors.Join(err, readErr)
		for line := range strings.Lines(string(text)) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
			n, parseErr := strconv.ParseFloat(value, 64)
			counters[name] = counters[name] + n
			err = errors.Join(err, parseErr)
		}
	}
	return counters, err
}

// probeAnonymously reads the objects in turn until the given time, and returns the p99 of each.
func (s *side) probeAnonymously(ctx context.Context, end time.Time, keys ...string) (p99 []time.Duration, err error) {
	v, err := s.client.Visit(ctx)
	if err != nil {
		return nil, err
	}

	took := make([][]time.Duration, len(keys))
	for i := 0; i < len(keys) || time.Now().Before(end); i++ {
		began := time.Now()
		body, err := v.Get(keys[i%len(keys)], 0)
		if err == nil {
			_, err = io.Copy(io.Discard, body)
		}
		if err != nil {
			return nil, err
		}
		took[i%len(keys)] = append(took[i%len(keys)], time.Since(began))
		time.Sleep(time.Millisecond)
	}

	for _, all := range took {
		slices.Sort(all)
		p99 = append(p99, all[len(all)*99/100].Round(10*time.Microsecond))
	}
	return p99, nil
}
