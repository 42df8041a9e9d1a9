package wire

import (
	"time"

	"hangar.example/hangar.git/services/admin/internal/history"
	"hangar.example/hangar.git/services/admin/internal/ops/reports"
	"hangar.example/hangar.git/shared/cluster/adminv2"
)

// DescribeDay converts the statistics of the last 24 hours to their API form.
func DescribeDay(d history.Day, places []history.Place, rates map[string]reports.Rate) adminv2.ClusterHistory {
	known := func(f history.Figure) []*int64 {
		out := make([]*int64, history.Steps)
		for i, n := range d.Figures[f] {
			if n != history.Unknown {
				out[i] = &n
			}
		}
		return out
	}
	h := adminv2.ClusterHistory{
		Begin: d.Begin.UTC(), StepSeconds: int(history.Step / time.Second), LastSeconds: d.Seconds,
		Requests: known(history.Requests), FailedRequests: known(history.Failed), BytesIn: known(history.In), BytesOut: known(history.Out),
		UsedBytes: known(history.Used), Objects: known(history.Objects), StoredBytes: known(history.Stored), Places: []adminv2.PlaceNow{},
	}
	for _, p := range places {
		now := adminv2.PlaceNow{Place: adminv2.Place(p)}
		if r, ok := rates[p.ID]; ok {
			now.RequestsPerSecond, now.BytesInPerSecond, now.BytesOutPerSecond = &r.Requests, &r.BytesIn, &r.BytesOut
		}
		h.Places = append(h.Places, now)
	}
	return h
}
