package gateway

import (
	"errors"
	"fmt"
	"slices"

	"hangar.example/hangar.git/services/gateway/internal/items"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/reencrypt"
	"hangar.example/hangar.git/services/gateway/internal/s3"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/feature"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/lifecycle"
)

// keys returns the encryption keys that the process currently has.
func (g *Gateway) keys() *sealkey.Ring { return g.deps.View().Seals() }

// unsealed returns the reason why new objects are not encrypted at rest: there is no encryption
// key, or a process of an older release would mistake ciphertext for plaintext.
func (g *Gateway) unsealed() error {
	if !g.keys().Seals() {
		return s3.ErrKeyless
	}
	return g.deps.View().Cluster.Require(feature.Seals, "Server-side encryption (SSE-S3)")
}

// checkKeyring fails while the gateway cannot decrypt the secrets of access keys, and therefore
// refuses every signed request.
func (g *Gateway) checkKeyring() error {
	if ring := g.keys(); ring.Begun() && !ring.Has(ring.Stored().Secrets) {
		return errors.New("every client is refused: " + ring.Missing(ring.Stored().Secrets))
	}
	return nil
}

// missingKeys returns warnings for encryption keys that are in use but unavailable to this gateway,
// and for control state records that the gateway has rejected.
func (g *Gateway) missingKeys() (warnings []string) {
	v := g.deps.View()
	ring := v.Seals()
	var needed []sealkey.ID
	for _, text := range v.Cluster.Seals {
		if id := new(sealkey.ID); id.UnmarshalText([]byte(text)) == nil {
			needed = append(needed, *id)
		}
	}

	for _, e := range ring.Stored().Keys {
		needed = append(needed, e.ID)
	}
	for _, id := range append(needed, ring.Given()...) {
		if ring.Has(id) {
			continue
		}
		if w := ring.Missing(id) + ". Data encrypted with that key is intact, but this gateway cannot read it"; !slices.Contains(warnings, w) {
			warnings = append(warnings, w)
		}
	}

	if n := len(v.Refused()); n > 0 {
		warnings = append(warnings, fmt.Sprintf("%d records of the control state are forged or outdated, and are ignored: see hangar seal status", n))
	}
	return warnings
}

// SealBacklog starts the worker that encrypts existing plaintext data. The worker runs whenever the
// control state assigns re-encryption to the given node. The gateway must be ready.
func (g *Gateway) SealBacklog(group *lifecycle.Group, self object.NodeID) (progress func() *nodeapi.Sealing) {
	if g.cfg.RequestsOnly {
		return func() *nodeapi.Sealing { return nil }
	}
	values := g.items.Load()
	if values == nil { // K2V is disabled here, but other gateways may serve it
		values = items.New(g.deps.Rows, nil, items.Config{MayWrite: g.mayWrite, Seals: g.seals})
	}
	w := reencrypt.New(reencrypt.Options{
		Self: self, View: g.deps.View, Rows: g.deps.Rows, Objects: g.store.Load().Session(objects.Internal()), Items: values.Session(metaapi.Scope{Admission: metaapi.Internal}),
		Status: g.workers.reencryption, Log: g.deps.Telemetry.Logger,
	})
	g.workers.reencryption.Go(group, w.Run)
	return w.Progress
}
