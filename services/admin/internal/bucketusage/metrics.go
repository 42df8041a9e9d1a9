package bucketusage

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/admin/internal/fleet"
	"hangar.example/hangar.git/shared/cluster/control"
)

const (
	// maxBuckets bounds the buckets that have metrics of their size.
	maxBuckets = 200
	// scrapeTimeout bounds the count for a scrape, which must also succeed during an outage.
	scrapeTimeout = 3 * time.Second
)

var (
	descBytes        = bucketDesc("used_bytes", "Size of the bucket as its quota counts it: all versions, and incomplete multipart uploads.", "id")
	descObjects      = bucketDesc("objects", "Objects of the bucket as its quota counts them, including noncurrent versions.", "id")
	descQuotaBytes   = bucketDesc("quota_bytes", "The bucket's size quota.", "id")
	descQuotaObjects = bucketDesc("quota_objects", "The bucket's quota of objects.", "id")
	descOmitted      = bucketDesc("sizes_omitted", "Buckets without metrics of their size: all but 200, or all while they cannot be counted.")
	descInfo         = bucketDesc("info", "1, with the name of the bucket.", "id", "name")
)

func bucketDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("hangar_bucket_"+name, help, labels, nil)
}

// Describe implements prometheus.Collector.
func (*Monitor) Describe(to chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{descBytes, descObjects, descQuotaBytes, descQuotaObjects, descOmitted} {
		to <- d
	}
}

// Collect implements prometheus.Collector. Anybody may read these metrics, so they identify a bucket
// only by its id.
func (m *Monitor) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value int64, labels ...string) {
		to <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(value), labels...)
	}

	ctx, cancel := context.WithTimeout(context.Background(), scrapeTimeout)
	defer cancel()
	m.Ops.Fleet.Refresh(ctx, fleet.Recent)
	sizes, err := m.shown.count(ctx, m.Ops, shownBuckets)
	if err != nil {
		m.Ops.Log.DebugContext(ctx, "cannot count the buckets for the metrics", "error", err)
	}

	gauge(descOmitted, int64(max(len(m.Ops.View().BucketIDs())-len(sizes), 0)))
	for _, s := range sizes {
		id := s.bucket.ID.String()
		gauge(descBytes, s.bytes, id)
		gauge(descObjects, s.objects, id)
		if quota := s.bucket.MaxBytes; quota != nil {
			gauge(descQuotaBytes, *quota, id)
		}
		if quota := s.bucket.MaxObjects; quota != nil {
			gauge(descQuotaObjects, *quota, id)
		}
	}
}

// Names exports the names of the buckets that Monitor exports. It is for scrapers with a token.
type Names struct{ View func() *control.View }

// Describe implements prometheus.Collector.
func (Names) Describe(to chan<- *prometheus.Desc) { to <- descInfo }

// Collect implements prometheus.Collector.
func (n Names) Collect(to chan<- prometheus.Metric) {
	v := n.View()
	for _, b := range shownBuckets(v) {
		to <- prometheus.MustNewConstMetric(descInfo, prometheus.GaugeValue, 1, b.ID.String(), v.BucketLabel(b.ID))
	}
}
