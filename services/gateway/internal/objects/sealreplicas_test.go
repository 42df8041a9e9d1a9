package objects

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/blockstream"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/blocks/blockapi/blockcodec"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

var errReplicaDown = fault.New(fault.Unavailable, "a replica is down")

// ReplicateFully lets a test take one replica of a row down.
func (r *spoiledRows) ReplicateFully(ctx context.Context, key metaapi.RowKey) error {
	if err := r.enter("replicate", key); err != nil {
		return err
	}
	return r.Rows.ReplicateFully(ctx, key)
}

// missRows makes one replica miss all writes to a table.
func (w *world) missRows(table metaapi.Table) {
	w.rows.spoil(func(op string, key metaapi.RowKey) error {
		if op == "replicate" && key.Table == table {
			return errReplicaDown
		}
		return nil
	})
}

type degradedBlocks struct{ blockapi.Store }

func (degradedBlocks) ReferenceFully(context.Context, blockapi.Owner, []object.Hash) error {
	return errReplicaDown
}

// laggingBlocks has a replica that needs a second call of ReferenceFully for each list of blocks.
type laggingBlocks struct {
	blockapi.Store
	calls int
}

func (b *laggingBlocks) ReferenceFully(ctx context.Context, owner blockapi.Owner, hashes []object.Hash) error {
	b.calls++
	if b.calls%2 == 1 {
		return fault.Wrap(fault.Unavailable, blockapi.ErrCatchingUp, "a replica lacks blocks")
	}
	return b.Store.ReferenceFully(ctx, owner, hashes)
}

func TestReencryptionKeepsItsCopyForASlowReplica(t *testing.T) {
	w := oldWorld(t, new(Unversioned), 0)
	want := w.clientView(t)
	w.use(New(w.rows, &laggingBlocks{Store: w.blocks}, slog.New(slog.DiscardHandler), w.cfg))

	if sealed, err := w.sealAll(t); sealed != len(want) || err != nil {
		t.Errorf("got %d encrypted versions and %v, want %d", sealed, err, len(want))
	}
}

// A replica that has missed the rewrite of an object's row references the plaintext blocks.
func TestPlaintextBlocksStayUntilAllReplicasHaveTheNewRow(t *testing.T) {
	for mode, versions := range map[Versioning]int{Unversioned: 0, Enabled: 2} {
		w := oldWorld(t, &mode, versions)
		want, plain := w.clientView(t), w.blocks.Contents()

		w.missRows(metaapi.Objects)
		if sealed, err := w.sealAll(t); sealed != len(want) || err != nil {
			t.Fatalf("mode %d: got %d encrypted versions and %v, want %d", mode, sealed, err, len(want))
		}
		w.pass(3 * blockstream.ClaimLife)
		w.collect(t)
		left := w.blocks.Contents()
		for _, block := range plain {
			if !slices.ContainsFunc(left, func(b []byte) bool { return bytes.Equal(b, block) }) {
				t.Errorf("mode %d: block %s was collected while a replica references it", mode, blockcodec.Hash(block))
			}
		}

		w.rows.spoil(nil)
		w.allSealed(t, want)
		if bytes.Contains(w.stored(t), []byte(oldMark)) {
			t.Errorf("mode %d: plaintext stays although all replicas have the new rows", mode)
		}
	}
}

// A replica must not receive the row of an encrypted version without its content.
func TestReencryptionWaitsForAllReplicasOfTheContent(t *testing.T) {
	for name, degrade := range map[string]func(*world){
		"blocks":       func(w *world) { w.use(New(w.rows, degradedBlocks{w.blocks}, slog.New(slog.DiscardHandler), w.cfg)) },
		"manifests":    func(w *world) { w.missRows(metaapi.Manifests) },
		"content rows": func(w *world) { w.missRows(metaapi.Versions) },
	} {
		t.Run(name, func(t *testing.T) {
			w := oldWorld(t, new(Enabled), 0)
			want := w.clientView(t)
			degrade(w)

			if _, err := w.sealAll(t); !errors.Is(err, ErrReplicaBehind) {
				t.Errorf("got %v, want ErrReplicaBehind", err)
			}
			latest, err := w.internal.versions.Latest(t.Context(), w.at("parts").object())
			if err != nil || latest.Seal != [4]byte{} {
				t.Errorf("got %+v and %v, want the plaintext version", latest, err)
			}
			if got := w.clientView(t); !maps.Equal(got, want) {
				t.Errorf("clients see\n%v\ninstead of\n%v", got, want)
			}
		})
	}
}
