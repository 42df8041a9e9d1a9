package control

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
)

// A batch costs about as many syncs as minBatchWrites single writes. NATS accepts up to 1,000 messages in one.
const minBatchWrites, maxBatchWrites = 8, 250

// Headers of an atomic batch, from ADR-50 of NATS.
const (
	batchIDHeader       = "Nats-Batch-Id"
	batchSequenceHeader = "Nats-Batch-Sequence"
	batchCommitHeader   = "Nats-Batch-Commit"
)

// replacement is a signed record and the version that it replaces.
type replacement struct {
	key           string
	before, after entry
}

// UpdateKeys is UpdateKey for many keys, which share their syncs and round trips. It skips keys that do
// not exist. v must be fresh (Sync). change may be called again for a key that it has changed already.
//
// The result is the newest revision of the keys. After an error, some of them may have changed.
func (s *Store) UpdateKeys(ctx context.Context, v *View, ids []string, change func(*catalog.Key) error) (last catalog.Revision, err error) {
	for some := range slices.Chunk(ids, maxBatchWrites) {
		rev, err := s.updateSomeKeys(ctx, v, some, change)
		if err != nil {
			return 0, err
		}
		last = max(last, rev)
	}
	return last, nil
}

func (s *Store) updateSomeKeys(ctx context.Context, v *View, ids []string, change func(*catalog.Key) error) (last catalog.Revision, err error) {
	var batch []replacement
	var changed []string
	for _, id := range ids {
		stored, ok := get(v.records, keyOfKey(id))
		if !ok || !stored.exists() {
			continue
		}
		last = max(last, stored.rev())

		r, err := s.replaceKey(ctx, stored, change)
		if errors.Is(err, catalog.ErrUnchanged) {
			continue
		}
		if err != nil {
			return 0, err
		}
		batch = append(batch, r)
		changed = append(changed, id)
	}

	if len(batch) >= minBatchWrites {
		rev, err := s.writeBatch(ctx, batch)
		if !errors.Is(err, errBatchUnconfirmed) {
			return rev, err
		}
	}

	// Single writes resolve conflicts and lost responses.
	for _, id := range changed {
		_, rev, err := s.UpdateKey(ctx, id, change)
		if err != nil && !errors.Is(err, catalog.ErrNoSuchKey) {
			return 0, err
		}
		last = max(last, rev)
	}
	return last, nil
}

// replaceKey applies a change to the stored record of a key.
func (s *Store) replaceKey(ctx context.Context, stored packedRecord, change func(*catalog.Key) error) (replacement, error) {
	r := replacement{key: stored.key(), before: entry{value: stored.value(), rev: stored.rev()}}
	k, err := openEntry[catalog.Key](s, r.key, r.before)
	if err != nil {
		return r, err
	}
	if err := changeKey(k, change); err != nil {
		return r, err
	}

	value, err := encodeChanged(ctx, s, r.key, k, r.before)
	if err != nil {
		return r, err
	}
	r.after, err = s.sign(r.key, entry{value: value}, r.before.rev)
	return r, err
}

// errBatchUnconfirmed means that any of a batch's records may have been written. The usual causes are a
// concurrent change, a change of leader, and NATS 2.11, which stores the messages of a batch one by one.
var errBatchUnconfirmed = errors.New("the batch was not confirmed")

// writeBatch replaces several records with one compare-and-set, and returns the revision of the last.
func (s *Store) writeBatch(ctx context.Context, batch []replacement) (catalog.Revision, error) {
	known, err := s.known()
	if err != nil {
		return 0, err
	}
	for _, r := range batch {
		if err := checkBase(ctx, r.key, r.before.rev); err != nil {
			return 0, err
		}
	}

	last, err := publishBatch(ctx, s.nc, batch)
	if observe, _ := ctx.Value(observerKey{}).(Observer); observe != nil {
		for _, r := range batch {
			observe(r.key, r.before.data(), r.after.data())
		}
	}
	if err != nil {
		return 0, errors.Join(errBatchUnconfirmed, err)
	}

	first := last + 1 - catalog.Revision(len(batch))
	if first <= known {
		return 0, fault.New(fault.Indeterminate, "NATS holds an old copy of the control state, so this change will be lost")
	}
	for i, r := range batch {
		extendBase(ctx, r.key, first+catalog.Revision(i))
	}
	return last, s.mirror.awaitReplicated(ctx, last)
}

// publishBatch sends a batch once, and returns the revision of its last record.
func publishBatch(ctx context.Context, nc *nats.Conn, batch []replacement) (catalog.Revision, error) {
	id := rand.Text()
	messages := make([]*nats.Msg, len(batch))
	for i, r := range batch {
		messages[i] = conditionalWrite(r.key, r.after, r.before.rev)
		messages[i].Header.Set(batchIDHeader, id)
		messages[i].Header.Set(batchSequenceHeader, strconv.Itoa(i+1))
	}

	commit := messages[len(messages)-1]
	commit.Header.Set(batchCommitHeader, "1")
	for _, m := range messages[:len(messages)-1] {
		if err := nc.PublishMsg(m); err != nil {
			return 0, err
		}
	}

	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	response, err := nc.RequestMsgWithContext(ctx, commit)
	if err != nil {
		return 0, err
	}

	var ack struct {
		jetstream.PubAck
		Count int `json:"count"`
	}
	if err := readAnswer(response, &ack); err != nil {
		return 0, err
	}
	if ack.Count != len(batch) {
		return 0, errors.New("this NATS server does not support atomic batches")
	}
	return ack.Sequence, nil
}
