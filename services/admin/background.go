package admin

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/admin/internal/bucketusage"
	"hangar.example/hangar.git/services/admin/internal/joinservers"
	"hangar.example/hangar.git/services/admin/internal/replicationlag"
	"hangar.example/hangar.git/shared/runtime/work"
)

const (
	// workFile in the data directory keeps what operators set of background work.
	workFile = "work.json"
	// restful is how much work rests by default that goes through many rows.
	restful = "1"
)

// background opens the set of the background work that operators may steer, and
// runs it.
func (s *Service) background(g *lifecycle.Group) (*work.Set, *work.Task, error) {
	o := work.Options{Service: "admin", Window: s.cfg.Window, Registry: s.deps.Registry, Log: s.deps.Log, Warn: s.deps.Warn}
	o.Hold = work.Hold{Reason: func() error { return s.deps.Mirror.View().Layout.CheckNoLoss() }, Changed: s.deps.Mirror.Changed}
	if s.deps.Dir != "" {
		o.File = filepath.Join(s.deps.Dir, workFile)
	}
	set, err := work.Open(o)
	if err != nil {
		return nil, nil, err
	}
	g.Defer("background work", func(context.Context) error { set.Close(); return nil })
	if err := s.watchLoss(g, set); err != nil {
		return nil, nil, err
	}
	rules, err := s.followRules(g, set)
	return set, rules, err
}

// followRules runs the work that the lifecycle rules of buckets ask for: once a
// day, first when it starts, since what has come due in a day is little.
func (s *Service) followRules(g *lifecycle.Group, set *work.Set) (*work.Task, error) {
	var task *work.Task
	task, err := set.Task(work.TaskOptions{
		WorkerOptions: work.WorkerOptions{Name: "lifecycle", Tranquility: restful, Notes: func() []string {
			return []string{fmt.Sprintf("%d uploads aborted since the start", s.ops.Buckets.AbortedUploads())}
		}},
		Step: func(ctx context.Context, cursor []byte) (work.Step, error) {
			if err := s.expiry.Correct(ctx); err != nil {
				return work.Step{}, err
			}
			return s.ops.Buckets.LifecycleStep(ctx, cursor, func(err error) { task.Result(err) })
		},
		Interval: work.Daily, Prompt: true, Postpone: s.deps.Clock.Settling,
	})
	if err != nil {
		return nil, err
	}
	task.Go(g)
	return task, nil
}

// monitor is a periodic survey with metrics and warnings.
type monitor interface {
	prometheus.Collector
	Warnings() []string
	Run(context.Context) error
}

// watch returns the job that runs a monitor, and publishes its results under a topic.
func (s *Service) watch(topic string, m monitor) func(context.Context) error {
	return func(ctx context.Context) error {
		s.deps.Registry.MustRegister(m)
		defer s.deps.Registry.Unregister(m)

		s.deps.Warn(topic, m.Warnings)
		return m.Run(ctx)
	}
}

// startMonitors reports the backlog of bucket replication, and the sizes and quotas of buckets.
func (s *Service) startMonitors(g *lifecycle.Group) {
	g.Go("replication", s.watch("replication", &replicationlag.Monitor{Ops: s.ops}))
	g.Go("sizes of buckets", s.watch("quotas", &bucketusage.Monitor{Ops: s.ops}))
}

// serveProposals stages the layout roles that machines propose after joining through a NATS server.
func (s *Service) serveProposals(g *lifecycle.Group) error {
	if s.deps.Machines != nil {
		return nil
	}

	stop, err := joinservers.ServeProposals(s.deps.Conn, s.Propose)
	if err == nil {
		g.Defer("staged roles of machines", func(context.Context) error { stop(); return nil })
	}
	return err
}
