package control

import (
	"context"
	"encoding/json"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// Observer is called for each record that a Store has written, or may have written. It receives the
// record's key, and the record's data before and after the write. Nil data means that the record
// does not exist. The data includes secrets.
type Observer func(key string, before, after json.RawMessage)

type observerKey struct{}

// Observed returns a context in which a Store reports all writes to the Observer o. Each observed
// write costs an extra read.
func Observed(ctx context.Context, o Observer) context.Context {
	return context.WithValue(ctx, observerKey{}, o)
}

// writeObserved writes a record without a new signature, and notifies the context's Observer, if any.
// A write succeeds only at the expected revision, so a successful write replaces exactly the record
// that was read beforehand.
func (s *Store) writeObserved(ctx context.Context, key string, e entry, expect catalog.Revision) (catalog.Revision, error) {
	known, err := s.known()
	if err != nil {
		return 0, err
	}
	if err := checkBase(ctx, key, expect); err != nil {
		return 0, err
	}
	if err := s.checkLeader(ctx, key, expect); err != nil {
		return 0, err
	}

	observe, _ := ctx.Value(observerKey{}).(Observer)
	before := entry{marker: true}
	if observe != nil && expect != 0 {
		if before, err = s.read(ctx, key); err != nil {
			return 0, err
		}
	}

	rev, err := s.writeAfter(ctx, key, e, expect, known)
	if observe != nil && (err == nil || fault.Is(err, fault.Indeterminate)) {
		observe(key, before.data(), e.data())
	}
	if err == nil {
		extendBase(ctx, key, rev)
		err = s.mirror.awaitReplicated(ctx, rev)
	}
	return rev, err
}

// data returns the payload of the record's envelope, or nil for a delete marker or a corrupt
// record.
func (e entry) data() json.RawMessage {
	var wrapped envelope
	if e.marker || json.Unmarshal(e.value, &wrapped) != nil {
		return nil
	}
	return wrapped.Data
}
