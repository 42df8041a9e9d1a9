package control

import (
	"context"
	"sync/atomic"
	"time"
)

// probeValidity is how long a successful write shows that a mirror follows the real leader.
const probeValidity = 30 * time.Second

// probeRecord is written only to see whether writing works.
type probeRecord struct {
	Count int64 `json:"count"`
}

// Prober checks that changes of the control state reach a mirror. Mirror.Fresh relies on the server that
// claims to lead, but a deposed leader that has stopped applying changes may keep that claim. Only a
// write needs a majority. A Prober is safe for concurrent use.
type Prober struct {
	store  *Store
	mirror *Mirror
	turn   chan struct{}             // held during the write of Confirm
	passed atomic.Pointer[time.Time] // the start of the last successful probe
}

// NewProber returns a Prober that writes through the store, and reads from the mirror.
func NewProber(s *Store, m *Mirror) *Prober {
	return &Prober{store: s, mirror: m, turn: make(chan struct{}, 1)}
}

// Probe writes a record, and waits until the mirror shows it.
func (p *Prober) Probe(ctx context.Context) error {
	began := time.Now()
	rev, err := upsert(ctx, p.store, keyProbe, func(r *probeRecord) error {
		r.Count++
		return nil
	})
	if err != nil {
		return err
	}
	if err := p.mirror.WaitRevision(ctx, rev); err != nil {
		return unavailable(err)
	}
	p.passed.Store(&began)
	return nil
}

// Confirm returns nil if the mirror has every change that is older than probeValidity. Concurrent
// callers share one probe. A stream on a single server needs none, because it has no other leader.
func (p *Prober) Confirm(ctx context.Context) error {
	if p.confirmed() {
		return nil
	}

	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return unavailable(ctx.Err())
	}
	if p.confirmed() {
		return nil
	}
	return p.Probe(ctx)
}

func (p *Prober) confirmed() bool {
	return !p.mirror.replicated.Load() || time.Since(valueOf(p.passed.Load())) < probeValidity
}
