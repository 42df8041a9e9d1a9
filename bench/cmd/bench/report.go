package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"hangar.example/hangar.git/bench/load"
)

// comparison holds the results of all servers in one run.
type comparison struct {
	o       options
	servers []server
	done    []compared
}

// compared holds the results of one workload, by server name.
type compared struct {
	workload
	results map[string]load.Result
}

func (c *comparison) add(w workload, results map[string]load.Result) {
	c.done = append(c.done, compared{w, results})
}

// machine describes the CPU of this machine.
func machine() string {
	return fmt.Sprintf("%d cores (%s)", runtime.NumCPU(), procField("/proc/cpuinfo", "model name"))
}

// procField returns the value of a "name: value" line in a file of /proc, or "unknown".
func procField(path, field string) string {
	b, _ := os.ReadFile(path) // an unreadable file has no such line
	for line := range strings.Lines(string(b)) {
		if name, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == field {
			return strings.TrimSpace(value)
		}
	}
	return "unknown"
}

// print writes the detailed results to stdout, with ratios to the first server.
func (c *comparison) print() error {
	out := tabwriter.NewWriter(os.Stdout, 0, 8, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(out, header)
	for _, w := range c.done {
		for _, v := range c.servers {
			w.row(out, v.name, w.results[v.name], w.results[c.servers[0].name])
		}
	}
	return out.Flush()
}

// summary returns a table of each server's throughput and peak memory. Its last column has the ratio
// of the first server to the best peer, or without peers to the best of the others.
func (c *comparison) summary(ratioTitle string) string {
	others := slices.DeleteFunc(slices.Clone(c.servers[1:]), func(v server) bool { return v.program == "" })
	if len(others) == 0 {
		others = c.servers[1:]
	}

	row := func(title string, cell func(server) string, last func() string) []string {
		cells := []string{title}
		for _, v := range c.servers {
			cells = append(cells, cell(v))
		}
		if len(others) > 0 {
			cells = append(cells, last())
		}
		return cells
	}

	rows := [][]string{row("", func(v server) string { return v.name }, func() string { return ratioTitle })}
	peak := map[string]int64{}
	for _, w := range c.done {
		rows = append(rows, row(w.title(), func(v server) string { return w.cell(w.results[v.name]) },
			func() string { return ratio(throughput(w.results[c.servers[0].name]), w.best(others)) }))
		for name, r := range w.results {
			peak[name] = max(peak[name], r.Peak)
		}
	}

	return table(append(rows, row("peak memory (less is better)", func(v server) string { return commas(int(peak[v.name]>>20)) + " MiB" }, func() string {
		leanest := slices.MinFunc(others, func(a, b server) int { return cmp.Compare(peak[a.name], peak[b.name]) })
		return ratio(float64(peak[c.servers[0].name]), float64(peak[leanest.name]))
	})))
}

// best returns the highest throughput among servers.
func (w compared) best(servers []server) (best float64) {
	for _, v := range servers {
		best = max(best, throughput(w.results[v.name]))
	}
	return best
}

// throughput returns the number that rate shows.
func throughput(r load.Result) float64 {
	value, _ := throughputAndUnit(r)
	return value
}

// cell is the rate, and the number of failed requests if there were any.
func (w workload) cell(r load.Result) string {
	if r.Errors > 0 {
		return fmt.Sprintf("%s (%d errors)", w.rate(r), r.Errors)
	}
	return w.rate(r)
}

// title returns the workload's name as tables show it.
func (w workload) title() string {
	if w.clients == 1 {
		return spaceUnits(w.name) + ", 1 client"
	}
	return fmt.Sprintf("%s, %d clients", spaceUnits(w.name), w.clients)
}

func spaceUnits(name string) string {
	return strings.NewReplacer("KiB", " KiB", "MiB", " MiB").Replace(name)
}

// rate formats throughput in the unit that suits the workload.
func (w workload) rate(r load.Result) string {
	value, unit := throughputAndUnit(r)
	return thousands(value) + unit
}

func throughputAndUnit(r load.Result) (float64, string) {
	switch {
	case r.Items > 0:
		return r.ItemsPerSecond(), " keys/s"
	case r.Bytes >= mib*r.Ops:
		return r.MiBPerSecond(), " MiB/s"
	default:
		return r.PerSecond(), "/s"
	}
}

// thousands formats a number with three significant digits and thousands separators.
func thousands(f float64) string {
	if f < 99.5 {
		return fmt.Sprintf("%.3g", f)
	}
	unit := 1
	for f/float64(unit) >= 1000 {
		unit *= 10
	}
	return commas(int(f/float64(unit)+0.5) * unit)
}

// commas formats a number with thousands separators.
func commas(n int) string {
	digits := fmt.Sprint(n)
	for at := len(digits) - 3; at > 0; at -= 3 {
		digits = digits[:at] + "," + digits[at:]
	}
	return digits
}

// short formats a duration with three significant digits.
func short(d time.Duration) string {
	switch {
	case d >= time.Second:
		return fmt.Sprintf("%.3g s", d.Seconds())
	case d >= time.Millisecond:
		return fmt.Sprintf("%.3g ms", d.Seconds()*1e3)
	default:
		return fmt.Sprintf("%.3g µs", d.Seconds()*1e6)
	}
}

// rewrite replaces the text between the two marker comments of a section in a Markdown page.
func rewrite(path, section, text string) error {
	before, after, err := aroundSection(path, section)
	if err != nil {
		return err
	}
	return os.WriteFile(path, slices.Concat(before, []byte(text), after), 0o644)
}

// aroundSection returns the page up to a section's first marker comment, and from its second one.
func aroundSection(path, section string) (before, after []byte, err error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, nil, err
	}
	begin, end := []byte("<!-- "+section+": written by bench -->\n"), []byte("<!-- end of "+section+" -->\n")
	from, to := bytes.Index(b, begin), bytes.Index(b, end)
	if from < 0 || to < from {
		return nil, nil, fmt.Errorf("%s needs the lines %q and %q around the section", path, bytes.TrimSpace(begin), bytes.TrimSpace(end))
	}
	return b[:from+len(begin)], b[to:], nil
}
