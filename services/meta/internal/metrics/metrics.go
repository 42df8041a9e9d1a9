// Package metrics exports the counters and the disk usage of a metadata node to Prometheus.
package metrics

import (
	"math"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/services/meta/internal/bodies"
	"hangar.example/hangar.git/services/meta/internal/collector"
	"hangar.example/hangar.git/services/meta/internal/journal"
	"hangar.example/hangar.git/services/meta/internal/membership"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/services/meta/internal/transfer"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/disk/diskprobe"
	"hangar.example/hangar.git/shared/disk/kv"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/process"
)

// Sources are the parts of a node that the metrics read.
type Sources struct {
	Store       *badgerkv.Store
	Journal     *journal.Store
	Committer   *kv.Committer
	Bodies      *bodies.Log
	Rows        *table.Table
	Members     *membership.Members
	Copier      *transfer.Worker
	Collector   *collector.Collector
	AntiEntropy *antientropy.Worker
	Probe       *diskprobe.Probe
	// Syncs is a histogram from NewSyncs.
	Syncs prometheus.Histogram
	// Failing returns an error while the node's disk is unreliable.
	Failing func() error
	// Dir is the data directory, and ReserveBytes the free space that writes leave.
	Dir          string
	ReserveBytes int64
}

// metrics are those of one running service.
type metrics struct {
	registry prometheus.Registerer
	all      []prometheus.Collector
}

// Register adds a node's metrics to a registry, and returns the function that removes them.
func Register(registry prometheus.Registerer, s Sources) (unregister func()) {
	m := &metrics{registry: registry}
	m.rows(s.Rows, s.Committer, s.Bodies, s.Collector)
	m.repair(s.AntiEntropy.Stats())
	m.held(s.Rows)
	m.disk(s, s.Journal)
	m.changes(s.Members, s.Copier)
	m.damage(s.Store)
	return m.unregister
}

// rows adds the metrics of commits, tombstones and bodies.
func (m *metrics) rows(rows *table.Table, writer *kv.Committer, large *bodies.Log, old *collector.Collector) {
	stats := writer.Stats()
	m.counter("updates_total", "Requests that were committed.", stats.Updates.Load)
	m.counter("commits_total", "Commits, each of a group of requests.", stats.Commits.Load)
	m.counter("commit_failures_total", "Commits that failed, with every request in them.", stats.Failures.Load)
	m.counter("forgotten_rows_total", "Tombstones that were collected.", old.Forgotten)
	c := large.Counters()
	m.counter("corrupt_bodies_total", "Reads of bodies whose checksum was wrong.", c.CorruptReads.Load)
	m.counter("compacted_segments_total", "Segments of bodies that compaction removed.", c.SegmentsRemoved.Load)
	m.counter("compacted_bytes_total", "Bytes of bodies that compaction moved.", c.BytesMoved.Load)
	m.gauge("commit_queue_length", "Requests that wait for the next commit.", func() float64 { return float64(writer.Queued()) })
	m.gauge("used_bytes", "Disk space used by rows and their bodies.", func() float64 { return float64(rows.DiskBytes()) })
	m.gauge("epoch", "Layout epoch that this node has adopted.", func() float64 { return float64(rows.Epoch()) })
	m.gauge("writable", "1 while writes are accepted, 0 when the disk is full or failing.", func() float64 {
		if rows.Writable() != nil {
			return 0
		}
		return 1
	})
}

// held adds what tells how much there is of objects and of their old versions, once that
// was counted.
func (m *metrics) held(rows *table.Table) {
	of := func(t metaapi.Table, pick func(metaapi.Counters) int64) func() float64 {
		return func() float64 {
			all, err := rows.Held()
			if err != nil {
				return math.NaN()
			}
			return float64(pick(all[t]))
		}
	}
	count, size := func(c metaapi.Counters) int64 { return c.Count }, func(c metaapi.Counters) int64 { return c.Bytes }
	m.gauge("objects", "Objects whose rows this node holds.", of(metaapi.Objects, count))
	m.gauge("object_bytes", "Bytes of the objects whose rows this node holds.", of(metaapi.Objects, size))
	m.gauge("noncurrent_versions", "Old versions of objects that this node knows of, delete markers included.", of(metaapi.Versions, count))
	m.gauge("noncurrent_bytes", "Bytes of old versions of objects that this node knows of.", of(metaapi.Versions, size))
}

// disk adds what tells how the disk fares.
func (m *metrics) disk(s Sources, store *journal.Store) {
	is := func(err error) float64 {
		if err != nil {
			return 1
		}
		return 0
	}
	m.gauge("commit_broken", "1 if a commit failed and this node accepts no writes until it is restarted, else 0.",
		func() float64 { return is(store.Failed()) })
	m.gauge("disk_failing", "1 while the disk is full, failing or stalled, else 0.",
		func() float64 { return is(s.Failing()) })
	m.gauge("disk_probe_seconds", "Duration of the last test write and its sync, or of the running one so far.",
		func() float64 { return s.Probe.Took().Seconds() })
	m.counter("disk_probe_failures_total", "Small test writes to the disk that failed.", s.Probe.Failures)
	space := func(pick func(nodeapi.Disk) int64) func() float64 {
		return func() float64 {
			d, err := process.Disk(s.Dir)
			if err != nil {
				return math.NaN()
			}
			return float64(pick(d))
		}
	}
	m.gauge("disk_free_bytes", "Free space of the file system with the data directory.", space(func(d nodeapi.Disk) int64 { return d.FreeBytes }))
	m.gauge("disk_size_bytes", "Size of the file system with the data directory.", space(func(d nodeapi.Disk) int64 { return d.TotalBytes }))
	m.gauge("disk_reserve_bytes", "Free space below which writes are refused.", func() float64 { return float64(s.ReserveBytes) })
	m.counter("journal_checkpoints_total", "Checkpoints of the journal.", store.Counters().Checkpoints.Load)
	m.counter("written_bytes_total", "Bytes of bodies and of the journal that were written.", func() int64 { n, _ := store.Log().Traffic(); return n })
	m.counter("read_bytes_total", "Bytes of bodies that were read.", func() int64 { _, n := store.Log().Traffic(); return n })
	m.add(s.Syncs)
}

// NewSyncs returns the histogram of sync durations, which a node fills from the time that it opens
// its journal.
func NewSyncs() prometheus.Histogram {
	return prometheus.NewHistogram(prometheus.HistogramOpts{
		Namespace: "hangar", Subsystem: "meta", Name: "sync_duration_seconds",
		Help:    "Duration of journal and body syncs.",
		Buckets: prometheus.ExponentialBuckets(0.0001, 2.5, 12),
	})
}

func (m *metrics) repair(s *antientropy.Stats) {
	m.counter("repair_rounds_total", "Complete comparisons of rows with another node.", s.Rounds.Load)
	m.counter("repair_failed_rounds_total", "Comparisons with another node that did not finish.", s.Failures.Load)
	m.counter("repair_compared_rows_total", "Rows of parts that differed, compared one by one.", s.Compared.Load)
	m.counter("repair_rows_total", "Rows that were written to a node that lacked them.", s.Repaired.Load)
	m.counter("repair_failed_rows_total", "Rows that differ and could not be repaired.", s.Unrepaired.Load)
	m.gauge("repair_differing_partitions", "Partitions that differed in the last comparison with each other node, added up.",
		func() float64 { return float64(s.Differing.Load()) })
	m.gauge("repair_last_success_timestamp_seconds", "When this node had last compared its rows with every other node, in Unix seconds; 0 before the first time.",
		func() float64 { return float64(s.LastSuccess.Load()) })
}

// changes adds what tells about changes of the layout.
func (m *metrics) changes(members *membership.Members, copier *transfer.Worker) {
	partitions := func(pick func(served, pending, dropping int) int) func() float64 {
		return func() float64 { return float64(pick(members.Counts())) }
	}
	m.gauge("served_partitions", "Partitions that this node serves.", partitions(func(n, _, _ int) int { return n }))
	m.gauge("pending_partitions", "Partitions of this node that it may not serve yet.", partitions(func(_, n, _ int) int { return n }))
	m.gauge("dropping_partitions", "Partitions whose outdated rows are being dropped.", partitions(func(_, _, n int) int { return n }))
	m.counter("dropped_rows_total", "Outdated rows that were dropped, because this node had left their partition in between.", members.Dropped)
	m.gauge("copying_partitions", "Partitions whose rows this node is still to copy to new members.", func() float64 { return float64(copier.Left()) })
	m.counter("copied_rows_total", "Rows that this node copied to new members.", func() int64 { rows, _ := copier.Copied(); return rows })
	m.counter("copied_bytes_total", "Bytes of the rows that this node copied to new members.", func() int64 { _, bytes := copier.Copied(); return bytes })
}

// damage adds what tells of damaged tables.
func (m *metrics) damage(store *badgerkv.Store) {
	m.gauge("lost_ranges", "Row ranges of corrupt tables that have not been restored from other nodes yet.",
		func() float64 { return float64(len(store.Damage())) })
}

func (m *metrics) add(c prometheus.Collector) {
	m.registry.MustRegister(c)
	m.all = append(m.all, c)
}

func (m *metrics) counter(name, help string, read func() int64) {
	m.add(prometheus.NewCounterFunc(
		prometheus.CounterOpts{Namespace: "hangar", Subsystem: "meta", Name: name, Help: help},
		func() float64 { return float64(read()) }))
}

func (m *metrics) gauge(name, help string, read func() float64) {
	m.add(prometheus.NewGaugeFunc(
		prometheus.GaugeOpts{Namespace: "hangar", Subsystem: "meta", Name: name, Help: help}, read))
}

func (m *metrics) unregister() {
	for _, c := range m.all {
		m.registry.Unregister(c)
	}
}
