package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"hangar.example/hangar.git/bench/internal/harddisk"
	"hangar.example/hangar.git/bench/load"
	"hangar.example/hangar.git/internal/child"
)

// diskResult is the result of a diskRow, with the requests that reached the disks.
type diskResult struct {
	load.Result
	reads, flushes int64
}

// diskSection measures rows on the named servers, each with that many simulated hard disks.
func diskSection(name string, disks int, rows []diskRow, names ...string) section {
	return section{name, func(ctx context.Context, o options) error {
		all, err := chosen(o, "^("+strings.Join(names, "|")+")$")
		if err != nil {
			return err
		}

		results := map[[2]string][]diskResult{} // by row and server
		rows := selectRows(rows, o.only)
		for _, v := range slices.Repeat(all, o.rounds) {
			v.disks = disks
			err := v.with(ctx, o, func(s *side) error {
				run := &diskRun{side: s, ctx: ctx, o: o, server: v, cached: map[stock]bool{}}
				for _, row := range rows {
					r, err := run.measure(row)
					if err != nil {
						return fmt.Errorf("%s: %s: %w", v.name, row.name, err)
					}
					fmt.Fprintf(os.Stderr, "%s: %s: %s, CPU time %v, %d MiB\n", v.name, row.name, row.cell(r), r.CPU, r.Peak/mib)
					results[[2]string{row.name, v.name}] = append(results[[2]string{row.name, v.name}], r)
				}
				return nil
			})
			if err != nil {
				return err
			}
		}
		return o.publish(name, o.caption("%s", o.roundsText())+diskTable(rows, all, results))
	}}
}

// selectRows returns the rows that match only, and the uploads of the objects that they read.
func selectRows(rows []diskRow, only *regexp.Regexp) []diskRow {
	return slices.DeleteFunc(slices.Clone(rows), func(row diskRow) bool {
		return only != nil && !slices.ContainsFunc(rows, func(wanted diskRow) bool {
			return only.MatchString(wanted.name) && (wanted.name == row.name || row.uploads() && wanted.touches(row.objects))
		})
	})
}

// diskTable compares the first server with each of the others, or a single server with the sequential
// speed of a disk.
func diskTable(rows []diskRow, all []server, results map[[2]string][]diskResult) string {
	header, memory := []string{""}, []string{"peak memory"}
	var body [][]string
	peaks := make([]int64, len(all))
	for _, row := range rows {
		cells := []string{row.name}
		var rates []float64
		for i, v := range all {
			rounds := slices.SortedFunc(slices.Values(results[[2]string{row.name, v.name}]), func(a, b diskResult) int { return cmp.Compare(a.Elapsed, b.Elapsed) })
			r := rounds[len(rounds)/2]
			cells = append(cells, row.cell(r))
			rates = append(rates, r.MiBPerSecond())
			peaks[i] = max(peaks[i], r.Peak)
		}

		if len(all) == 1 {
			rates = append(rates, float64(harddisk.BytesPerSecond)/mib)
		}
		for _, other := range rates[1:] {
			cells = append(cells, ratio(rates[0], other))
		}
		body = append(body, cells)
	}

	for i, v := range all {
		header = append(header, v.name)
		memory = append(memory, commas(int(peaks[i]/mib))+" MiB")
	}

	for _, v := range all[1:] {
		header = append(header, "ratio to "+v.name)
	}
	if len(all) == 1 {
		header = append(header, "ratio to one disk's sequential speed")
	}
	memory = append(memory, make([]string, len(header)-len(memory))...)
	return table(slices.Concat([][]string{header}, body, [][]string{memory}))
}

// cell formats the throughput, and the flushes or reads per operation.
func (row diskRow) cell(r diskResult) string {
	count, unit := r.reads, "reads"
	if row.uploads() {
		count, unit = r.flushes, "flushes"
	}
	return fmt.Sprintf("%s (%s %s)", workload{}.rate(r.Result), thousands(float64(count*10/r.Ops)/10), unit)
}

// diskRun is a server that runs on simulated hard disks.
type diskRun struct {
	*side
	ctx    context.Context
	o      options
	server server
	stored int64          // the bytes of all uploads
	cached map[stock]bool // objects that were written or read since the last restart
}

func (d *diskRun) measure(row diskRow) (r diskResult, err error) {
	for objects := range d.cached {
		if !row.uploads() && (row.touches(objects) || objects == everything) {
			if err := d.restartCold(); err != nil {
				return r, err
			}
			break
		}
	}

	d.cached[row.objects] = true
	work, err := row.prepare(d, row)
	if err := errors.Join(err, d.sync()); err != nil {
		return r, err
	}

	reads, flushes, err := harddisk.Requests(d.disks)
	if err != nil {
		return r, err
	}
	if r.Result, err = load.Run(d.pids(), row.clients, backgroundTimeout, int64(row.count), numbered(work)); err != nil {
		return r, err
	}
	if row.uploads() {
		d.stored += r.Bytes
	}

	r.reads, r.flushes, err = harddisk.Requests(d.disks)
	r.reads, r.flushes = r.reads-reads, r.flushes-flushes
	return r, errors.Join(err, r.FirstError)
}

// restartCold empties the caches of the server and of the kernel, and waits until the disks are idle.
func (d *diskRun) restartCold() error {
	for _, p := range d.programs {
		if err := child.Signal(p.pid, syscall.SIGTERM); err != nil {
			return err
		}
		<-p.done
	}

	d.programs, d.members = nil, nil
	clear(d.cached)
	for _, disk := range d.disks {
		if err := disk.Remount(); err != nil {
			return err
		}
	}

	if err := d.server.start(d.ctx, d.side, d.o); err != nil {
		return err
	}
	last := int64(0)
	changed := time.Now()

	return d.await(d.ctx, func() error {
		reads, flushes, err := harddisk.Requests(d.disks)
		if reads+flushes != last {
			last = reads + flushes
			changed = time.Now()
		}
		if err == nil && time.Since(changed) < 2*look {
			return errors.New("its disks are still busy")
		}
		return err
	})
}
