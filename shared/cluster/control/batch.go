package control

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"strconv"
	"strings"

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

// hasBatches reports whether the NATS server has atomic batches. Of the supported versions, only 2.11 lacks them.
func hasBatches(nc *nats.Conn) bool { return !strings.HasPrefix(nc.ConnectedServerVersion(), "2.11.") }

// replacement is the signed record of an access key, and the version that it replaces.
type replacement struct {
	id, key       string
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
	var unwritten []replacement
	for _, id := range ids {
		stored, ok := get(v.records, keyOfKey(id))
		if !ok || !stored.exists() {
			continue
		}
		last = max(last, stored.rev())

		r, err := s.replaceKey(ctx, id, stored, change)
		if errors.Is(err, catalog.ErrUnchanged) {
			continue
		}
		if err != nil {
			return 0, err
		}
		unwritten = append(unwritten, r)
	}

	if len(unwritten) >= minBatchWrites && hasBatches(s.nc) {
		var rev catalog.Revision
		if rev, unwritten, err = s.writeBatch(ctx, unwritten); err != nil {
			return 0, err
		}
		last = max(last, rev)
	}

	for _, r := range unwritten { // a single write resolves its conflicts
		_, rev, err := s.UpdateKey(ctx, r.id, change)
		if err != nil && !errors.Is(err, catalog.ErrNoSuchKey) {
			return 0, err
		}
		last = max(last, rev)
	}
	return last, nil
}

// replaceKey applies a change to the stored record of a key.
func (s *Store) replaceKey(ctx context.Context, id string, stored packedRecord, change func(*catalog.Key) error) (replacement, error) {
	r := replacement{id: id, key: stored.key(), before: entry{value: stored.value(), rev: stored.rev()}}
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

// writeBatch replaces several records with one compare-and-set. It returns the newest revision that it has
// written, and the records that it has not, usually because one of them was changed concurrently.
func (s *Store) writeBatch(ctx context.Context, batch []replacement) (last catalog.Revision, unwritten []replacement, err error) {
	known, err := s.known()
	if err != nil {
		return 0, nil, err
	}
	for _, r := range batch {
		if err := checkBase(ctx, r.key, r.before.rev); err != nil {
			return 0, nil, err
		}
	}

	first, unconfirmed := publishBatch(ctx, s.nc, batch)
	observe, _ := ctx.Value(observerKey{}).(Observer)
	for i, r := range batch {
		rev := first + catalog.Revision(i)
		if unconfirmed != nil { // the stream shows the outcome
			now, err := s.read(ctx, r.key)
			if err != nil {
				return 0, nil, fault.Wrap(fault.Indeterminate, errors.Join(unconfirmed, err), "write %d records", len(batch))
			}
			if !now.resultsFrom(r.after, r.before.rev) {
				unwritten = append(unwritten, r)
				continue
			}
			rev = now.rev
		} else if rev <= known {
			return 0, nil, fault.New(fault.Indeterminate, "NATS holds an old copy of the control state, so this change will be lost")
		}

		if observe != nil {
			observe(r.key, r.before.data(), r.after.data())
		}
		extendBase(ctx, r.key, rev)
		last = max(last, rev)
	}
	return last, unwritten, s.mirror.awaitReplicated(ctx, last)
}

// publishBatch sends a batch once, and returns the revision of its first record.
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
	if ack.Count != len(batch) { // a leader with NATS 2.11
		return 0, errors.New("the records were stored one by one")
	}
	return ack.Sequence + 1 - catalog.Revision(len(batch)), nil
}
