package main

import (
	"encoding/xml"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hangar.example/hangar.git/bench/load"
)

const bothPages = "../../../docs/performance.md,../../README.md"

// threeStores is a comparison in which one peer is faster than Hangar, and another uses less memory.
func threeStores() *comparison {
	result := func(ops, peakMiB, errors int64) load.Result {
		return load.Result{Ops: ops, Bytes: ops * warpSize, Errors: errors, Elapsed: time.Second, Peak: peakMiB * mib}
	}
	c := &comparison{servers: []server{{name: "Hangar"}, {name: "A & B"}, {name: "C"}}}
	c.add(workload{name: signedPut, clients: 20}, map[string]load.Result{"Hangar": result(50, 300, 0), "A & B": result(100, 1200, 0), "C": result(10, 100, 3)})
	c.add(workload{name: warpGet, clients: 20}, map[string]load.Result{"Hangar": result(200, 100, 0), "A & B": result(50, 100, 0), "C": result(100, 200, 0)})
	return c
}

func TestSummaryComparesWithTheBestPeer(t *testing.T) {
	const want = `|  | Hangar | A & B | C | ratio |
|---|---|---|---|---|
| PUT 10 MiB, signed, 20 clients | 500 MiB/s | 1,000 MiB/s | 100 MiB/s (3 errors) | 0.50 |
| get 10 MiB, 20 clients | 2,000 MiB/s | 500 MiB/s | 1,000 MiB/s | 2.00 |
| peak memory (less is better) | 300 MiB | 1,200 MiB | 200 MiB | 1.50 |
`

	c := threeStores()
	if got := c.summary("ratio"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}

	c.servers[2].program = "c"
	if got := c.summary("ratio"); !strings.Contains(got, "(3 errors) | 5.00 |") {
		t.Errorf("want the ratio to the only peer, not to the baseline, got\n%s", got)
	}

	c.servers = c.servers[:1]
	if !strings.HasPrefix(c.summary("ratio"), "|  | Hangar |\n") {
		t.Errorf("without peers, the table is\n%s", c.summary("ratio"))
	}
}

func TestChartBarsAreProportional(t *testing.T) {
	var svg struct {
		Bars []struct {
			Width int `xml:"width,attr"`
		} `xml:"g>rect"`
	}

	if err := xml.Unmarshal([]byte(threeStores().chart()), &svg); err != nil {
		t.Fatal(err)
	}
	var got []int
	for _, bar := range svg.Bars {
		got = append(got, bar.Width)
	}

	if want := []int{barWidth / 2, barWidth, barWidth / 10, barWidth, barWidth / 4, barWidth / 2}; !slices.Equal(got, want) {
		t.Errorf("bars of %v, want %v", got, want)
	}
}

func TestSectionsNeedTheirMarkers(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	if err := os.WriteFile(page, []byte("<!-- scale: written by bench -->\n<!-- end of scale -->\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := (options{write: page, sections: "scale"}).selectSections(); err != nil || len(got) != 1 {
		t.Errorf("%d sections, %v", len(got), err)
	}
	for pattern, want := range map[string]string{"scale|refill": "refill: written by bench", "unknown": "there are: setup"} {
		if _, err := (options{write: page, sections: pattern}).selectSections(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("-sections %s: %v", pattern, err)
		}
	}
}

func TestReleasesAreComparedOnlyOnRequest(t *testing.T) {
	for pattern, want := range map[string]bool{"": false, "release": true} {
		selected, err := options{write: bothPages, sections: pattern}.selectSections()
		got := slices.ContainsFunc(selected, func(s section) bool { return s.name == releaseSection })
		if err != nil || got != want {
			t.Errorf("-sections %q: got selected = %t and error %v, want %t", pattern, got, err, want)
		}
	}
}

func TestWarpMix(t *testing.T) {
	for operation, percent := range map[string]int{"G": 45, "S": 30, "P": 15, "D": 10} {
		if got := 100 * strings.Count(warpMix, operation) / len(warpMix); got != percent {
			t.Errorf("%s: %d %%, want %d %%", operation, got, percent)
		}
	}
}

func TestSelectedReadsIncludeTheirUploads(t *testing.T) {
	for pattern, want := range map[string][]string{
		"beside 7":   {"PUT 64 MiB, 8 clients", "GET 64 MiB, uploaded beside 7 others"},
		"PUT 4 KiB$": {"PUT 4 KiB"},
	} {
		var got []string
		for _, row := range selectRows(requestRows(), regexp.MustCompile(pattern)) {
			got = append(got, row.name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("-only %s selects %q, want %q", pattern, got, want)
		}
	}
}

func TestCPUCgroupInBothVersions(t *testing.T) {
	if dir, v2 := cpuCgroup("0::/user.slice/a:b.scope\n"); dir != "/sys/fs/cgroup/user.slice/a:b.scope" || !v2 {
		t.Errorf("cgroup v2: %s, %t", dir, v2)
	}
	if dir, v2 := cpuCgroup("3:cpuset:/\n2:cpu,cpuacct:/jobs\n0::/other\n"); dir != "/sys/fs/cgroup/cpu/jobs" || v2 {
		t.Errorf("cgroup v1: %s, %t", dir, v2)
	}
}

func TestThePagesHaveAllSections(t *testing.T) {
	if _, err := (options{write: bothPages}).selectSections(); err != nil {
		t.Error(err)
	}
}

// The expected ranks follow from the exact binomial distribution.
func TestConfidenceIntervalOfTheMedian(t *testing.T) {
	for n, want := range map[int]string{6: "3.50 (1.00 to 6.00)", 25: "13.00 (8.00 to 18.00)", 100: "50.50 (40.00 to 61.00)"} {
		ranks := make([]float64, n)
		for i := range ranks {
			ranks[i] = float64(n - i)
		}
		if got := medianInterval(ranks); got != want {
			t.Errorf("%d samples: got %s, want %s", n, got, want)
		}
	}
}

func TestAFailureHidesOnlyItsOwnCosts(t *testing.T) {
	measured := costs{cpu: []float64{9e6, 1e6, 2e6}, traffic: []float64{1500, 9000, 1000}}
	failed := costs{cpu: []float64{1}, err: os.ErrDeadlineExceeded}
	slow := costs{cpu: []float64{8e6}}
	fast := costs{cpu: []float64{1e6}}

	table := costTable{servers: []server{{}, {program: "garage"}, {program: "minio"}, {program: "weed"}, baselineCluster()}, peaks: make([]int64, 5)}
	table.add(sdkRow{name: "GET"}, []costs{measured, failed, slow, {}, fast})
	table.add(sdkRow{name: "PUT"}, []costs{failed, measured, slow, {}, fast})

	want := [][]string{
		{"GET", "2 ms", "failed", "8 ms", "", "1 ms", "1.5 kB", "0.25", "2.00"},
		{"PUT", "failed", "2 ms", "8 ms", "", "1 ms", "", "", ""},
	}
	if !slices.EqualFunc(table.rows, want, slices.Equal) {
		t.Errorf("got %q, want %q", table.rows, want)
	}
}
