package rpc

import (
	"sync"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
)

// Partitions serves a service's operations on the subject of each partition that a node holds. It
// is safe for concurrent use.
type Partitions struct {
	srv      Server
	service  string
	handlers map[string]Handler // by operation

	mu    sync.Mutex
	stops map[layout.Partition][]func() // guarded by mu
}

// NewPartitions returns a Partitions that serves no partition until Follow is called.
func NewPartitions(srv Server, service string, handlers map[string]Handler) *Partitions {
	return &Partitions{srv: srv, service: service, handlers: handlers, stops: map[layout.Partition][]func(){}}
}

// Follow serves exactly the named partitions, and stops serving all others. After an error the set
// of served partitions is unchanged, and Follow can be called again.
func (p *Partitions) Follow(names map[layout.Partition]bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()

	handlers := map[string]Handler{}
	for name := range names {
		if p.stops[name] != nil {
			continue
		}
		for op, h := range p.handlers {
			handlers[PartitionSubject(p.service, op, name)] = h
		}
	}
	if len(handlers) > 0 {
		stops, err := p.srv.HandleAll(handlers)
		if err != nil {
			return fault.Wrap(fault.KindOf(err), err, "serving partitions")
		}
		for name := range names {
			if p.stops[name] != nil {
				continue
			}
			for op := range p.handlers {
				p.stops[name] = append(p.stops[name], stops[PartitionSubject(p.service, op, name)])
			}
		}
	}

	for name, stops := range p.stops {
		if !names[name] {
			stopAll(stops)
			delete(p.stops, name)
		}
	}
	return nil
}

// Close stops serving all partitions. Requests that are already running continue.
func (p *Partitions) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, stops := range p.stops {
		stopAll(stops)
	}
	clear(p.stops)
}

func stopAll(stops []func()) {
	for _, stop := range stops {
		stop()
	}
}
