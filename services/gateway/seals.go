package gateway

import (
	"hangar.example/hangar.git/internal/lifecycle"
	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/reencrypt"
	"hangar.example/hangar.git/services/gateway/internal/s3"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// keys returns the encryption keys that the process currently has.
func (g *Gateway) keys() *sealkey.Ring { return g.deps.View().Seals() }

// unsealed returns the reason why new objects are not encrypted at rest, or nil.
func (g *Gateway) unsealed() error {
	if !g.keys().Seals() {
		return s3.ErrKeyless
	}
	return nil
}

// SealBacklog starts the worker that encrypts existing plaintext data. The worker runs whenever the
// control state assigns re-encryption to the given node. The gateway must be ready.
func (g *Gateway) SealBacklog(group *lifecycle.Group, self object.NodeID) (progress func() *nodeapi.Sealing) {
	if g.cfg.RequestsOnly {
		return func() *nodeapi.Sealing { return nil }
	}
	values := g.items.Load()
	if values == nil { // K2V is disabled here, but other gateways may serve it
		values = items.New(g.deps.Rows, nil, items.Config{MayWrite: g.state.CheckActive, Seals: g.seals})
	}
	w := reencrypt.New(reencrypt.Options{
		Self: self, View: g.deps.View, Rows: g.deps.Rows, Objects: g.store.Load().Session(objects.Internal()), Items: values.Session(metaapi.Scope{Admission: metaapi.Internal}),
		Status: g.workers.reencryption, Log: g.deps.Telemetry.Logger,
	})
	g.workers.reencryption.Go(group, w.Run)
	return w.Progress
}
