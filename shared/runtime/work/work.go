// Package work is the background work of a node, as its operator sees it: what
// runs, how far it is, what went wrong, how much it rests, and the variables that
// change that while it runs.
//
// A Set belongs to one service. Worker is work that goes on for ever (resync,
// compaction); Task is work with a beginning and an end, begun by order or by
// itself, that goes on after a restart (scrub, repairs). Both run as parts of a
// lifecycle group: an error of Run stops the group, and a panic is nobody's to
// recover. What goes wrong with a piece of work is noted with Worker.Result,
// shown to the operator, and tried again.
//
// Every periodic job is a Task, or runs through Worker.Repeat or Set.Repeat. Set.Jobs
// therefore knows its period, its progress and its last completion, and health reports a job that is
// stuck or overdue (see Options.Warn).
//
// Every job declares in evidence.go whether it destroys the evidence that a recovery needs. A Hold
// stops the jobs that do.
//
// Work rests after each piece (Worker.Rest) by its tranquility: a multiple of
// the time that the piece took, or as much as it takes to keep requests as fast
// as they are without it (see Foreground).
//
// What comes daily or less often begins in one window of the day, so that disks sleep
// for the rest of it (see Window).
//
// Crash story: variables are durable when they are set. How far a task has come
// is saved every ten seconds and at its end; losing that costs only time.
package work

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Options of a Set. The zero Options are ready for tests.
type Options struct {
	// Service is the label of the metrics: "blocks", "meta".
	Service string
	// File keeps variables and tasks. Without one they last as long as the
	// process.
	File string
	// Window is when daily work begins at first.
	Window Window
	// Registry gets the metrics hangar_worker_…; nil is none.
	Registry prometheus.Registerer
	// Log gets what went wrong; nil drops it.
	Log *slog.Logger
	// Warn, unless nil, registers the health warnings about stuck and overdue jobs, under the name
	// "SERVICE jobs".
	Warn func(name string, warnings func() []string)
	// Hold stops the jobs that destroy evidence while a loss is open.
	Hold Hold
}

// Set is the background work of a service: it implements the half of
// nodeapi.Operator that is the same for all services. Safe for concurrent use.
type Set struct {
	log        *slog.Logger
	memory     *memory
	foreground *Foreground
	registry   prometheus.Registerer
	metrics    *metrics
	window     window
	hold       Hold

	mu           sync.Mutex
	workers      []*Worker           // guarded by mu; the place is the id, from 1
	tasks        []*Task             // guarded by mu
	housekeeping []*job              // guarded by mu
	variables    map[string]Variable // guarded by mu

	// setting serializes changes of variables: their value and what is kept of
	// it never differ for long.
	setting sync.Mutex
}

// Open makes a Set with what its file remembers. A file that cannot be read is
// logged and begun anew: it holds nothing that has no default. Errors: those of
// the registry.
func Open(o Options) (*Set, error) {
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	s := &Set{
		log: o.Log, memory: openMemory(o.File, o.Log), foreground: newForeground(),
		hold: o.Hold, registry: o.Registry, variables: make(map[string]Variable),
	}
	s.window.now.Store(&o.Window)
	err := s.Variable(Variable{Name: windowName, Get: func() string { return s.Window().String() }, Set: s.setWindow})
	if err != nil {
		return nil, err
	}
	if s.registry != nil {
		s.metrics = newMetrics(o.Service, s)
		if err := s.registry.Register(s.metrics); err != nil {
			return nil, err
		}
	}
	if o.Warn != nil {
		o.Warn(o.Service+" jobs", s.lateJobs)
	}
	return s, nil
}

// Close takes the metrics away. The workers have ended before.
func (s *Set) Close() {
	if s.registry != nil {
		s.registry.Unregister(s.metrics)
	}
}

// Foreground is what a service tells how long its requests take, for workers
// whose tranquility is adaptive.
func (s *Set) Foreground() *Foreground { return s.foreground }

// Worker adds a worker. Errors: Invalid (the default of its tranquility),
// AlreadyExists (a variable of that name).
func (s *Set) Worker(o WorkerOptions) (*Worker, error) {
	w := &Worker{opts: o, set: s, job: newJob(o.Name), hold: s.hold.forJob(o.Name), state: nodeapi.Idle, created: time.Now(), since: time.Now(), changed: make(chan struct{})}
	if o.Tranquility != "" {
		if err := w.setTranquility(o.Tranquility); err != nil {
			return nil, err
		}
		err := s.Variable(Variable{Name: o.Name + "-tranquility", Get: w.tranquilityText, Set: w.setTranquility})
		if err != nil {
			return nil, err
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.workers = append(s.workers, w)
	w.id = uint64(len(s.workers))
	return w, nil
}

func (s *Set) all() []*Worker {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.workers)
}

// Workers implements nodeapi.Operator.
func (s *Set) Workers(context.Context) ([]nodeapi.Worker, error) {
	list := []nodeapi.Worker{}
	for _, w := range s.all() {
		list = append(list, w.Status())
	}
	return list, nil
}

// Variables implements nodeapi.Operator.
func (s *Set) Variables(context.Context) (map[string]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	values := make(map[string]string)
	for name, v := range s.variables {
		values[name] = v.Get()
	}
	return values, nil
}

// SetVariable implements nodeapi.Operator. Errors: NotFound, Invalid,
// StorageFull (the value is as before).
func (s *Set) SetVariable(_ context.Context, name, value string) error {
	s.setting.Lock()
	defer s.setting.Unlock()
	s.mu.Lock()
	v, found := s.variables[name]
	s.mu.Unlock()
	switch {
	case !found:
		return fault.New(fault.NotFound, "no variable %q", name)
	case v.Set == nil:
		return fault.New(fault.Invalid, "%s is read-only", name)
	}
	before := v.Get()
	switch err := v.Set(value); {
	case fault.Is(err, fault.Invalid):
		return err
	case err != nil:
		return fault.Wrap(fault.Invalid, err, "%s", name)
	case v.Transient:
		return nil
	}
	if err := s.memory.setVariable(name, v.Get()); err != nil {
		if undone := v.Set(before); undone != nil {
			s.log.Error("cannot save the value of a variable", "variable", name, "error", undone)
		}
		return err
	}
	return nil
}
