package disks

import (
	"context"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"google.golang.org/protobuf/proto"

	"hangar.example/hangar.git/shared/runtime/lifecycle"
)

// collectTimeout is how long a scrape waits for the nodes of a hung disk.
const collectTimeout = 3 * time.Second

// Metrics collects the metrics of the running storage nodes, with the label "disk".
type Metrics struct{ nodes sync.Map }

// Add includes a node's metrics until g stops.
func (m *Metrics) Add(g *lifecycle.Group, path string, node *prometheus.Registry) {
	m.nodes.Store(node, prometheus.WrapCollectorWith(prometheus.Labels{"disk": path}, node))
	g.Defer("metrics", func(context.Context) error { m.nodes.Delete(node); return nil })
}

// sample is a snapshot of a metric's value. The registry would call a gauge's function without a
// timeout.
type sample struct {
	prometheus.Metric
	value dto.Metric
	err   error
}

func (s *sample) Write(to *dto.Metric) error { proto.Merge(to, &s.value); return s.err }

// Describe implements prometheus.Collector.
func (*Metrics) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(to chan<- prometheus.Metric) {
	var collecting sync.WaitGroup
	all := make(chan prometheus.Metric)
	timeout := time.After(collectTimeout)
	for _, node := range m.nodes.Range {
		unread := make(chan prometheus.Metric)
		go func() { node.(prometheus.Collector).Collect(unread); close(unread) }()
		collecting.Go(func() {
			for metric := range unread {
				s := &sample{Metric: metric}
				s.err = metric.Write(&s.value)
				all <- s
			}
		})
	}

	go func() { collecting.Wait(); close(all) }()
	for {
		select {
		case metric, more := <-all:
			if !more {
				return
			}
			to <- metric
		case <-timeout:
			go func() {
				for range all { // lets the late collectors finish
				}
			}()
			return
		}
	}
}
