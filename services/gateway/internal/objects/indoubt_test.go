package objects

import (
	"context"
	"errors"
	"testing"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// minorityWrite stores the first write of an object like a minority of replicas: reads miss the value,
// and the next conditional write finds and commits it.
type minorityWrite struct {
	metaapi.Rows
	value *metaapi.Value
	used  bool
}

func (m *minorityWrite) Update(ctx context.Context, key metaapi.RowKey, decide metaapi.Update) (none metaapi.Written, err error) {
	switch {
	case key.Table != metaapi.Objects:
	case !m.used:
		m.used = true
		m.value, err = decide(metaapi.Row{})
		return none, errors.Join(fault.New(fault.Indeterminate, "too few replicas answered"), err)
	case m.value != nil:
		if _, err := m.Put(ctx, key, m.value); err != nil {
			return none, err
		}
		m.value = nil
	}
	return m.Rows.Update(ctx, key, decide)
}

func TestCompletionInDoubtIsDecidedBeforeTheNext(t *testing.T) {
	for name, sameParts := range map[string]bool{"the same parts": true, "other parts": false} {
		t.Run(name, func(t *testing.T) {
			mode := Enabled
			w := versioned(t, &mode)
			id := w.create(t, "k")
			first, second := w.part(t, "k", id, 1, []byte(large), ""), w.part(t, "k", id, 2, []byte("other"), "")

			w.rows.Rows = &minorityWrite{Rows: w.rows.Rows}
			if _, err := w.finishUpload("k", id, first); !fault.Is(err, fault.Indeterminate) {
				t.Fatalf("first completion: got %v, want an unknown outcome", err)
			}

			if sameParts {
				require.Value(w.finishUpload("k", id, first))(t)
			} else if _, err := w.finishUpload("k", id, second); !errors.Is(err, ErrNoSuchUpload) {
				t.Errorf("second completion: got %v, want %v", err, ErrNoSuchUpload)
			}
			if got := w.listing(t, ListVersionsInput{Bucket: w.bucket, Limit: 10}); len(got) != 1 {
				t.Errorf("versions: got %q, want one", got)
			}
			w.wants(t, "k", []byte(large))
		})
	}
}
