package metaapi

import (
	"context"
	"errors"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/register"
)

// scopeRecorder records the scope that an implementation of Rows sees.
type scopeRecorder struct {
	ItemRows
	seen Scope
}

func (r *scopeRecorder) Get(ctx context.Context, _ RowKey) (Row, error) {
	r.seen = Scope{Admission: AdmissionOf(ctx), Stale: StaleOf(ctx), Quorum: NeedsQuorum(ctx), Notes: NotesOf(ctx)}
	return Row{}, nil
}

type clientAdmission struct{ Admission }

func TestOnlyTheLatestScopeCounts(t *testing.T) {
	full := Scope{Admission: clientAdmission{}, Stale: new(Stale), Quorum: true, Notes: func(*Value) []register.Note { return nil }}
	rows := new(scopeRecorder)

	require.Value(full.Bind(rows).Get(t.Context(), RowKey{}))(t)
	if s := rows.seen; s.Admission != full.Admission || s.Stale != full.Stale || !s.Quorum || s.Notes == nil {
		t.Errorf("got the scope %+v, want %+v", s, full)
	}

	ctx := full.Bind(rows).context(t.Context())
	for _, bound := range []Rows{full.Bind(rows), full.BindItems(rows)} {
		require.Value(Scope{Admission: Internal}.Bind(bound).Get(ctx, RowKey{}))(t)
		if s := rows.seen; s.Admission != nil || s.Stale != nil || s.Quorum || s.Notes != nil {
			t.Errorf("got the scope %+v, want nothing from the context or the earlier scope", s)
		}
	}
}

func TestScopeWithoutAdmissionRefusesEverything(t *testing.T) {
	ctx := Scope{Admission: clientAdmission{}}.Bind(nil).context(t.Context())
	rows := Scope{}.BindItems(new(scopeRecorder))
	errOf := func(_ any, err error) error { return err }

	for op, err := range map[string]error{
		"Get":        errOf(rows.Get(ctx, RowKey{})),
		"Put":        errOf(rows.Put(ctx, RowKey{}, nil)),
		"Update":     errOf(rows.Update(ctx, RowKey{}, nil)),
		"GetMany":    rows.GetMany(ctx, []RowKey{{}})[0].Err,
		"UpdateMany": rows.UpdateMany(ctx, []Change{{}})[0].Err,
		"Scan":       errOf(rows.Scan(ctx, Range{})),
		"Counters":   errOf(rows.Counters(ctx, Objects, object.BucketID{})),
		"Turn":       errOf(rows.Turn(ctx, RowKey{}, 0)),
		"ScanKey":    errOf(rows.ScanKey(ctx, KeyRange{})),
		"Index":      errOf(rows.Index(ctx, IndexRange{})),
		"Since":      errOf(rows.Since(ctx, SinceRange{})),
	} {
		if !errors.Is(err, ErrNoAdmission) {
			t.Errorf("%s: got %v, want ErrNoAdmission", op, err)
		}
	}
}
