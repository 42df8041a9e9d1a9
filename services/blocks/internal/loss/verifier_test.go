package loss

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
	"hangar.example/hangar.git/shared/wire/rpc"
	"hangar.example/hangar.git/shared/wire/rpc/rpctest"
)

// stateWithLoss returns a control state with a recorded loss and one bucket.
func stateWithLoss(t *testing.T, loss catalog.Loss, versioning setting.Versioning) (*control.Mirror, object.BucketID) {
	nats := rpctest.Connect(t, rpctest.NATS(t), rpc.Options{Node: object.NewNodeID()}).NATS()
	store := require.Value(control.OpenStore(t.Context(), nats, control.StoreOptions{}))(t)
	mirror := require.Value(control.NewMirror(nats, control.MirrorOptions{Log: slog.New(slog.DiscardHandler)}))(t)

	ctx, stop := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- mirror.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		require.NoError(t, <-done)
	})

	bucket, _, err := store.CreateBucket(ctx, control.NewBucket{Name: "photos", Settings: setting.Settings{Versioning: versioning}})
	require.NoError(t, err)
	require.Value(store.ApplyLayout(ctx, catalog.Layout{Version: 1, Loss: &loss}, 0, 0))(t)
	require.Value(store.Sync(ctx, mirror))(t)
	return mirror, bucket.ID
}

// datedRows reports when its rows were written. The tags of metatest.Rows only count the writes.
type datedRows struct {
	metaapi.Rows
	written time.Time
}

func (r datedRows) GetMany(ctx context.Context, keys []metaapi.RowKey) []metaapi.Got {
	rows := r.Rows.GetMany(ctx, keys)
	for i := range rows {
		rows[i].Op.Time = r.written.UnixMicro()
	}
	return rows
}

// The store does not have the block's version, which may be that of a write that it has missed.
func TestOnlyAReplacementSinceALossFreesBlocks(t *testing.T) {
	const before, after = -time.Hour, time.Hour
	for name, c := range map[string]struct {
		loss, now, modified time.Duration // relative to the row's tag
		versioning          setting.Versioning
		tombstone, noBucket bool
		consent, hintFrees  bool
		want                blockapi.Verdict
	}{
		"an overwrite follows the loss":   {loss: before, now: after, want: blockapi.Dead},
		"a deletion follows the loss":     {loss: before, now: after, tombstone: true, want: blockapi.Dead},
		"its gateway is a little ahead":   {loss: before, now: -time.Second, want: blockapi.Dead},
		"the row precedes the loss":       {loss: after, now: 2 * after, want: blockapi.Alive},
		"the row's tag is in the future":  {loss: 2 * before, now: before, want: blockapi.Alive},
		"an older version is rewritten":   {loss: before, now: after, modified: 2 * before, want: blockapi.Alive},
		"a deletion with versioning":      {loss: before, now: after, versioning: setting.Enabled, tombstone: true, want: blockapi.Alive},
		"versioning is suspended":         {loss: before, now: after, versioning: setting.Suspended, want: blockapi.Alive},
		"the bucket is deleted":           {loss: before, now: after, tombstone: true, noBucket: true, want: blockapi.Alive},
		"consent frees a deleted version": {loss: before, now: after, versioning: setting.Enabled, consent: true, want: blockapi.Alive, hintFrees: true},
		"consent spares an older row":     {loss: after, now: 2 * after, versioning: setting.Enabled, consent: true, want: blockapi.Alive},
	} {
		t.Run(name, func(t *testing.T) {
			written := time.Now()
			state, bucket := stateWithLoss(t, catalog.Loss{At: written.Add(c.loss), FreeDeleted: c.consent}, c.versioning)
			if c.noBucket {
				bucket = object.NewBucketID()
			}

			head := record.ObjectHead{Version: object.NewVersionID(), Modified: written.Add(c.modified)}
			rows, key := metatest.NewRows(), record.ObjectKey(bucket, "k")
			require.Value(rows.Put(t.Context(), key, &metaapi.Value{Head: head.Append(nil)}))(t)
			if c.tombstone {
				require.Value(rows.Put(t.Context(), key, nil))(t)
			}

			now := func() time.Time { return written.Add(c.now) }
			v := verifier{versions.NewVerifier(rows, now), datedRows{rows, written}, state, now}
			owner := blockapi.Owner{Bucket: bucket, Key: key.Key, Version: object.NewVersionID()}
			if got := require.Value(v.Verify(t.Context(), owner))(t); got != c.want {
				t.Errorf("got verdict %v, want %v", got, c.want)
			}
			if c.hintFrees {
				c.want = blockapi.Dead
			}
			if got := v.VerifyReleased(t.Context(), []blockapi.Owner{owner})[0]; got != (blockapi.Judged{Verdict: c.want}) {
				t.Errorf("after a deletion hint: got %v, want verdict %v", got, c.want)
			}
		})
	}
}
