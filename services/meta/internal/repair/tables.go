package repair

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"hangar.example/hangar.git/services/meta/internal/antientropy"
	"hangar.example/hangar.git/services/meta/internal/table"
	"hangar.example/hangar.git/shared/disk/kv/badgerkv"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/runtime/work"
)

// mendTimeout bounds the repair of one damaged row.
const mendTimeout = 10 * time.Second

// What a run of the repair of tables does, step by step: the first byte of its
// cursor. A step of examining goes on at the key behind it.
const (
	verifyStore byte = iota
	examineRows
	recountDigests
	compareReplicas
)

// tables is the repair that checks all that the node holds.
type tables struct {
	store   *badgerkv.Store
	rows    *table.Table
	mend    func(context.Context, metaapi.RowKey) error
	compare *antientropy.Worker
	log     *slog.Logger
	task    *work.Task

	// Of the runs since the start.
	looked, unreadable, damaged, mended, corrected, ruined atomic.Int64
	unrepaired                                             unrepairedRows
}

func (r *tables) notes() []string {
	notes := []string{fmt.Sprintf("since the start: %d rows examined, %d unreadable, %d with damaged bodies of which %d were repaired, %d digests corrected",
		r.looked.Load(), r.unreadable.Load(), r.damaged.Load(), r.mended.Load(), r.corrected.Load())}
	if n := r.ruined.Load(); n > 0 {
		notes = append(notes, fmt.Sprintf("the store was found damaged by %d runs: see the log", n))
	}
	return notes
}

// step performs one part of a repair. Corruption is counted, and does not end the repair. Corrupt
// bodies are fetched from other replicas, and the final comparison restores missing rows. A record
// that passes its checksum but cannot be decoded is only counted.
func (r *tables) step(ctx context.Context, cursor []byte) (work.Step, error) {
	phase, at := verifyStore, cursor
	if len(cursor) > 0 {
		phase, at = cursor[0], cursor[1:]
	}
	switch phase {
	case verifyStore:
		r.unrepaired.beginRun()
		err := r.store.Verify(ctx, r.task.Rest)
		if lost := r.store.Damage(); err == nil && len(lost) > 0 {
			err = fault.New(fault.Corrupt, "%s, and it has not been restored", lost[0])
		}
		switch {
		case fault.Is(err, fault.Corrupt):
			r.ruined.Add(1)
			r.log.ErrorContext(ctx, "the store is damaged: rows may be missing until they are compared with other nodes", "error", err)
		case err != nil:
			return work.Step{}, err
		}
		return work.Step{Cursor: []byte{examineRows}, Progress: "examining rows"}, nil
	case examineRows:
		return r.examine(ctx, at)
	case recountDigests:
		n, err := r.rows.Recount(ctx, table.Digests, r.task.Rest)
		if err != nil {
			return work.Step{}, err
		}
		r.corrected.Add(int64(n))
		return work.Step{Cursor: []byte{compareReplicas}, Progress: "comparing with other nodes"}, nil
	default:
		r.compare.CompareAnew()
		return work.Step{Progress: "done; anti-entropy compares with other nodes", Done: true}, nil
	}
}

func (r *tables) examine(ctx context.Context, at []byte) (work.Step, error) {
	if len(at) == 0 {
		at = nil
	}
	found, err := r.rows.Examine(ctx, at)
	if err != nil {
		return work.Step{}, err
	}
	r.looked.Add(found.Rows)
	r.unreadable.Add(found.Unreadable)
	r.damaged.Add(int64(len(found.Damaged)))
	for _, key := range found.Damaged {
		limited, cancel := context.WithTimeout(ctx, mendTimeout)
		err := r.mend(limited, key)
		cancel()
		if fault.Is(err, fault.Corrupt) {
			r.unrepaired.add()
		}
		if err != nil {
			r.log.ErrorContext(ctx, "cannot repair a row with a corrupt body", "table", key.Table, "bucket", key.Bucket, "error", err)
			continue
		}
		r.mended.Add(1)
	}
	if found.End {
		r.unrepaired.endRun()
		return work.Step{Cursor: []byte{recountDigests}, Progress: "recomputing digests"}, nil
	}
	return work.Step{
		Cursor:   append([]byte{examineRows}, found.Next...),
		Progress: fmt.Sprintf("examining rows, %d since the start", r.looked.Load()),
	}, nil
}
