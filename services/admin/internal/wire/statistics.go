package wire

import (
	"fmt"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"hangar.example/hangar.git/services/admin/internal/history"
	"hangar.example/hangar.git/services/admin/internal/ops/reports"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
)

// DescribeTables writes what is in the tables of nodes, added up.
func DescribeTables(nodes ...*nodeapi.RowStatistics) (out []adminv2.TableStats) {
	at := map[string]int{}
	for _, n := range nodes {
		for _, t := range n.Tables {
			i, ok := at[t.Name]
			if !ok {
				i = len(out)
				at[t.Name], out = i, append(out, adminv2.TableStats{TableName: t.Name})
			}
			out[i].Items += t.Rows
			out[i].MerkleItems += t.Rows + t.Vacant
			out[i].GCQueueLen += t.Vacant
			out[i].Bytes += t.Bytes
		}
	}
	return out
}

// Size shows bytes to people, such as "1.5 GiB".
func Size(n int64) string { return humanize.IBytes(uint64(max(n, 0))) }

// TableText shows tables to people, in columns.
func TableText(all []adminv2.TableStats) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%-8s %12s %18s %12s\n", "TABLE", "ROWS", "BYTES", "TOMBSTONES")
	for _, t := range all {
		fmt.Fprintf(&b, "%-8s %12d %18d %12d\n", t.TableName, t.Items, t.Bytes, t.GCQueueLen)
	}
	return b.String()
}

// BlockText shows blocks to people.
func BlockText(b *adminv2.BlockManagerStats, liveBytes int64) string {
	return fmt.Sprintf("Blocks: %d, %s; queued for resync: %d, with errors: %d\n", b.RCEntries, Size(liveBytes), b.ResyncQueueLen, b.ResyncErrors)
}

// DescribeBlocks writes what a node has of blocks.
func DescribeBlocks(b *nodeapi.BlockStatistics) *adminv2.BlockManagerStats {
	return &adminv2.BlockManagerStats{RCEntries: b.Blocks, ResyncQueueLen: b.Wanted, ResyncErrors: b.Failing}
}

// AddStatistics adds the figures of a node, in the fields of Garage, in ours and in words.
func AddStatistics(s *adminv2.NodeStatistics, f nodeapi.Statistics, now time.Time) {
	var b strings.Builder
	if r := f.Rows; r != nil {
		s.Rows, s.TableStats = r, DescribeTables(r)
		fmt.Fprintf(&b, "Rows: %d in %d partitions, %s on disk\n", r.Rows, r.Partitions, Size(r.DiskBytes))
		b.WriteString(TableText(s.TableStats))
		compared(&b, r.Comparing, now)
	}
	if k := f.Blocks; k != nil {
		s.Blocks, s.BlockManagerStats = k, DescribeBlocks(k)
		b.WriteString(BlockText(s.BlockManagerStats, k.LiveBytes))
		fmt.Fprintf(&b, "Segments: %d with %s of garbage; owners to verify: %d\n", k.Segments, Size(k.DeadBytes), k.UnverifiedOwners)
		compared(&b, k.Comparing, now)
	}
	s.Freeform += b.String()
}

func compared(b *strings.Builder, c nodeapi.Comparing, now time.Time) {
	fmt.Fprintf(b, "Compared with other nodes since the start: %d rounds, %d failed, %d repaired", c.Rounds, c.FailedRounds, c.Repaired)
	if c.LastSuccess > 0 {
		fmt.Fprintf(b, ", last complete pass %d s ago", SecondsBetween(time.Unix(c.LastSuccess, 0), now))
	}
	b.WriteByte('\n')
}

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
		TimedRequests: known(history.Timed), TimedMicros: known(history.TimedMicros),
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
