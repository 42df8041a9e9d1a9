package main

import (
	"slices"
	"time"

	"hangar.example/hangar.git/bench/load"
)

const cpuSampleInterval = 20 * time.Millisecond

// cpuSample is the CPU time that some processes had used at a moment.
type cpuSample struct {
	at   time.Time
	used time.Duration
}

// cpuHistory holds samples in the order of time.
type cpuHistory []cpuSample

// recordCPU samples processes until stop is called, for a period that is only known afterwards.
func recordCPU(pids ...int) (stop func() cpuHistory) {
	result := make(chan cpuHistory)
	go func() {
		var history cpuHistory
		for {
			if used, err := load.CPU(pids...); err == nil { // fails once a process has exited
				history = append(history, cpuSample{time.Now(), used})
			}
			select {
			case result <- history:
				return
			case <-time.After(cpuSampleInterval):
			}
		}
	}()
	return func() cpuHistory { return <-result }
}

// during returns the CPU time that was used in a period.
func (h cpuHistory) during(began time.Time, length time.Duration) time.Duration {
	return h.until(began.Add(length)) - h.until(began)
}

// until returns the value of the last sample before a moment.
func (h cpuHistory) until(moment time.Time) time.Duration {
	for _, s := range slices.Backward(h) {
		if s.at.Before(moment) {
			return s.used
		}
	}
	return 0
}

// cpuTable returns the CPU time per operation of each server and of its load generator. They share
// the cores, so their sum bounds the throughput.
func (c *comparison) cpuTable() string {
	header := []string{""}
	for _, v := range c.servers {
		header = append(header, v.name)
	}

	rows := [][]string{header}
	for _, w := range c.done {
		cells := []string{w.title()}
		for _, v := range c.servers {
			cells = append(cells, cpuCell(w.results[v.name]))
		}
		rows = append(rows, cells)
	}
	return table(rows)
}

func cpuCell(r load.Result) string { return short(r.CPUPerOp()) + " + " + short(r.ClientCPUPerOp()) }
