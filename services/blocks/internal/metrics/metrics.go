// Package metrics exports the counters and the disk usage of a block node to Prometheus.
package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/blocks/internal/resync"
	"hangar.example/hangar.git/services/blocks/internal/store"
	"hangar.example/hangar.git/shared/disk/diskprobe"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/process"
)

// service is the subsystem in the names of the metrics.
const service = "blocks"

// Sources are the parts of a node that the metrics read.
type Sources struct {
	Store    *store.Store
	Resync   *resync.Worker
	Comparer *resync.Comparer
	Mover    *resync.Mover
	Probe    *diskprobe.Probe
	// Failing returns an error while the node cannot store blocks.
	Failing func() error
	// Dir is the node's own directory, and ReserveBytes the free space that writes leave.
	Dir          string
	ReserveBytes int64
}

// Metrics holds the Prometheus collectors of one block service.
type Metrics struct {
	fsync prometheus.Histogram
	all   []prometheus.Collector
}

// New returns metrics that are not registered yet.
func New() *Metrics {
	m := &Metrics{fsync: prometheus.NewHistogram(prometheus.HistogramOpts{
		Namespace: "hangar", Subsystem: service, Name: "sync_duration_seconds",
		Help:    "Duration of segment syncs.",
		Buckets: prometheus.ExponentialBuckets(0.0001, 2.5, 12),
	})}
	m.all = append(m.all, m.fsync)
	return m
}

// ObserveSync records the duration of a segment sync.
func (m *Metrics) ObserveSync(d time.Duration) { m.fsync.Observe(d.Seconds()) }

// Register adds everything to a registry, or nothing.
func (m *Metrics) Register(r prometheus.Registerer, node Sources) error {
	st := node.Store
	c := st.Counters()
	m.counter("puts_total", "Blocks received.", c.Puts.Load)
	m.counter("puts_known_total", "Received blocks that were already stored.", c.Known.Load)
	m.counter("gets_total", "Blocks requested.", c.Gets.Load)
	m.counter("corrupt_reads_total", "Reads of blocks whose checksum was wrong.", c.CorruptReads.Load)
	m.counter("gc_verified_total", "Metadata queries that check whether a block owner exists.", c.Verified.Load)
	m.counter("gc_unknown_total", "Metadata queries for a block owner that got no response.", c.Unknown.Load)
	m.counter("gc_owners_dropped_total", "Deleted owners whose references were dropped.", c.OwnersDropped.Load)
	m.counter("gc_hints_lost_total", "Hints that an object was deleted or replaced that did not fit into the queue: the daily sweep finds these objects.", c.HintsLost.Load)
	m.counter("compacted_segments_total", "Segments removed by compaction.", c.SegmentsRemoved.Load)
	m.counter("compacted_bytes_total", "Bytes that compaction moved.", c.BytesMoved.Load)
	m.counter("old_epochs_total", "Writes refused because the sender used an older layout.", c.OldEpochs.Load)
	m.counter("repaired_blocks_total", "Blocks fetched from other nodes.", c.Repaired.Load)
	m.counter("repaired_references_total", "References fetched from other nodes.", c.RepairedRefs.Load)
	m.counter("resync_done_total", "Entries of the resync queue that were completed.", node.Resync.Synced.Load)
	m.counter("resync_failed_total", "Failed attempts to resync a block.", node.Resync.Failed.Load)
	m.counter("resync_dead_total", "References that were not copied because their owner was deleted.", node.Resync.DeadRefs.Load)
	m.counter("compare_rounds_total", "Full comparisons with all replicas.", node.Comparer.Rounds.Load)
	m.counter("compare_found_total", "Missing blocks found by comparing with other nodes.", node.Comparer.Found.Load)
	m.counter("given_up_references_total", "References dropped after a layout change.", node.Mover.Given.Load)
	m.counter("written_bytes_total", "Bytes of blocks that were written, as stored.", func() int64 { n, _ := st.Traffic(); return n })
	m.counter("read_bytes_total", "Bytes of blocks that were read, as stored.", func() int64 { _, n := st.Traffic(); return n })
	m.counter("disk_probe_failures_total", "Small test writes to the disk that failed.", node.Probe.Failures)
	m.all = append(m.all, newUsage(node))
	for i, metric := range m.all {
		if err := r.Register(metric); err != nil {
			m.all = m.all[:i]
			m.Unregister(r)
			return err
		}
	}
	return nil
}

func (m *Metrics) counter(name, help string, read func() int64) {
	m.all = append(m.all, prometheus.NewCounterFunc(
		prometheus.CounterOpts{Namespace: "hangar", Subsystem: service, Name: name, Help: help},
		func() float64 { return float64(read()) }))
}

// Unregister removes the metrics from a registry.
func (m *Metrics) Unregister(r prometheus.Registerer) {
	for _, c := range m.all {
		r.Unregister(c)
	}
}

// usage reads the sums of a store once per scrape.
type usage struct {
	node Sources

	blocks, live, dead, segments, queued, writable, wanted, errored *prometheus.Desc
	failing, probe, free, size, reserve, withheld                   *prometheus.Desc

	dirState, dirLive, dirUsed, dirCapacity, dirFree, dirSize *prometheus.Desc
}

func newUsage(node Sources) *usage {
	desc := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc(prometheus.BuildFQName("hangar", service, name), help, nil, nil)
	}
	dir := func(name, help string, more ...string) *prometheus.Desc {
		return prometheus.NewDesc(prometheus.BuildFQName("hangar", service, "directory_"+name), help, append([]string{"directory"}, more...), nil)
	}
	return &usage{
		dirState:    dir("state", "1 for the state that a data directory is in: writing, full, failing, draining or empty.", "state"),
		dirLive:     dir("live_bytes", "Bytes of live blocks in a data directory."),
		dirUsed:     dir("used_bytes", "Size of the segments in a data directory."),
		dirCapacity: dir("capacity_bytes", "Capacity of a data directory, which determines its share of the blocks."),
		dirFree:     dir("free_bytes", "Free space of the file system of a data directory."),
		dirSize:     dir("size_bytes", "Size of the file system of a data directory."),
		node:        node,
		blocks:      desc("stored_blocks", "Blocks held."),
		live:        desc("live_bytes", "Bytes of live blocks, as stored."),
		dead:        desc("dead_bytes", "Bytes of garbage in segments."),
		segments:    desc("segments", "Segment files."),
		queued:      desc("gc_queue_length", "Owners that wait to be verified."),
		withheld:    desc("gc_withheld_owners", "Owners of blocks that the metadata does not know. Their blocks are kept, because so many at once are not plausible: see docs/reference/recovery.md."),
		wanted:      desc("resync_queue_length", "Blocks in the resync queue."),
		errored:     desc("resync_errored_blocks", "Blocks in the resync queue whose last try failed; 1000 means 1000 or more."),
		failing:     desc("disk_failing", "1 while every data directory is full, failing or stalled, else 0."),
		probe:       desc("disk_probe_seconds", "Duration of the last test write and its sync, or of the running one so far."),
		free:        desc("disk_free_bytes", "Free space of the file system with the data directory."),
		size:        desc("disk_size_bytes", "Size of the file system with the data directory."),
		reserve:     desc("disk_reserve_bytes", "Free space below which writes are refused."),
		writable:    desc("writable", "1 while writes are accepted, 0 when the disk is full or failing."),
	}
}

// Describe implements prometheus.Collector.
func (u *usage) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		u.blocks, u.live, u.dead, u.segments, u.queued, u.withheld, u.writable, u.wanted, u.errored,
		u.failing, u.probe, u.free, u.size, u.reserve,
		u.dirState, u.dirLive, u.dirUsed, u.dirCapacity, u.dirFree, u.dirSize,
	} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (u *usage) Collect(out chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v int64) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v))
	}
	is := map[bool]int64{true: 1}
	gauge(u.writable, is[u.node.Store.Writable() == nil])
	gauge(u.wanted, u.node.Store.Resync.Wanted())
	gauge(u.withheld, u.node.Store.Guard.Withheld())
	u.disk(out, gauge)
	u.directories(out)
	failures, err := u.node.Store.Resync.Failing(object.Hash{}, mostFailures)
	if err != nil {
		out <- prometheus.NewInvalidMetric(u.errored, err)
		return
	}
	gauge(u.errored, int64(len(failures)))
	now, err := u.node.Store.Usage()
	if err != nil {
		out <- prometheus.NewInvalidMetric(u.blocks, err)
		return
	}
	gauge(u.blocks, now.Blocks)
	gauge(u.live, now.LiveBytes)
	gauge(u.dead, now.DeadBytes)
	gauge(u.segments, int64(now.Segments))
	gauge(u.queued, now.Queued)
}

// mostFailures bounds what a scrape reads of the failures.
const mostFailures = 1000

// directories shows how each data directory fares.
func (u *usage) directories(out chan<- prometheus.Metric) {
	list, err := u.node.Store.Inventory.Directories()
	if err != nil {
		out <- prometheus.NewInvalidMetric(u.dirState, err)
		return
	}
	for _, d := range list {
		gauge := func(desc *prometheus.Desc, v int64, labels ...string) {
			out <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, float64(v), append([]string{d.Path}, labels...)...)
		}
		gauge(u.dirState, 1, string(d.State))
		gauge(u.dirLive, d.LiveBytes)
		gauge(u.dirUsed, d.UsedBytes)
		gauge(u.dirCapacity, d.ShareBytes)
		gauge(u.dirFree, d.FreeBytes)
		gauge(u.dirSize, d.SizeBytes)
	}
}

// disk shows how the disk fares.
func (u *usage) disk(out chan<- prometheus.Metric, gauge func(*prometheus.Desc, int64)) {
	s, is := u.node, map[bool]int64{true: 1}
	gauge(u.failing, is[s.Failing() != nil])
	out <- prometheus.MustNewConstMetric(u.probe, prometheus.GaugeValue, s.Probe.Took().Seconds())
	gauge(u.reserve, s.ReserveBytes)
	if d, err := process.Disk(s.Dir); err == nil {
		gauge(u.free, d.FreeBytes)
		gauge(u.size, d.TotalBytes)
	}
}
