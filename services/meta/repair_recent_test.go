package meta_test

import (
	"fmt"
	"testing"
	"time"

	"hangar.example/hangar.git/internal/test/require"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// TestMissedWriteIsFoundAmongRecentWrites puts all rows in one slice, so that a full scan would
// compare each of them.
func TestMissedWriteIsFoundAmongRecentWrites(t *testing.T) {
	t.Parallel()
	const rows = 200
	c := newTrio(t, time.Hour)
	put := func(i int) {
		k := key("k")
		k.Sub = fmt.Sprint(i)
		require.Value(c.rows.Put(t.Context(), k, &metaapi.Value{Head: []byte("h"), Count: 1}))(t)
	}
	for i := range rows {
		put(i)
	}
	c.await(t, rows)

	require.NoError(t, c.running[0].stop())
	put(rows)
	c.start(t, 0)
	c.await(t, rows+1)

	require.Until(t, "a round with each peer", func() bool { return metric(t, c.running[0], "hangar_meta_repair_rounds_total") >= 2 })
	if got := metric(t, c.running[0], "hangar_meta_repair_compared_rows_total"); got >= rows {
		t.Errorf("%v rows were compared, want fewer than all %d", got, rows)
	}
}
