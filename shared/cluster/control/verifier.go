package control

import (
	"bytes"
	"cmp"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/object"
)

// verifier checks the signatures of control state records before a process with a root key uses
// them. If the control stream has a forged or replayed record, the process keeps using the last
// valid version. Deletions are always applied, because a deleted access key must never stay usable.
//
// Invariant: a View provides decryption keys only if its signed records were verified, or if the
// cluster has never required signatures. Mirror.mu guards all fields of the verifier.
type verifier struct {
	log *slog.Logger
	// shared is MirrorOptions.Shared; may be nil.
	shared    func() bool
	trustFile trustFile
	// roots are the process's root keys; nil until Mirror.Unlock is called.
	roots *[]sealkey.Line

	// latest is the newest unverified View, and source is the state from which that View was made.
	latest *View
	source *state
	// checked is the raw View whose signatures were checked last. At startup it holds the process's
	// own export, or is nil without an export. The process trusts the records in that View, except
	// where trustFile.Kept overrides them.
	checked *View
	// keyring is the trusted keyring record, and ring holds the keys that were decrypted from it at
	// the last check.
	keyring *keyring
	ring    *sealkey.Ring
	// gone is Markers.Gone at the last check.
	gone catalog.Revision
}

// load initializes the verifier from the trust file and from the control state that the process
// saved when it last ran. The saved state may be nil.
func (g *verifier) load(o MirrorOptions, known *state) {
	g.log, g.shared = o.Log, o.Shared
	g.trustFile = readTrustFile(o.PersistTo, o.Log)
	if known == nil || !g.trustFile.bindCluster(known.cluster.ID) {
		return
	}

	g.keyring = known.keyring
	if kept := g.trustFile.Kept[keyKeyring]; kept != "" {
		if k, err := decodeRecord[keyringRecord](kept.value()); err == nil {
			g.keyring = &keyring{stored: k.Keyring}
		}
	}
	if g.keyring.stored.Authenticated {
		g.checked = &View{Revision: known.revision, records: known.records.Clone()}
		g.trustFile.Floor = min(g.trustFile.Floor, known.revision)
	}
}

// filter returns the verified View that the process may use. The parameter `raw` is a snapshot of
// the state s. The parameter `changed` lists the keys of the records that differ from the previous
// snapshot of s.
func (g *verifier) filter(raw *View, s *state, changed []string) *View {
	all := s != g.source || s.complete == 0 || s.markers.Gone != g.gone
	g.latest, g.source = raw, s
	if g.roots == nil {
		return raw
	}
	if len(*g.roots) == 0 {
		g.checked = nil
		return raw
	}

	g.trustFile.bindCluster(raw.Cluster.ID)
	shared := g.shared != nil && g.shared()
	if g.checked != nil && !shared && generation(raw.Revision) != generation(g.checked.Revision) {
		g.forget() // only the operator can have restored the stream
	}
	defer g.trustFile.save(g.log)

	ring := g.checkKeyring(raw)
	if !ring.Verifies() && (g.checked == nil || g.ring == nil && !ring.Pending()) {
		g.forget()
		if shared && g.trustFile.Required && !ring.Stored().Authenticated {
			locked := *raw
			locked.keyring = missingKeyring
			return &locked
		}
		return raw
	}

	g.trustFile.require()
	if all || ring != g.ring {
		changed = g.allSignedKeys(raw)
	}

	refused := g.check(ring, raw, slices.AppendSeq(slices.Clip(changed), maps.Keys(g.trustFile.Kept)))
	g.checked, g.gone = raw, s.markers.Gone
	if ring.Verifies() || g.ring != nil {
		g.ring = ring
	}
	return g.overlay(raw, refused)
}

// missingKeyring stands in for a keyring that required signatures and was removed from the control
// stream. missingKeyring decrypts nothing.
var missingKeyring = &keyring{stored: sealkey.Keyring{Authenticated: true}}

// forget discards all trusted records and the trusted keyring.
func (g *verifier) forget() {
	g.checked, g.keyring, g.ring = nil, nil, nil
	g.trustFile.clear()
}

// checkKeyring decides which keyring is trusted, and decrypts that keyring.
func (g *verifier) checkKeyring(raw *View) *sealkey.Ring {
	now := raw.keyring.open(g.roots)
	if g.checked != nil && g.keyring != raw.keyring {
		was := g.keyring.open(g.roots)
		if was.Verifies() && !now.Succeeds(was) || !was.Verifies() && (was.Pending() || g.ring != nil) && !now.Verifies() {
			g.trustFile.retain(keyKeyring, g.trusted(keyKeyring))
			return was
		}
	}
	g.keyring = raw.keyring
	g.trustFile.release(keyKeyring)
	return now
}

// trusted returns the version of a record that was trusted at the last check; empty if there is
// none.
func (g *verifier) trusted(key string) packedRecord {
	if kept, ok := g.trustFile.Kept[key]; ok || g.checked == nil {
		return kept
	}
	was, _ := get(g.checked.records, key)
	return was
}

// allSignedKeys returns the keys of all records that need a signature: the records in the given
// View, and the records that have disappeared since the last check.
func (g *verifier) allSignedKeys(raw *View) (keys []string) {
	for _, kind := range signedKinds {
		for r := range under(raw.records, kind+".") {
			keys = append(keys, r.key())
		}
		if g.checked == nil {
			continue
		}
		for r := range under(g.checked.records, kind+".") {
			if _, ok := get(raw.records, r.key()); !ok {
				keys = append(keys, r.key())
			}
		}
	}
	return keys
}

// check verifies the records with the given keys, and returns the records that fail verification.
func (g *verifier) check(ring *sealkey.Ring, raw *View, keys []string) map[string]Refusal {
	refused := map[string]Refusal{}
	var floor, known catalog.Revision
	if g.checked != nil {
		floor, known = g.trustFile.Floor, g.checked.Revision
	}

	next := max(floor, min(g.source.markers.Gone, known))
	slices.Sort(keys)
	for _, key := range slices.Compact(keys) {
		if !isSigned(key) {
			continue
		}

		was := g.trusted(key)
		now, exists := get(raw.records, key)
		if !exists && was != "" {
			next = max(next, was.rev())
		}
		if !exists || now.is(isMarker) {
			g.trustFile.release(key)
			continue
		}

		ok, signed := g.mayReplace(ring, was, now, floor)
		if ok {
			g.trustFile.release(key)
			continue
		}
		if ring.Verifies() && was != "" && !was.is(isMarker) {
			if _, valid := verifyRecord(ring, g.trustFile.Cluster, was); !valid {
				was = ""
			}
		}
		g.trustFile.retain(key, was)
		refused[key] = Refusal{Key: key, Outdated: signed}
	}

	if _, kept := g.trustFile.Kept[keyKeyring]; kept {
		refused[keyKeyring] = Refusal{Key: keyKeyring, Outdated: true}
	}
	g.trustFile.raiseFloor(next)
	return refused
}

// mayReplace reports whether a new record (`now`) may replace the trusted record (`was`), and
// whether the new record has a valid signature. If the process lacks the keys to verify signatures,
// no change is accepted.
func (g *verifier) mayReplace(ring *sealkey.Ring, was, now packedRecord, floor catalog.Revision) (ok, signed bool) {
	unchanged := was != "" && !was.is(isMarker) && (was == now || bytes.Equal(was.value(), now.value()))
	if !ring.Verifies() {
		return unchanged, false
	}
	stamp, signed := verifyRecord(ring, g.trustFile.Cluster, now)
	if was != "" {
		floor = was.rev()
	}
	return signed && (unchanged || stamp >= floor), signed
}

// overlay returns a copy of the given View with the trusted keyring, in which trusted versions
// replace the records that failed verification.
func (g *verifier) overlay(raw *View, refused map[string]Refusal) *View {
	v := *raw
	v.keyring, v.stream, v.refused = g.keyring, raw, refused
	if g.trustFile.bound { // an attacker must not change the cluster id
		v.Cluster.ID = g.trustFile.Cluster
	}
	if len(refused) == 0 {
		return &v
	}

	shown := state{records: raw.records.Clone(), index: raw.index.Clone()}
	for key, refusal := range refused {
		now, _ := get(raw.records, key)
		kept := g.trustFile.Kept[key]
		if kept == "" || kept.is(isMarker) {
			kept = placeholder(key, now)
			refusal.placeholder = !kept.is(isMarker)
			refused[key] = refusal
		}
		_, index, _ := indexRecord(key, kept.value()) // a delete marker has no index entries
		shown.reindex(now, index)
		shown.records.ReplaceOrInsert(kept)
	}

	v.records = shown.records
	v.index = shown.index
	v.nameCache = new(sync.Map)
	v.found = new(lookups)
	return &v
}

// placeholder returns the substitute for a record that failed verification and has no trusted
// earlier version. The substitute is a delete marker, except for a bucket: storage nodes may drop
// the data of a missing bucket, so the bucket is shown without any permissions instead.
func placeholder(key string, refused packedRecord) packedRecord {
	marker := packRecord(key, isMarker, 0, nil)
	_, name := kindAndName(key)
	id, err := object.ParseBucketID(name)
	if !IsBucket(key) || err != nil || keyOfBucket(id) != key {
		return marker
	}

	closed := catalog.Bucket{ID: id, Guarded: true}
	if b, err := decodeRecord[catalog.Bucket](refused.value()); err == nil {
		closed.Created, closed.Versioning, closed.ObjectLock = b.Created, b.Versioning, b.ObjectLock
		closed.ProtectedHistory = b.ProtectedHistory
		closed.Sources = b.Sources
	}

	value, err := encodeRecord(closed)
	if err != nil {
		return marker
	}
	return packRecord(key, 0, 0, value)
}

// unverified returns the View that matches the control stream, including the records that failed
// verification.
func (v *View) unverified() *View { return cmp.Or(v.stream, v) }
