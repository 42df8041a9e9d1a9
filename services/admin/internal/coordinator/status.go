package coordinator

import (
	"context"
	"encoding/json"
	"time"

	"hangar.example/hangar.git/internal/eta"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Status is a change under way, as its driver sees it.
type Status struct {
	Version  uint64            `json:"version"`
	Began    time.Time         `json:"began"`
	Services []adminv2.Service `json:"services"`
}

func (s *Status) add(service string, epoch uint64, p Plan, seen *Seen, estimate *int64) {
	m := seen.moved()
	waiting := p.Waiting
	if waiting == nil {
		waiting = []adminv2.Waiting{} // [] in JSON, not null
	}
	s.Services = append(s.Services, adminv2.Service{
		Service: service, Epoch: epoch, Phase: p.Phase, PartitionsTotal: p.Total, PartitionsDone: p.Done,
		ItemsDone: m.Items, ItemsTotal: m.ItemsTotal, BytesDone: m.Bytes, BytesTotal: m.BytesTotal,
		EstimateSeconds: estimate, WaitingFor: waiting,
	})
}

const (
	adminService  = "admin"
	opStatus      = "change-status"
	statusTimeout = 2 * time.Second
)

// Serve answers other admin processes that ask for the status.
func (d *Driver) Serve(srv rpc.Server) (stop func(), err error) {
	return srv.Handle(rpc.NodeSubject(adminService, opStatus, d.o.Node), func(context.Context, rpc.Message) (rpc.Message, error) {
		s := d.status.Load()
		if s == nil {
			return rpc.Message{}, fault.New(fault.Unavailable, "this process does not drive a layout change")
		}
		head, err := json.Marshal(s)
		return rpc.Message{Head: head}, fault.Wrap(fault.Internal, err, "encoding the status")
	})
}

// Status returns how far the change of l has come: nil when none is under way.
// The driver is asked, which may be another process; while none answers, only
// what the layout says is known.
func (d *Driver) Status(ctx context.Context, v *control.View) *Status {
	l := v.Layout
	if l == nil || !l.Joint() || l.Change == nil {
		return nil
	}
	if s := d.fromDriver(ctx, v); s != nil && s.Version == l.Version {
		return s
	}
	s := &Status{Version: l.Version, Began: l.Change.Began}
	for _, service := range catalog.StorageServices {
		if ring := l.Ring(service); ring.Joint() {
			nothing := Plan{Phase: adminv2.Fencing, Total: ring.Moves()}
			nothing.Waiting = []adminv2.Waiting{{Reason: "for an admin process to coordinate the change", Partitions: nothing.Total}}
			s.add(service, ring.Epoch, nothing, NewSeen(ring.Epoch), nil)
		}
	}
	return s
}

func (d *Driver) fromDriver(ctx context.Context, v *control.View) *Status {
	if s := d.status.Load(); s != nil {
		return s
	}
	if v.Lease == nil || v.Lease.Holder == "" || v.Lease.Node == d.o.Node {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	at := rpc.Target{Subject: rpc.NodeSubject(adminService, opStatus, v.Lease.Node), Nodes: []object.NodeID{v.Lease.Node}}
	m, err := d.o.Caller.Call(ctx, at, rpc.Message{})
	if err != nil {
		return nil
	}
	s := new(Status)
	if json.Unmarshal(m.Head, s) != nil {
		return nil
	}
	return s
}

// pace estimates how long a change will take from what was done lately.
type pace struct {
	began time.Time // the epoch, as far as this driver knows
	rate  eta.Estimator
}

// estimate returns the seconds left, nil when nobody can tell.
func (p *pace) estimate(now time.Time, plan Plan, seen *Seen) *int64 {
	done, total := int64(plan.Done), int64(plan.Total)
	if m := seen.moved(); m.BytesTotal > 0 {
		done, total = m.Bytes, m.BytesTotal
	} else if m.ItemsTotal > 0 {
		done, total = m.Items, m.ItemsTotal
	}

	p.rate.Record(now, done)
	left, known := p.rate.Left(total - done)
	if !known {
		return nil
	}
	return new(int64(left.Round(time.Second) / time.Second))
}
