// Package sweeper is the periodic job that removes orphaned block lists from all buckets.
package sweeper

import (
	"context"
	"fmt"

	"hangar.example/hangar.git/internal/simtime"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/internal/liveset"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/cluster/nodeapi"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/lease"
	"hangar.example/hangar.git/shared/runtime/work"
	"hangar.example/hangar.git/shared/wire/rpc"
)

// Sweeper removes the block lists that belong to no object version, in all buckets. A Sweeper is
// not safe for concurrent use. A gateway has no local storage, so a restart abandons the current
// sweep.
type Sweeper struct {
	// Conn finds the other gateways; nil if there are none.
	Conn  *rpc.Conn
	View  func() *control.View
	Rows  metaapi.Rows
	Store func() *objects.Service
	// Report takes the error of a bucket that the sweep skips.
	Report func(error)

	// buckets lists the buckets that existed at the start of the sweep. The sweep resumes in
	// buckets[next], behind the row key in the field `after`.
	buckets []object.BucketID
	next    int
	after   string
	// live has the versions of a bucket with more than a page of block lists, and is otherwise nil.
	live *liveset.Set
	// steps serves as the cursor, which has to change while the sweep advances.
	steps int
}

// assumedBlockLists sizes the listing of a large bucket, because block lists are not counted.
const assumedBlockLists = 1 << 20

// Step sweeps one page of a bucket's rows. Only the gateway that holds the lease starts a new
// sweep.
func (s *Sweeper) Step(ctx context.Context, cursor []byte) (work.Step, error) {
	if cursor == nil {
		if conn := s.Conn; conn != nil {
			live, err := nodeapi.Gateways(ctx, conn.NATS())
			if err != nil {
				return work.Step{}, err
			}
			if holder := lease.Sweep().Holder(conn.Node(), live); holder != conn.Node() {
				return work.Step{Done: true, Progress: "left to gateway " + holder.String()}, nil
			}
		}
		s.buckets = s.View().BucketIDs()
		s.next = 0
		s.after = ""
		s.live = nil
	}

	if s.next == len(s.buckets) {
		return work.Step{Done: true, Progress: "100 %"}, nil
	}

	s.steps++
	running := work.Step{Cursor: fmt.Append(nil, s.steps), Progress: fmt.Sprintf("%d %%", 100*s.next/len(s.buckets))}
	if s.live != nil && !s.live.Filled() {
		return running, s.live.Fill(ctx)
	}

	after, more, err := s.Store().Sweep(ctx, s.buckets[s.next], s.after, s.live)
	if err != nil && ctx.Err() == nil {
		// Retries could fail forever on a corrupt row, so the rest of the bucket waits for the next run.
		s.Report(fmt.Errorf("bucket %s: %w", s.buckets[s.next], err))
	}

	s.after = after
	if !more {
		s.next, s.after = s.next+1, ""
		s.live = nil
	} else if s.live == nil {
		s.live = liveset.New(s.Rows, map[object.BucketID]int64{s.buckets[s.next]: assumedBlockLists}, simtime.Now())
	}
	return running, nil
}
