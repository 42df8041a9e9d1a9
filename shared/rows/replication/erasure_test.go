package replication

import (
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/outbox"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

func TestErasuresEndWithTheirTarget(t *testing.T) {
	ctx := t.Context()
	r := Route{Rows: metatest.NewRows(), Bucket: object.NewBucketID(), Target: NewID(nil)}
	written := time.UnixMilli(1234)
	require.NoError(t, r.RecordErasure(ctx, "key", Change{Kind: Removed, Version: record.NullVersion, Modified: written}))

	erased := func(modified time.Time) bool {
		return require.Value(r.Erased(ctx, "key", ErasureName(record.NullVersion, modified)))(t)
	}
	if !erased(written) || erased(written.Add(time.Millisecond)) {
		t.Error("want only the deleted null version to count as erased")
	}
	require.NoError(t, r.Forget(ctx))
	if erased(written) {
		t.Error("the erasure has outlived its target")
	}
}

func TestFullOutboxStillQueuesDeletions(t *testing.T) {
	ctx := t.Context()
	r := Route{Rows: metatest.NewRows(), Bucket: object.NewBucketID(), Target: NewID(nil)}
	at := versions.Location{Bucket: r.Bucket, Key: "key"}
	write := func(value *metaapi.Value) {
		teller := Tell(ctx, "", &outbox.Meter{Rows: r.Rows, Most: 1}, []string{r.Target}, at, time.Now)
		teller.Replaces(value)
		rows := metaapi.Scope{Admission: metaapi.Internal, Notes: teller.Notes(nil)}.Bind(r.Rows)
		require.Value(rows.Put(ctx, record.ObjectKey(at.Bucket, at.Key), value))(t)
	}

	head := record.ObjectHead{Version: object.NewVersionID(), Modified: time.Now()}
	write(head.Alone(nil))
	write(head.Alone(nil))
	write(nil)
	s := require.Value(r.Status(ctx, 0))(t)
	if got := s.Waiting.First; s.Gap.IsZero() || len(got) != 2 || got[0].Kind != Made || got[1].Kind != Removed {
		t.Errorf("got %+v and the gap %v, want the first write, the deletion and a gap", got, s.Gap)
	}
}
