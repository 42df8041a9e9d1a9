package disks

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"

	"hangar.example/hangar.git/services/standalone/internal/subprocess"
)

// collectTimeout is how long a scrape waits for the process of a hung disk.
const collectTimeout = 3 * time.Second

// gatherMetrics returns metric families as protocol buffers, because JSON has no NaN.
const gatherMetrics subprocess.Method[subprocess.None, [][]byte] = "metrics"

// ServeMetrics offers the metrics of a disk's process to the server.
func ServeMetrics(c *subprocess.Child, from prometheus.Gatherer) {
	gatherMetrics.Handle(c, func(subprocess.None) (encoded [][]byte, _ error) {
		families, _ := from.Gather() // a failing disk must not hide its other metrics
		for _, family := range families {
			b, err := proto.Marshal(family)
			if err != nil {
				return nil, err
			}
			encoded = append(encoded, b)
		}
		return encoded, nil
	})
}

// Metrics collects the metrics of the disks' processes, with the label "disk".
type Metrics struct{ processes sync.Map }

// Add includes the metrics of a process until it ends.
func (m *Metrics) Add(path string, p *subprocess.Process) {
	m.processes.Store(path, p)
	context.AfterFunc(p.Context(), func() { m.processes.CompareAndDelete(path, p) })
}

// Describe implements prometheus.Collector.
func (*Metrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(to chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), collectTimeout)
	defer cancel()

	var collecting sync.WaitGroup
	for path, p := range m.processes.Range {
		collecting.Go(func() {
			families, _ := gatherMetrics.Call(ctx, p.(*subprocess.Process), subprocess.None{}) // its supervisor reports a failed process
			for _, encoded := range families {
				collectFamily(to, path.(string), encoded)
			}
		})
	}
	collecting.Wait()
}

func collectFamily(to chan<- prometheus.Metric, path string, encoded []byte) {
	var family dto.MetricFamily
	if err := proto.Unmarshal(encoded, &family); err != nil {
		to <- prometheus.NewInvalidMetric(prometheus.NewInvalidDesc(err), err)
		return
	}

	desc := prometheus.NewDesc(family.GetName(), family.GetHelp(), nil, nil)
	for _, value := range family.GetMetric() {
		value.Label = append(value.Label, &dto.LabelPair{Name: new("disk"), Value: &path})
		slices.SortFunc(value.Label, func(a, b *dto.LabelPair) int { return strings.Compare(a.GetName(), b.GetName()) })
		to <- sample{desc, value}
	}
}

// sample is a metric that another process has gathered.
type sample struct {
	desc  *prometheus.Desc
	value *dto.Metric
}

func (s sample) Desc() *prometheus.Desc { return s.desc }

func (s sample) Write(to *dto.Metric) error {
	proto.Merge(to, s.value)
	return nil
}
