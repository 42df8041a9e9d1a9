package disks

import (
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/standalone/internal/subprocess"
)

func TestAScrapeLeavesOutTheGaugesOfAHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Metrics
		resume := make(chan float64)
		defer close(resume)
		for path, gauge := range map[string]func() float64{"hung": func() float64 { return <-resume }, "working": func() float64 { return 7 }} {
			node := prometheus.NewRegistry()
			node.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: path}, gauge))
			p := subprocess.Local(func(c *subprocess.Child) { ServeMetrics(c, node) })
			defer p.Stop(failureGrace)
			m.Add(path, p)
		}

		registry := prometheus.NewRegistry()
		registry.MustRegister(&m)
		if got, err := registry.Gather(); err != nil || len(got) != 1 || got[0].GetMetric()[0].GetGauge().GetValue() != 7 {
			t.Errorf("got %v, %v", got, err)
		}
	})
}
