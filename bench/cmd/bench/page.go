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
	"time"

	"hangar.example/hangar.git/bench/load"
)

// section is a table of docs/performance.md or bench/README.md, named by its marker comments there.
type section struct {
	name string
	// measure passes its Markdown to o.publish.
	measure func(ctx context.Context, o options) error
}

// Names of sections.
const (
	oneProcessSection = "one process"
	idleSection       = "idle"
	visitorsSection   = "slow clients"
)

// Patterns for the servers that the page compares.
const (
	oneProcessServers = "^(Hangar|Garage|MinIO|SeaweedFS)$"
	replicatedServers = "^(" + threeCopies + "|Garage, 3 nodes|MinIO, 4 nodes)$"
)

func sections() []section {
	return []section{
		{"setup", reportSetup},
		{warpSection, reportWarp},
		{oneProcessSection, reportOneProcess},
		{servicesSection, reportServices},
		{parquetSection, reportParquet},
		diskSection("hard disk", 1, requestRows(), oneProcess, "MinIO"),
		diskSection("hard disk array", 4, requestRows(), fourDisks, "MinIO, 4 drives"),
		diskSection("hard disk maintenance", 2, maintenanceRows(), oneProcess),
		{refillSection, reportRefill},
		{"scaling", reportScaling},
		{manyNodesSection, reportManyNodes},
		{"scale", reportScale},
		{"encryption", reportEncryption},
		{idleSection, func(ctx context.Context, o options) error {
			o.servers = cmp.Or(o.servers, oneProcessServers+"|"+replicatedServers)
			return runIdle(ctx, o)
		}},
		{visitorsSection, func(ctx context.Context, o options) error {
			o.servers = cmp.Or(o.servers, "^"+oneProcess+"$")
			o.visitors = cmp.Or(o.visitors, 2000)
			o.turn = visitorsTurn
			return runVisitors(ctx, o)
		}},
	}
}

// runPage measures the sections that match o.sections. A failed section does not stop the others.
func runPage(ctx context.Context, o options) error {
	selected, err := o.selectSections()
	if err != nil {
		return err
	}

	for _, s := range selected {
		fmt.Fprintf(os.Stderr, "== %s\n", s.name)
		began := time.Now()
		if failed := s.measure(ctx, o); failed != nil {
			err = errors.Join(err, fmt.Errorf("section %q: %w", s.name, failed))
			fmt.Fprintf(os.Stderr, "failed: %v\n", failed)
		}
		fmt.Fprintf(os.Stderr, "== %s took %v\n", s.name, time.Since(began).Round(time.Second))
		if ctx.Err() != nil {
			return errors.Join(err, ctx.Err())
		}
	}
	return err
}

// selectSections also checks the page's markers, so that a missing one does not waste a long run.
func (o options) selectSections() (selected []section, err error) {
	match, err := regexp.Compile(o.sections)
	if err != nil {
		return nil, fmt.Errorf("-sections: %w", err)
	}

	var names []string
	for _, s := range sections() {
		names = append(names, s.name)
		if !match.MatchString(s.name) {
			continue
		}
		selected = append(selected, s)
		if o.write == "" {
			continue
		}
		if _, err := o.pageOf(s.name); err != nil {
			return nil, err
		}
	}

	// The page describes one build, so two builds are compared only on request.
	names = append(names, releaseSection)
	if o.sections != "" && match.MatchString(releaseSection) {
		selected = append(selected, section{releaseSection, reportRelease})
	}

	if len(selected) == 0 {
		return nil, fmt.Errorf("no section matches %q; there are: %s", o.sections, strings.Join(names, ", "))
	}
	return selected, nil
}

// pageOf returns the page in o.write that has the section's markers.
func (o options) pageOf(section string) (page string, failures error) {
	for page := range strings.SplitSeq(o.write, ",") {
		_, _, err := aroundSection(page, section)
		if err == nil {
			return page, nil
		}
		failures = errors.Join(failures, err)
	}
	return "", failures
}

// publish prints the Markdown of a section, and writes it into its page if o.write is set.
func (o options) publish(section, text string) error {
	fmt.Printf("\n%s\n", text)
	if o.write == "" {
		return nil
	}
	page, err := o.pageOf(section)
	if err != nil {
		return err
	}
	return rewrite(page, section, text)
}

// caption returns the line above a table. It names the build and the machine, because sections can be measured singly.
func (o options) caption(format string, args ...any) string {
	return fmt.Sprintf("Measured on %s with %s, on %s: %s.\n\n", time.Now().UTC().Format(time.DateOnly), o.build, machine(), fmt.Sprintf(format, args...))
}

func (o options) turnsCaption() string {
	return o.caption("%s, with turns of up to %v", o.roundsText(), o.turn)
}

func (o options) roundsText() string {
	if o.rounds == 1 {
		return "one round"
	}
	return fmt.Sprintf("the median of %d rounds", o.rounds)
}

// table formats a Markdown table. The first row is its header.
func table(rows [][]string) string {
	var b strings.Builder
	for i, row := range rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s\n", strings.Repeat("---|", len(row)))
		}
	}
	return b.String()
}

func ratio(a, b float64) string { return fmt.Sprintf("%.2f", a/b) }

func reportSetup(ctx context.Context, o options) error {
	all, err := chosen(o, "")
	if err != nil {
		return err
	}

	alone, err := measureDisk(o.dir)
	if err != nil {
		return err
	}

	return o.publish("setup", o.caption("%s of memory", memorySize())+alone.String()+versions(ctx, o, all)+"\n")
}

func memorySize() string {
	var size float64
	if _, err := fmt.Sscan(procField("/proc/meminfo", "MemTotal"), &size); err != nil {
		return "an unknown amount"
	}
	return fmt.Sprintf("%.0f GiB", size*kib/(1<<30))
}

func workloadsNamed(names ...string) []workload {
	return slices.DeleteFunc(workloads(listed), func(w workload) bool { return !slices.Contains(names, w.name) })
}

func reportEncryption(ctx context.Context, o options) error {
	pair, err := encryptedAndPlain(ctx, o)
	if err != nil {
		return err
	}
	c, err := compareInTurn(ctx, o, pair, warpWorkloads(ctx, o)[1:]) // without the listing
	if err != nil {
		return err
	}
	return o.publish("encryption", o.turnsCaption()+c.summary("ratio"))
}

// compareInTurn runs one server at a time, with a new data directory in each round. So the disk
// holds the data of only one turn of each workload, and no server's background work slows another.
// It prints the detailed results.
func compareInTurn(ctx context.Context, o options, all []server, works []workload) (*comparison, error) {
	works = slices.DeleteFunc(works, func(w workload) bool { return !o.runs(w) })
	turns := map[[2]string][]load.Result{} // by workload and server
	single := o
	single.rounds = 1
	for round := range o.rounds {
		for _, v := range all {
			fmt.Fprintf(os.Stderr, "round %d of %d: %s…\n", round+1, o.rounds, v.name)
			err := v.with(ctx, o, func(s *side) error {
				for _, w := range works {
					r, err := w.measure(ctx, single, s)
					if err != nil {
						return fmt.Errorf("%s: %w", w.name, err)
					}
					turns[[2]string{w.name, v.name}] = append(turns[[2]string{w.name, v.name}], r...)
				}
				return nil
			})
			if err != nil {
				return nil, err
			}
		}
	}

	c := &comparison{o: o, servers: all}
	for _, w := range works {
		results := map[string]load.Result{}
		for _, v := range all {
			results[v.name] = median(turns[[2]string{w.name, v.name}])
		}
		c.add(w, results)
	}
	return c, c.print()
}
