// Package plancmd implements hangar plan, which forecasts the capacity and fault tolerance of a
// cluster.
package plancmd

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"hangar.example/hangar.git/services/standalone/internal/adminclient"
	"hangar.example/hangar.git/services/standalone/internal/cli/command"
	"hangar.example/hangar.git/services/standalone/internal/terminal"
	"hangar.example/hangar.git/shared/domain/plan"
)

// planFlags are the flags that set the assumptions of a plan.
type planFlags struct {
	copies, zones   int
	objects         int64
	mbit, failures  float64
	attention, size string
	add             []string
	disks           bool
}

// Command returns hangar plan.
func Command(c *command.CLI) *cobra.Command {
	var f planFlags
	cmd := &cobra.Command{
		Use: "plan [[ZONE:]SIZE[+SIZE…]…]", GroupID: "cluster", Short: "Estimate the capacity and fault tolerance of a planned cluster",
		Long: `Estimate the usable capacity of a cluster of the given nodes, which disk limits it,
which failures it tolerates, the probability of data loss, and the repair time. This
needs no running cluster. Without nodes, the plan starts from the running cluster.

A node is written as its zone (optional) and the sizes of its disks:
  4TB              one disk
  cellar:4TB+8TB   two disks, in the zone cellar
  rack2:12x16TB    twelve disks, in the zone rack2`,
		Example: "  hangar plan 4TB 4TB 8TB\n  hangar plan home:4TB office:4TB parents:8TB\n  hangar plan --disks 4TB 4TB 8TB\n  hangar plan --add garage:8TB",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			cluster, err := f.cluster()
			if err != nil {
				return command.UsageError(err)
			}
			if len(args) == 0 {
				if err := addCurrentNodes(c, cmd, &cluster); err != nil {
					return err
				}
			}

			nodes, err := nodeArguments(slices.Concat(args, f.add))
			if err != nil {
				return command.UsageError(err)
			}

			for _, text := range nodes {
				n, err := parseNode(text, len(cluster.Nodes)+1)
				if err != nil {
					return command.UsageError(err)
				}
				cluster.Nodes = append(cluster.Nodes, n)
			}

			if cluster.Disks {
				splitDisks(&cluster, cmd.Flags().Changed("mbit"))
			}
			forecast, err := plan.Make(cluster)
			if err != nil {
				return command.UsageError(err)
			}

			if c.JSON() {
				summary, err := forecast.Summary(cluster)
				if err != nil {
					return err
				}
				return terminal.WriteJSON(cmd.OutOrStdout(), summary, "  ")
			}

			p := c.Page(cmd)
			if err := printForecast(p, cluster, forecast); err != nil {
				return err
			}
			return p.Flush()
		},
	}

	u := plan.Usual
	cmd.Flags().IntVar(&f.copies, "copies", 0, "replication factor (default: 3, or that of the running cluster)")
	cmd.Flags().IntVar(&f.zones, "redundancy", 0, "minimum number of zones that the replicas span (default: as many as possible)")
	cmd.Flags().BoolVar(&f.disks, "disks", false, "plan one machine with these disks, as with hangar server --disks")
	cmd.Flags().StringArrayVar(&f.add, "add", nil, "add this node to the plan (repeatable)")
	cmd.Flags().Float64Var(&f.mbit, "mbit", float64(u.Bandwidth)*8/1e6, "bandwidth at which a node receives data, in Mbit/s")
	cmd.Flags().Float64Var(&f.failures, "disk-failures", u.DiskFailures*100, "annual failure rate of disks, in percent")
	cmd.Flags().StringVar(&f.attention, "attention", "3d", "time until a failed disk is replaced")
	cmd.Flags().StringVar(&f.size, "object", "1MiB", "size of an average object")
	cmd.Flags().Int64Var(&f.objects, "objects", 0, "expected number of objects, to size memory and CPU (default: as many as fit)")
	return cmd
}

func (f *planFlags) cluster() (c plan.Cluster, err error) {
	c = plan.Cluster{Copies: f.copies, Zones: f.zones, Disks: f.disks, Assumptions: plan.Usual}
	if f.copies < 0 || f.zones < 0 || f.objects < 0 {
		return c, errors.New("--copies, --redundancy and --objects must not be negative")
	}
	c.Bandwidth, c.DiskFailures, c.Objects = int64(f.mbit*1e6/8), f.failures/100, f.objects
	if c.Bandwidth < 1 || !(c.DiskFailures > 0 && c.DiskFailures <= 1) {
		return c, errors.New("--mbit must be above 0, --disk-failures above 0 and at most 100")
	}
	if c.Attention, err = terminal.ParseDuration(f.attention); err == nil {
		c.ObjectBytes, err = terminal.ParseBytes(f.size)
	}
	return c, err
}

// splitDisks makes a node of each disk. A disk without a zone is in the first disk's machine. Unless
// a bandwidth was given, a disk is rebuilt at the speed of a hard disk.
func splitDisks(c *plan.Cluster, hasBandwidth bool) {
	var disks []plan.Node
	for _, n := range c.Nodes {
		for _, size := range n.Disks {
			disks = append(disks, plan.Node{Name: strconv.Itoa(len(disks) + 1), Zone: cmp.Or(n.Zone, c.Nodes[0].Zone), Disks: []int64{size}})
		}
	}
	c.Nodes = disks
	if !hasBandwidth {
		c.Bandwidth = 100e6
	}
}

// maxDisks limits the disk count in a term such as 12x16TB.
const maxDisks = 1000

// nodeArguments splits the arguments into one string per node. Comma-separated lists and a space
// before the unit are accepted.
func nodeArguments(args []string) (out []string, err error) {
	for _, arg := range args {
		items, err := splitList(arg)
		if err != nil {
			return nil, err
		}
		for _, word := range items {
			if last := len(out) - 1; last >= 0 && strings.Trim(word, "kKmMgGtTpPiIbB") == "" && endsInDigit(out[last]) {
				out[last] += word
				continue
			}
			out = append(out, word)
		}
	}
	return out, nil
}

// digitComma matches a comma that may be a decimal comma.
var digitComma = regexp.MustCompile(`[0-9],[0-9]`)

// splitList splits a list at commas and spaces, but keeps a decimal comma: 4,4,8 and 4TB,8TB are
// lists, and 1,5TB is 1.5TB.
func splitList(arg string) ([]string, error) {
	items := strings.FieldsFunc(arg, func(r rune) bool { return r == ' ' || r == ',' })
	if !digitComma.MatchString(arg) {
		return items, nil
	}

	bare := 0
	for _, item := range items {
		if endsInDigit(item) {
			bare++
		}
	}

	switch last := endsInDigit(items[len(items)-1]); {
	case len(items) == 2 && bare == 1 && !last:
		return []string{items[0] + "." + items[1]}, nil
	case len(items) > 2 && (bare == len(items) || bare == len(items)-1 && !last):
		return items, nil
	}
	return nil, fmt.Errorf("%q could be one number or several: write 1.5TB, and a space between nodes", arg)
}

func endsInDigit(word string) bool {
	return word != "" && word[len(word)-1] >= '0' && word[len(word)-1] <= '9'
}

// parseNode parses a node in the form [ZONE:]SIZE[+SIZE…], where a size may have a count, as in
// 12x16TB.
func parseNode(text string, number int) (n plan.Node, err error) {
	n.Name = strconv.Itoa(number)
	disks := text
	if i := strings.LastIndexByte(text, ':'); i >= 0 {
		n.Zone, disks = text[:i], text[i+1:]
	}

	for disk := range strings.SplitSeq(disks, "+") {
		count := 1
		if times, size, several := strings.Cut(disk, "x"); several {
			if count, err = strconv.Atoi(times); err != nil || count < 1 || count > maxDisks {
				return n, fmt.Errorf("%q: want a number of disks and their size, such as 12x16TB", disk)
			}
			disk = size
		}

		if endsInDigit(disk) && len(disk) <= 3 { // a short number without a unit means terabytes
			disk += "TB"
		}
		size, err := terminal.ParseBytes(disk)
		if err != nil {
			return n, err
		}
		n.Disks = append(n.Disks, slices.Repeat([]int64{size}, count)...)
	}
	return n, nil
}

// addCurrentNodes adds the block nodes and the parameters of the running cluster to a plan.
func addCurrentNodes(c *command.CLI, cmd *cobra.Command, to *plan.Cluster) error {
	l, err := command.Fetch(c, cmd, adminclient.GetClusterLayout)
	if err != nil {
		return fmt.Errorf("%w\n(to plan a cluster that does not exist yet, name its nodes: hangar plan 4TB 4TB 8TB)", err)
	}

	health, err := command.Fetch(c, cmd, adminclient.GetClusterHealth)
	if err != nil {
		return err
	}

	to.Disks = to.Disks || health.Disks != nil
	stored := 0
	for _, r := range l.Roles {
		if r.Witness {
			to.Witness = to.Copies%2 == 0
		} else if r.Service != "meta" && r.Capacity != nil && *r.Capacity > 0 {
			to.Nodes = append(to.Nodes, plan.Node{Name: command.ShortID(r.ID), Zone: r.Zone, Disks: []int64{*r.Capacity}})
			stored += r.StoredPartitions
		}
	}

	partitions := health.Partitions
	if l.Parameters != nil { // blocks may have more partitions than metadata
		partitions = cmp.Or(l.Parameters.Partitions, partitions)
	}

	to.PartitionBits = uint8(bits.Len(uint(partitions)) - 1)
	to.Copies = cmp.Or(to.Copies, stored/max(partitions, 1))
	return nil
}

// decimalBytes formats a size in decimal units, as disk vendors do.
func decimalBytes(n int64) string { return humanize.Bytes(uint64(max(n, 0))) }

func printForecast(p *terminal.Page, c plan.Cluster, f *plan.Forecast) error {
	p.Line(terminal.Strong(decimalBytes(f.Usable)), " of usable capacity with ", copies(f.Copies), ".")
	choices, err := f.Choices(c)
	if err != nil {
		return err
	}

	var others []string
	for _, o := range choices {
		others = append(others, copies(o.Copies)+": "+decimalBytes(o.UsableBytes))
	}

	if len(others) > 0 {
		p.Line(terminal.Faint("With " + strings.Join(others, ", with ") + "."))
	}
	if c.Objects > f.Objects {
		p.Line(humanize.Comma(c.Objects), " of ", humanize.IBytes(uint64(c.ObjectBytes)), " do not fit: ", humanize.Comma(f.Objects), " do.")
	}

	p.Line("")
	unit, size := "node", "DISKS"
	if c.Disks {
		unit, size = "disk", "SIZE"
	}

	t := terminal.NewTable(strings.ToUpper(unit), "ZONE", size, "USABLE", "")
	uneven := slices.ContainsFunc(f.Nodes, func(n plan.Share) bool { return !n.Limits })
	for _, n := range f.Nodes {
		note := terminal.Faint("")
		switch {
		case !n.Limits:
			note = terminal.Faint(decimalBytes(n.Bytes()-n.Used) + " unused")
		case uneven:
			note = terminal.Faint("limits the capacity")
		}
		t.Row(n.Name, cmp.Or(n.Zone, "-"), decimalBytes(n.Bytes()), decimalBytes(n.Used), note)
	}

	p.Table(t)
	p.Line("")
	away, lost := "while any "+unit+" is offline, some objects can be neither read nor written.", "if any "+unit+" is lost permanently, objects are lost."
	if f.Away.Nodes > 0 {
		away = toleranceText(unit, f.Away) + " may be offline without affecting reads or writes."
	}
	if f.Lost.Nodes > 0 {
		lost = toleranceText(unit, f.Lost) + " may be lost permanently without losing an object."
	}
	if f.Lost.Zones == 0 {
		lost += " Losing a site can lose data: all replicas may be in one zone."
	}

	p.Line("Offline: ", away)
	if w := f.Witness; w != nil {
		room := " It needs " + decimalBytes(w.Bytes) + " of disk, and room for the writes while a node is offline."
		if w.Planned {
			p.Line("Witness: a small machine in a separate zone.", room)
		} else {
			p.Line("Witness: with a small machine in another zone (hangar join LINE --witness), ", toleranceText(unit, w.Away), " may be offline.", room)
		}
	}

	p.Line("Lost:    ", lost)
	p.Line("Risk:    ", oneIn(f.ObjectLoss), " that a given object is lost within a year, ", oneIn(f.AnyLoss), " that any object is.")
	if f.Lost.Nodes > 0 { // otherwise there is no replica to repair from
		p.Line("Repair:  ", durationText(f.Repair), " to rebuild a full disk after its replacement, at ", humanize.Ftoa(float64(c.Bandwidth)*8/1e6), " Mbit/s.")
	}

	p.Line("Machine: ", decimalBytes(f.Needs.Memory), " of memory and ", cores(f.Needs.Cores), " for ", humanize.Comma(f.Needs.Objects), " objects, and ", decimalBytes(f.Needs.Metadata), " of disk space for metadata, preferably on an SSD.")
	if err := printGrowth(p, unit, c, f); err != nil {
		return err
	}

	p.Line("")
	p.Line(terminal.Faint(fmt.Sprintf("Assumptions per year: %s of 100 disks fail, and 1 of %.0f sites is lost. A failed disk is replaced after %s.",
		humanize.Ftoa(c.DiskFailures*100), 1/c.ZoneFailures, durationText(c.Attention))))
	return nil
}

// printGrowth prints the capacity that one more node would add in the best zone.
func printGrowth(p *terminal.Page, unit string, c plan.Cluster, f *plan.Forecast) error {
	best, err := f.Grow(c)
	if err != nil {
		return err
	}

	size := decimalBytes(best.Node.Bytes())
	if best.Usable == f.Usable {
		p.Line("Growth:  one more ", unit, " of ", size, " adds no capacity in any zone: enlarge the ", unit, "s that limit the capacity.")
		return nil
	}

	where := best.Node.Zone
	switch {
	case where == plan.NewPlace:
		where = " in a new zone"
	case where != "":
		where = " in " + where
	}
	p.Line("Growth:  ", decimalBytes(best.Usable-f.Usable), " more with one more ", unit, " of ", size, where, ". If the cluster is full by then, rebalancing moves ", decimalBytes(best.Moves), " in ", durationText(best.Takes), ".")
	return nil
}

// toleranceText describes how many nodes or zones may fail at the same time.
func toleranceText(unit string, t plan.Tolerance) string {
	text := "any " + terminal.Plural(int64(t.Nodes), unit)
	if t.Zones > 0 {
		text += ", or all nodes in " + terminal.Plural(int64(t.Zones), "zone") + ","
	}
	return text
}

// cores formats a number of CPU cores, rounded up.
func cores(n float64) string {
	if n <= 1 {
		return "one CPU core"
	}
	return fmt.Sprintf("%.0f CPU cores", math.Ceil(n))
}

func copies(n int) string {
	if n == 1 {
		return "one copy"
	}
	return fmt.Sprint(n, " copies")
}

// oneIn formats a small probability as "1 in N".
func oneIn(chance float64) string {
	if chance <= 0 {
		return "a negligible chance"
	}
	in := 1 / chance
	if in >= 1000 { // round to two significant digits
		step := math.Pow(10, math.Floor(math.Log10(in))-1)
		in = math.Round(in/step) * step
	}
	if in > 1e15 {
		return "less than 1 in 1,000,000,000,000,000"
	}
	return "1 in " + humanize.Comma(int64(math.Round(in)))
}

// durationText formats a duration in whole minutes, hours or days.
func durationText(d time.Duration) string {
	switch {
	case d < 90*time.Minute:
		return terminal.Plural(int64(math.Ceil(d.Minutes())), "minute")
	case d < 36*time.Hour:
		return terminal.Plural(int64(math.Round(d.Hours())), "hour")
	}
	return terminal.Plural(int64(math.Round(d.Hours()/24)), "day")
}
