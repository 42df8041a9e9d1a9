package scale

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/tests/harness"
)

var (
	sizesFlag      = flag.String("sizes", harness.Size("3,10", "3,10,30,100"), "nodes of each storage service; the first size is the baseline")
	partsFlag      = flag.String("parts", harness.Size("requests,hints,status", "requests,deletes,hints,batches,idle,growth,status"), "measurements, in order")
	repairInterval = flag.Duration("interval", time.Minute, "repair interval of the nodes, and duration of the idle measurement")
	tableFlag      = flag.String("table", "", "write the results to this file, as a Markdown table")
)

const (
	// tolerance is the factor by which a cost may exceed that of the smallest cluster.
	tolerance = 1.2
	// defaultRepairInterval is the interval to which the traffic of comparisons is scaled.
	defaultRepairInterval = 10 * time.Minute
)

// TestCostsDoNotGrowWithTheCluster measures the same work on clusters of several sizes.
func TestCostsDoNotGrowWithTheCluster(t *testing.T) {
	sizes := strings.Split(*sizesFlag, ",")
	reports := make([]report, len(sizes))
	var running sync.WaitGroup
	for i, size := range sizes {
		running.Go(func() {
			t.Run(size+" nodes", func(t *testing.T) { reports[i].measure(t, require.Value(strconv.Atoi(size))(t)) })
		})
		if harness.IsLong() { // large clusters need all the memory and CPU time
			running.Wait()
		}
	}
	running.Wait()

	table := formatTable(sizes, reports)
	t.Log("messages; bytes\n" + table)
	if *tableFlag != "" {
		require.NoError(t, os.WriteFile(*tableFlag, []byte(table), 0o600))
	}

	for i, r := range reports {
		for _, excess := range r.exceeds(reports[0]) {
			t.Errorf("%s nodes: %s", sizes[i], excess)
		}
	}
}

func (r *report) measure(t *testing.T, size int) {
	c := startCluster(t, size,
		"HANGAR_BLOCKS_GC_UNSAFE=true", "HANGAR_BLOCKS_GC_GRACE="+harness.Size("1s", "2s"), "HANGAR_META_TOMBSTONE_GRACE="+harness.Size("2s", "4s"),
		"HANGAR_BLOCKS_REPAIR_INTERVAL="+repairInterval.String(), "HANGAR_META_REPAIR_INTERVAL="+repairInterval.String())
	for i := range harness.Size(2*size, max(100, 4*size)) { // this also opens the direct connections
		c.putObject(fmt.Sprint("stored/", i), oneBlock)
	}

	parts := map[string]func(*cluster){
		"requests": r.measureRequests, "deletes": r.measureDeletes, "hints": r.measureHints, "batches": r.measureBatches,
		"idle": r.measureIdle, "growth": r.measureGrowth, "status": r.measureStatus,
	}
	for name := range strings.SplitSeq(*partsFlag, ",") {
		if parts[name] == nil {
			t.Fatalf("-parts: there is no part %q", name)
		}

		before := len(r.rows)
		parts[name](c)
		for _, row := range r.rows[before:] {
			t.Logf("%s: %s", row.name, row.text)
		}
	}
}

// report holds the results for one cluster.
type report struct{ rows []row }

// row is one result. If it has samples, their cost must not grow with the cluster.
type row struct {
	name, text string
	samples    []cost
}

// add adds a result that is not compared between the clusters.
func (r *report) add(name, format string, args ...any) {
	r.rows = append(r.rows, row{name: name, text: fmt.Sprintf(format, args...)})
}

// addBounded adds a cost that must not grow.
func (r *report) addBounded(name string, samples ...cost) {
	r.rows = append(r.rows, row{name, ranked(samples, len(samples)/2).String(), samples})
}

// ranked returns the n-th lowest number of messages, and of bytes.
func ranked(samples []cost, n int) cost {
	var messages, bytes []float64
	for _, s := range samples {
		messages = append(messages, s.messages)
		bytes = append(bytes, s.bytes)
	}
	slices.Sort(messages)
	slices.Sort(bytes)
	return cost{messages[n], bytes[n]}
}

// exceeds compares the cheapest sample of each cost with the baseline's median. A busy machine adds
// retries and hedged reads to some samples, but a cost that follows the cluster's size is in all.
func (r *report) exceeds(baseline report) (excesses []string) {
	for i, row := range r.rows[:min(len(r.rows), len(baseline.rows))] {
		if row.samples == nil {
			continue
		}
		got := ranked(row.samples, 0)
		base := ranked(baseline.rows[i].samples, len(row.samples)/2)
		if base.messages == 0 || got.messages > tolerance*base.messages || got.bytes > tolerance*base.bytes {
			excesses = append(excesses, fmt.Sprintf("%s costs %v, want at most %v times %v, which must not be zero", row.name, got, tolerance, base))
		}
	}
	return excesses
}

func formatTable(sizes []string, reports []report) string {
	var b strings.Builder
	fmt.Fprintf(&b, "| nodes of each service | %s |\n|---|%s\n", strings.Join(sizes, " | "), strings.Repeat("---|", len(sizes)))
	for i, row := range reports[0].rows {
		fmt.Fprintf(&b, "| %s |", row.name)
		for _, r := range reports {
			text := "failed"
			if i < len(r.rows) {
				text = r.rows[i].text
			}
			fmt.Fprintf(&b, " %s |", text)
		}
		b.WriteString("\n")
	}
	return b.String()
}
