package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/bench/load"
)

func TestNumberFormatting(t *testing.T) {
	for f, want := range map[float64]string{0.5: "0.5", 48.26: "48.3", 99.9: "100", 742.4: "742", 1930.7: "1,930", 9996: "10,000", 732499: "732,000"} {
		if got := thousands(f); got != want {
			t.Errorf("%v is written %s, not %s", f, got, want)
		}
	}
	for d, want := range map[time.Duration]string{53 * time.Microsecond: "53 µs", 12345 * time.Microsecond: "12.3 ms", 38 * time.Second: "38 s"} {
		if got := short(d); got != want {
			t.Errorf("%v is written %s, not %s", d, got, want)
		}
	}
}

// The table compares with the best peer in each measure, and replaces the previous table.
func TestReport(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(page, []byte("Before\n<!-- one process: written by bench -->\nold\n<!-- end of one process -->\nAfter\n<!-- idle: written by bench -->\nkept\n<!-- end of idle -->\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	result := func(ops int64, peak int64) load.Result {
		return load.Result{Ops: ops, Bytes: ops * 10 * mib, Elapsed: time.Second, P99: time.Second, CPU: time.Second, Peak: peak}
	}
	c := comparison{o: options{write: page, rounds: 3, turn: time.Second}, servers: []server{servers()[0], servers()[1], servers()[3], baselineServer()}}
	c.add(workloads(0)[0], map[string]load.Result{oneProcess: result(100, 1000), "Garage": result(150, 100), "MinIO": result(90, 2000), baselineName: result(400, 1)})
	if err := c.o.publish(oneProcessSection, c.costTable()); err != nil {
		t.Fatal(err)
	}

	b, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}

	got := string(b)
	for _, want := range []string{
		"Before\n", "\nAfter\n", "\nkept\n",
		"| PUT 10 MiB, 8 clients | 10 ms, 1,000 MiB/s | 6.67 ms, 1,500 MiB/s | 11.1 ms, 900 MiB/s | 2.5 ms, 4,000 MiB/s | 1.50 | 0.67 |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	if strings.Contains(got, "old") || t.Failed() {
		t.Errorf("it says:\n%s", got)
	}
}

func TestMemoryGrowthIsDetected(t *testing.T) {
	flat := []int64{50 * mib, 200 * mib, 210 * mib, 190 * mib, 205 * mib, 200 * mib, 215 * mib, 200 * mib}
	if _, _, grows := growth(flat); grows {
		t.Error("memory that stays is said to grow")
	}
	for i := range flat {
		flat[i] += int64(i) * 20 * mib
	}
	if _, _, grows := growth(flat); !grows {
		t.Error("memory that grows is said to stay")
	}
}
