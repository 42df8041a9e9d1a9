package meta

import (
	"cmp"
	"context"
	"path/filepath"
	"time"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/services/meta/internal/leftovers"
	"hangar.example/hangar.git/services/meta/internal/operator"
	"hangar.example/hangar.git/services/meta/internal/repair"
	"hangar.example/hangar.git/services/meta/internal/snapshot"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
)

const (
	// snapshotsDir is where, in the data directory, snapshots are kept by default.
	snapshotsDir = "snapshots"
	// workFile keeps what operators set and how far repairs are.
	workFile = "work.json"
)

// operator makes the work that operators may order.
func (s *Service) operator(n node, compare *antientropy.Worker) (*operator.Operator, *repair.Tasks, error) {
	snapshots, err := snapshot.NewWorker(n.set, s.snapshotMaker(n), s.cfg.SnapshotInterval)
	if err != nil {
		return nil, nil, err
	}

	repairs, err := repair.New(n.set, repair.Deps{
		Store: n.base, Rows: n.rows, Recommit: n.client.Recommit, Compare: compare, Log: s.log,
		NewTidier: func() *leftovers.Tidier { return s.tidier(n) },
	})
	if err != nil {
		return nil, nil, err
	}

	o := &operator.Operator{Set: n.set, Snapshots: snapshots, Repairs: repairs.ByKind, Rows: n.rows, Members: n.members, Compare: compare, Ages: s.ages}
	o.Repairs[nodeapi.RepairLifecycle], err = s.expiry(n)
	return o, repairs, err
}

func (s *Service) tidier(n node) *leftovers.Tidier {
	return &leftovers.Tidier{
		Self: s.node, Table: n.rows, Ring: s.ring, Rows: n.client, Now: s.confirmedTime,
		Bucket: func(b object.BucketID) *catalog.Bucket { return s.deps.Control.View().Bucket(b) },
		HasBucket: func(b object.BucketID) bool {
			v := s.deps.Control.View()
			return v.Bucket(b) != nil || v.WasDeleted(b)
		},
	}
}

func (s *Service) snapshotMaker(n node) *snapshot.Maker {
	dir := cmp.Or(s.cfg.SnapshotDir, filepath.Join(s.cfg.Dir, snapshotsDir))
	return &snapshot.Maker{
		Dir: dir, Store: n.store, Bodies: n.large, ReserveBytes: s.cfg.ReserveMiB << 20, Now: s.deps.Now,
		LatestLoss: func() time.Time { return s.deps.Control.View().Layout.OpenLoss().Latest() },
		About: func() snapshot.About {
			v := s.deps.Control.View()
			copies := v.Cluster.ReplicationFactor
			if v.Layout != nil { // others may hold newer rows until a change to fewer has ended
				copies = max(v.Layout.Meta.Copies(), v.Layout.Meta.End(true).Copies())
			}
			return snapshot.About{DataFormat: format, Cluster: v.Cluster.ID, Node: s.node, ReplicationFactor: copies}
		},
	}
}

// operate runs the operator's work and answers its requests, until the group stops.
func (s *Service) operate(g *lifecycle.Group, o *operator.Operator) error {
	o.Snapshots.Start(g)
	for _, task := range o.Repairs {
		task.Go(g)
	}
	stop, err := nodeapi.ServeOperator(s.deps.Server, "meta", s.node, o)
	if err != nil {
		return err
	}
	g.Defer("operator", func(context.Context) error { stop(); return nil })
	stopCounting, err := nodeapi.ServeStatistics(s.deps.Server, "meta", s.node, o)
	if err != nil {
		return err
	}
	g.Defer("statistics", func(context.Context) error { stopCounting(); return nil })
	return nil
}
