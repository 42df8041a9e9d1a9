package fleet

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"
)

// Metric returns the value of an unlabelled metric of the named process.
func (f *Fleet) Metric(ctx context.Context, name, metric string) (float64, error) {
	f.mu.Lock()
	m, err := f.find(name)
	f.mu.Unlock()
	if err != nil {
		return 0, err
	}

	req, err := http.NewRequestWithContext(ctx, http.MethodGet, m.Ops+"/metrics", nil)
	if err != nil {
		return 0, err
	}

	resp, err := f.Client(m.Zone).Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()

	for lines := bufio.NewScanner(resp.Body); lines.Scan(); {
		if value, found := strings.CutPrefix(lines.Text(), metric+" "); found {
			return strconv.ParseFloat(value, 64)
		}
	}
	return 0, fmt.Errorf("%s has no metric %s", name, metric)
}

// PeakMemory returns the peak resident memory of a running process, in bytes.
func (f *Fleet) PeakMemory(name string) (int64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	m, err := f.find(name)
	if err != nil {
		return 0, err
	}
	if m.p == nil {
		return 0, fmt.Errorf("%s does not run", name)
	}

	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", m.p.PID()))
	if err != nil {
		return 0, err
	}

	for line := range strings.Lines(string(b)) {
		if value, found := strings.CutPrefix(line, "VmHWM:"); found {
			kib, err := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(value), " kB"), 10, 64)
			return kib << 10, err
		}
	}
	return 0, fmt.Errorf("nothing tells the memory of %s", name)
}
