package transfer

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/rows/metaapi"
)

// TestOverloadLowersConcurrency copies to nodes that time out on all but three rows at once.
func TestOverloadLowersConcurrency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rows := map[metaapi.RowKey]int64{}
		for i := range 100 {
			rows[metaapi.RowKey{Key: strconv.Itoa(i)}] = 1
		}

		var inFlight, copied atomic.Int64
		copyRow := func(context.Context, metaapi.RowKey) error {
			defer inFlight.Add(-1)
			if inFlight.Add(1) > 3 {
				time.Sleep(10 * time.Second)
				return errors.New("timeout")
			}
			time.Sleep(time.Second)
			copied.Add(1)
			return nil
		}

		p := &pageCopy{inFlight: atOnce}
		for _, want := range []int{8, 2} {
			if err := p.copyRows(t.Context(), 1, rows, copyRow); err == nil || p.inFlight != want {
				t.Fatalf("concurrency %d after the error %v, want %d", p.inFlight, err, want)
			}
		}

		if err := p.copyRows(t.Context(), 1, rows, copyRow); err != nil || copied.Load() != 100 {
			t.Fatalf("%d of 100 rows are copied: %v", copied.Load(), err)
		}
		p.nextPage()
		p.nextPage()
		if p.inFlight != atOnce {
			t.Errorf("concurrency %d after two pages, want %d", p.inFlight, atOnce)
		}
	})
}
