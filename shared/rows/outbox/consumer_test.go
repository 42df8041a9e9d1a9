package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/metaapi/metatest"
	"hangar.example/hangar.git/shared/rows/outbox"
)

var errRejected = errors.New("rejected")

// handler is a Handler that stops a pass when it reaches a rejected key, and returns gapErr from
// HandleGap.
type handler struct {
	queue  *outbox.Queue
	reject string
	gapErr error
	gaps   int
}

func (h *handler) Deliver(ctx context.Context, entries []outbox.Entry) outbox.Outcome {
	if entries[0].Key == h.reject {
		return outbox.Outcome{Err: errRejected, Stop: true, Resume: h.reject + "\x00"}
	}
	return outbox.Outcome{Removed: len(entries), Err: h.queue.Take(ctx, entries)}
}

func (h *handler) HandleGap(context.Context, outbox.Gap) error {
	h.gaps++
	return h.gapErr
}

// TestConsumer checks that a failing object blocks no other objects. It also checks that the record
// of dropped changes is cleared only after it has stayed unchanged for GapAfter and the handler has
// succeeded.
func TestConsumer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const changes = metaapi.MaxScanLimit + 10
		q := &outbox.Queue{Rows: metatest.NewRows(), Bucket: bucket, Reader: reader}
		note, err := outbox.Leave(reader, 0, "change")
		scope := metaapi.Scope{Admission: metaapi.Internal, Notes: func(*metaapi.Value) []register.Note { return []register.Note{note} }}
		for i := 0; i < changes && err == nil; i++ {
			_, err = scope.Bind(q.Rows).Put(t.Context(), objectRow(fmt.Sprintf("%05d", i)), nil)
		}

		dropChange := func() bool { return (&outbox.Meter{Rows: q.Rows, Most: 1}).Full(t.Context(), bucket, reader) }
		if err != nil || !dropChange() {
			t.Fatalf("the outbox has no gap: %v", err)
		}

		c, h := outbox.Consumer{Queue: q, GapAfter: outbox.GapAfter}, &handler{queue: q, reject: "00000"}
		pass := func(step string, wantRemoved int, wantGap bool, wantErr error, wantHandled int) {
			t.Helper()
			removed, hadGap, err := c.Pass(t.Context(), h)
			if removed != wantRemoved || hadGap != wantGap || !errors.Is(err, wantErr) || h.gaps != wantHandled {
				t.Fatalf("%s: removed %d, gap %t, handled %d times, %v", step, removed, hadGap, h.gaps, err)
			}
			time.Sleep(outbox.GapAfter)
		}

		pass("the first object fails", 0, true, errRejected, 0)
		pass("the pass resumes behind it and wraps around", changes-1, true, errRejected, 0)
		h.reject, h.gapErr = "", errRejected
		pass("the gap is new", 1, true, nil, 0)
		pass("the handler fails", 0, true, errRejected, 1)
		h.gapErr = nil
		pass("the gap is handled", 0, true, nil, 2)
		pass("the outbox is empty", 0, false, nil, 2)
	})
}
