package reports

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"hangar.example/hangar.git/internal/atomicfile"
	"hangar.example/hangar.git/services/admin/internal/history"
	"hangar.example/hangar.git/services/admin/internal/ops"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

const (
	// HistoryFile is the file in the data directory that holds the statistics of the last 24 hours.
	HistoryFile = "history.json.gz"
	opHistory   = "history"

	readInterval = 5 * time.Second
	// newGatewayAge is the uptime below which all traffic of a newly seen gateway is counted, because
	// little of that traffic can have been recorded before.
	newGatewayAge = 2 * time.Minute
	// countIdleFactor is the pause after sampling storage, as a multiple of the time that the
	// sampling took.
	countIdleFactor = 50
	peerTimeout     = 5 * time.Second
)

// Recorder collects the cluster's statistics of the last 24 hours. The Recorder takes the gateways'
// traffic counters from the node list, and asks storage nodes for their size once per history.Step.
// Statistics from before the Recorder's start are fetched from the other admin processes.
type Recorder struct {
	history.History
	ops  *Ops
	file string // empty if the statistics are not saved

	mu   sync.Mutex
	seen map[object.NodeID]trafficSample // the last sample of each gateway; guarded by mu

	// Only Run uses these fields.
	due   time.Time              // time of the next storage sample
	asked map[object.NodeID]bool // the admin processes whose statistics were already requested
}

// trafficSample holds a gateway's traffic counters at one time.
type trafficSample struct {
	total nodeapi.Traffic
	at    time.Time
	rate  Rate
}

// Rate is a gateway's current traffic per second.
type Rate struct{ Requests, BytesIn, BytesOut float64 }

// NewRecorder returns a Recorder that saves its statistics in dir, unless dir is empty.
func NewRecorder(o *Ops, dir string) *Recorder {
	r := &Recorder{ops: o, seen: map[object.NodeID]trafficSample{}, asked: map[object.NodeID]bool{o.Self: true}}
	if dir != "" {
		r.file = filepath.Join(dir, HistoryFile)
	}
	return r
}

// Serve lets other admin processes fetch this Recorder's statistics.
func (r *Recorder) Serve(srv rpc.Server) (stop func(), err error) {
	return srv.Handle(rpc.NodeSubject(ops.ServiceAdmin, opHistory, r.ops.Self), func(context.Context, rpc.Message) (rpc.Message, error) {
		var b bytes.Buffer
		err := r.Write(&b)
		return rpc.Message{Payload: b.Bytes()}, fault.Wrap(fault.Internal, err, "writing the history")
	})
}

// Run collects statistics until ctx ends.
func (r *Recorder) Run(ctx context.Context) error {
	if err := r.load(); err != nil {
		r.ops.Log.WarnContext(ctx, "cannot load the statistics of the last day", "file", r.file, "error", err)
	}

	err := r.ops.Jobs.Repeat(ctx, "statistics", work.Schedule{Period: readInterval, Prompt: true}, func(ctx context.Context) error {
		r.sampleTraffic()
		r.mergePeerHistory(ctx)
		r.sampleStorage(ctx)
		return nil
	})

	r.sampleTraffic()
	r.save(context.WithoutCancel(ctx))
	return err
}

// placeOf returns the identity under which a node's statistics are recorded. A gateway gets a new
// id at each start, so it is identified by its address.
func placeOf(n ops.Node, zones map[object.NodeID]string) history.Place {
	p := history.Place{ID: n.ID.String(), Service: n.Service, Zone: cmp.Or(zones[n.ID], n.Zone), Name: n.Hostname}
	if n.Service == ops.ServiceGateway {
		p.ID = n.Hostname + " " + n.Addr
	}
	return p
}

// sampleTraffic records the gateways' traffic since the previous call.
func (r *Recorder) sampleTraffic() {
	now := r.ops.Now()
	seen := map[object.NodeID]trafficSample{}
	r.mu.Lock()
	defer r.mu.Unlock()

	for _, n := range r.ops.Fleet.Cached() {
		if n.Service != ops.ServiceGateway || n.Traffic == nil || !n.Up {
			continue
		}

		is := trafficSample{total: *n.Traffic, at: cmp.Or(n.LastSeen, now)}
		was, known := r.seen[n.ID]
		if known && was.at.Equal(n.LastSeen) {
			seen[n.ID] = was // the node list was not refreshed since the last sample
			continue
		}
		if !known && now.Sub(n.Started).Abs() > newGatewayAge {
			was = is
		}

		more := nodeapi.Traffic{
			Requests: is.total.Requests - was.total.Requests, Failed: is.total.Failed - was.total.Failed,
			BytesIn: is.total.BytesIn - was.total.BytesIn, BytesOut: is.total.BytesOut - was.total.BytesOut,
		}
		if past := is.at.Sub(was.at).Seconds(); known && past > 0 {
			is.rate = Rate{float64(more.Requests) / past, float64(more.BytesIn) / past, float64(more.BytesOut) / past}
		}

		seen[n.ID] = is
		p := placeOf(n, nil)
		r.Add(p, history.Requests, more.Requests, now)
		r.Add(p, history.Failed, more.Failed, now)
		r.Add(p, history.In, more.BytesIn, now)
		r.Add(p, history.Out, more.BytesOut, now)
		r.Add(p, history.Timed, is.total.Timed-was.total.Timed, now)
		r.Add(p, history.TimedMicros, is.total.TimedMicros-was.total.TimedMicros, now)
	}
	r.seen = seen
}

// sampleStorage records the size of the storage nodes and the object count. It samples once per
// history.Step, or less often if sampling is slow.
func (r *Recorder) sampleStorage(ctx context.Context) {
	now := r.ops.Now()
	if now.Before(r.due) {
		return
	}

	began := time.Now()
	stats, err := ops.Ask(ctx, r.ops.Cluster, ops.Question{Nodes: ops.AllNodes, Services: ops.StorageServices, Timeout: ops.QuickAnswer},
		func(ctx context.Context, n nodeapi.Remote) (nodeapi.Statistics, error) { return n.Statistics(ctx) })
	if err == nil {
		r.recordStorage(stats.Success, now)
	}

	sum, missed := r.ops.countAll(ctx)
	if missed == nil {
		r.Set(history.Whole, history.Objects, sum.Count, now)
		r.Set(history.Whole, history.Stored, sum.Bytes, now)
	}

	r.due = now.Add(countIdleFactor * time.Since(began))
	if next := now.Truncate(history.Step).Add(history.Step); err == nil && missed == nil && r.due.Before(next) {
		r.due = next
	}
	if r.News() {
		r.save(ctx)
	}
}

func (r *Recorder) recordStorage(stats map[object.NodeID]nodeapi.Statistics, now time.Time) {
	zones := ops.Zones(r.ops.Roles())
	for _, n := range r.ops.Fleet.Cached() {
		s := stats[n.ID]
		if b := s.Blocks; b != nil && n.Service == ops.ServiceBlocks {
			r.Set(placeOf(n, zones), history.Used, b.LiveBytes+b.DeadBytes, now)
		}
		if m := s.Rows; m != nil && n.Service == ops.ServiceMeta {
			r.Set(placeOf(n, zones), history.Used, m.DiskBytes, now)
			for _, t := range m.Tables {
				if t.Name == nodeapi.ObjectRows {
					r.Set(placeOf(n, zones), history.Objects, t.Rows, now)
				}
			}
		}
	}
}

// mergePeerHistory merges the statistics of each other admin process, once per process.
func (r *Recorder) mergePeerHistory(ctx context.Context) {
	for _, n := range r.ops.Fleet.Cached() {
		if n.Service != ops.ServiceAdmin || !n.Up || r.asked[n.ID] || r.ops.Caller == nil {
			continue
		}

		r.asked[n.ID] = true
		ask, cancel := context.WithTimeout(ctx, peerTimeout)
		m, err := r.ops.Caller.Call(ask, rpc.Target{Subject: rpc.NodeSubject(ops.ServiceAdmin, opHistory, n.ID), Nodes: []object.NodeID{n.ID}}, rpc.Message{})
		cancel()
		if err == nil {
			err = r.Merge(bytes.NewReader(m.Payload), r.ops.Now())
		}
		if err != nil {
			r.ops.Log.DebugContext(ctx, "cannot fetch the statistics of the last day from another admin process", "node", n.ID, "error", err)
		}
	}
}

func (r *Recorder) load() error {
	if r.file == "" {
		return nil
	}
	f, err := os.Open(r.file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return errors.Join(r.Merge(f, r.ops.Now()), f.Close())
}

// save atomically replaces the history file.
func (r *Recorder) save(ctx context.Context) {
	if r.file == "" {
		return
	}
	var days bytes.Buffer
	err := r.Write(&days)
	if err == nil {
		err = atomicfile.Write(r.file, days.Bytes())
	}
	if err != nil {
		r.ops.Log.WarnContext(ctx, "cannot save the statistics of the last day", "error", err)
	}
}

// Rates returns the current traffic of each gateway, indexed by the id of its history.Place.
func (r *Recorder) Rates() map[string]Rate {
	r.mu.Lock()
	defer r.mu.Unlock()
	all := map[string]Rate{}
	for _, n := range r.ops.Fleet.Cached() {
		if s, ok := r.seen[n.ID]; ok {
			all[placeOf(n, nil).ID] = s.rate
		}
	}
	return all
}
