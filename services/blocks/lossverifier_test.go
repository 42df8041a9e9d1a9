package blocks

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/require"
	"hangar.example/hangar.git/shared/blocks/blockapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

type fixedLayout catalog.Layout

func (l *fixedLayout) View() *control.View { return &control.View{Layout: (*catalog.Layout)(l)} }

func (*fixedLayout) Changed() <-chan struct{} { return nil }

// The store has another version than the block's, which may be that of an overwrite that it has missed.
func TestOnlyAWriteSinceALossFreesBlocks(t *testing.T) {
	for name, c := range map[string]struct {
		loss, now time.Duration // relative to the row's tag
		want      blockapi.Verdict
	}{
		"the row precedes the loss":      {time.Hour, 2 * time.Hour, blockapi.Alive},
		"the row follows the loss":       {-time.Hour, time.Hour, blockapi.Dead},
		"its gateway is a little ahead":  {-time.Hour, -time.Second, blockapi.Dead},
		"the row's tag is in the future": {-2 * time.Hour, -time.Hour, blockapi.Alive},
	} {
		owner := blockapi.Owner{Bucket: object.BucketID{1}, Key: "k", Version: object.NewVersionID()}
		head := record.ObjectHead{Version: object.NewVersionID(), Modified: time.Now()}
		rows := metatest.NewRows()
		value := &metaapi.Value{Head: head.Append(nil)}
		written := require.Value(rows.Put(t.Context(), record.ObjectKey(owner.Bucket, owner.Key), value))(t)

		at := time.UnixMicro(written.Tag.Time)
		now := func() time.Time { return at.Add(c.now) }
		v := lossVerifier{versions.NewVerifier(rows, now), rows, &fixedLayout{Loss: &catalog.Loss{At: at.Add(c.loss)}}, now}
		if got := require.Value(v.Verify(t.Context(), owner))(t); got != c.want {
			t.Errorf("%s: got verdict %v, want %v", name, got, c.want)
		}

		// The store knows a version that a gateway has released. Its blocks must not become unexplained garbage.
		if got := v.VerifyReleased(t.Context(), []blockapi.Owner{owner})[0]; c.loss < 0 && got != (blockapi.Judged{Verdict: blockapi.Dead}) {
			t.Errorf("%s: got %v for a released version, want it dead", name, got)
		}
	}
}
