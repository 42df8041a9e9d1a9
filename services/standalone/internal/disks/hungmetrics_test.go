package disks

import (
	"testing"
	"testing/synctest"

	"github.com/prometheus/client_golang/prometheus"
)

func TestAScrapeLeavesOutTheGaugesOfAHungDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Metrics
		resume := make(chan float64)
		defer close(resume)
		m.nodes.Store(1, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "hung"}, func() float64 { return <-resume }))
		m.nodes.Store(2, prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: "working"}, func() float64 { return 7 }))
		registry := prometheus.NewRegistry()
		registry.MustRegister(&m)
		if got, err := registry.Gather(); err != nil || len(got) != 1 || got[0].GetMetric()[0].GetGauge().GetValue() != 7 {
			t.Errorf("got %v, %v", got, err)
		}
	})
}
