package badgerkv

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/domain/fault"
)

// A compaction drops everything after a block that it cannot read, and crashes the process if its
// output does not fit on the disk. Badger reports the plan of each compaction to OpenTelemetry's
// global tracer, on the compacting goroutine and before it reads or writes a table. Hangar's own
// spans do not use the global tracer, so this file installs one that verifies the input tables and
// waits for free space.

var _ = traceCompactions()

func traceCompactions() bool {
	otel.SetTracerProvider(compactionTracers{})
	return true
}

type compactionTracers struct{ noop.TracerProvider }

func (compactionTracers) Tracer(string, ...trace.TracerOption) trace.Tracer {
	return compactionTracer{}
}

type compactionTracer struct{ noop.Tracer }

func (t compactionTracer) Start(ctx context.Context, name string, opts ...trace.SpanStartOption) (context.Context, trace.Span) {
	if name != "Badger.Compaction" {
		return t.Tracer.Start(ctx, name, opts...)
	}
	return ctx, &compactionSpan{}
}

// compactionSpan follows one compaction.
type compactionSpan struct {
	noop.Span
	release func() // gives up the compaction's share of the free space; may be nil
}

func (c *compactionSpan) End(...trace.SpanEndOption) {
	if c.release != nil {
		c.release()
	}
}

func (c *compactionSpan) SetAttributes(attributes ...attribute.KeyValue) {
	if len(attributes) != 1 || attributes[0].Key != "Compaction" {
		return
	}

	plan := parsePlan(attributes[0].Value.AsString())
	s := plan.owner()
	if s == nil {
		return
	}
	tables, err := s.tables()
	if err != nil {
		s.requestScan()
	}

	inputs := plan.inputs(tables)
	if plan.compactor < compactors { // Shrink checks the space itself, and its goroutine must not be stopped
		c.release = s.awaitRoom(inputs)
		s.awaitVerified(inputs)
	} else if fault.Is(s.verifyInputs(inputs), fault.Corrupt) {
		s.containCompaction(inputs)
	}
}

// awaitVerified blocks a compactor until its input tables are verified, or their corruption is
// contained. While files cannot be opened, Badger would also lose the compaction's output.
func (s *Store) awaitVerified(inputs []badger.TableInfo) {
	corrupt := false
	s.holdCompaction(func() error {
		err := s.verifyInputs(inputs)
		corrupt = fault.Is(err, fault.Corrupt)
		if corrupt {
			return nil
		}
		return err
	})
	if !corrupt {
		return
	}

	if s.closing.Load() && !s.nearWriteStall() {
		s.requestScan()
		stopCompactor() // a closing store cannot rewrite keys
	}
	s.containCompaction(inputs)
}

// stopCompactor ends the calling compactor of a closing store without running its compaction.
// Badger's deferred calls release the tables and report the goroutine's end.
func stopCompactor() { runtime.Goexit() }

// compactionPlan says which tables a compaction reads.
type compactionPlan struct {
	compactor        int
	level, nextLevel int
	address          string // of the upper level in memory; identifies the store
	left, right      []byte // the range of the upper level's tables; nil if level 0 is compacted into itself
}

var planPattern = regexp.MustCompile(`compactorId:(\d+) t:\{baseLevel:(\d+) .*? p:\{level:(\d+) .* thisLevel:(0x[0-9a-f]+) .* thisRange:\{left:\[([\d ]*)\] right:\[([\d ]*)\]`)

// parsePlan parses Badger's description of a compaction.
func parsePlan(text string) compactionPlan {
	match := planPattern.FindStringSubmatch(text)
	if match == nil {
		panic("this version of Badger describes its compactions differently: " + text)
	}

	number := func(digits string) int {
		n, _ := strconv.Atoi(digits) // the pattern admits only digits
		return n
	}
	key := func(list string) (key []byte) {
		for digits := range strings.FieldsSeq(list) {
			key = append(key, byte(number(digits)))
		}
		return y.ParseKey(key)
	}

	p := compactionPlan{compactor: number(match[1]), level: number(match[3]), address: match[4], left: key(match[5]), right: key(match[6])}
	p.nextLevel = p.level + 1
	if p.level == 0 {
		p.nextLevel = number(match[2])
	}
	return p
}

// opening counts the stores in which Badger may already compact, although Store.db is not set yet.
var opening atomic.Int64

// owner returns the store that runs the compaction, or nil.
func (p compactionPlan) owner() *Store {
	// Open may itself wait for this compaction, so the wait has a limit.
	_ = patience.Retry{Delay: 10 * time.Millisecond, Within: reopenTimeout}.Do(context.Background(), func() error {
		if opening.Load() > 0 && p.findStore() == nil {
			return errors.New("a store is being opened")
		}
		return nil
	})
	return p.findStore()
}

func (p compactionPlan) findStore() (found *Store) {
	stores.Range(func(key, _ any) bool {
		s := key.(*Store)
		if db := s.db.Load(); db != nil && levelAddress(db, p.level) == p.address {
			found = s
		}
		return found == nil
	})
	return found
}

// inputs selects the tables that the compaction may read.
func (p compactionPlan) inputs(tables []badger.TableInfo) (inputs []badger.TableInfo) {
	for _, t := range tables {
		overlaps := p.left != nil && bytes.Compare(y.ParseKey(t.Left), p.right) <= 0 && bytes.Compare(p.left, y.ParseKey(t.Right)) <= 0
		if t.Level == p.level && (overlaps || p.left == nil) || t.Level == p.nextLevel && overlaps {
			inputs = append(inputs, t)
		}
	}
	return inputs
}

// verifyInputs returns an error if a table is corrupt or inaccessible. It costs no additional disk
// reads, because the compaction then finds the tables in the page cache.
func (s *Store) verifyInputs(inputs []badger.TableInfo) error {
	v := verifier{ctx: context.Background(), rest: func(context.Context, time.Duration) error { return nil }}
	for _, t := range inputs {
		err := v.table(table.NewFilename(t.ID, s.dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) && s.hasTable(t.ID) {
			return err
		}
	}
	return nil
}

// containCompaction runs containDamage before a compaction of a corrupt table. If the first block of
// a table is corrupt, the compaction may also drop the later tables of that level, so their keys are
// rewritten too.
func (s *Store) containCompaction(inputs []badger.TableInfo) {
	defer s.requestScan()
	s.containDamage()

	s.containing.Lock()
	defer s.containing.Unlock()
	for _, t := range inputs {
		followsDamage := slices.ContainsFunc(inputs, func(earlier badger.TableInfo) bool {
			return t.Level > 0 && earlier.Level == t.Level && y.CompareKeys(earlier.Left, t.Left) < 0 && s.startsCorrupt(earlier)
		})
		if followsDamage {
			s.rewriteTable(t)
		}
	}
	s.containments.Add(1)
}

// startsCorrupt reports whether the first block of a table is unreadable. The caller holds containing.
func (s *Store) startsCorrupt(t badger.TableInfo) bool {
	if !s.damaged[t.ID] {
		return false
	}
	file, err := s.openTable(t)
	if err != nil {
		return true
	}
	defer func() { _ = file.Close() }() // the file was only read
	return file.Verify(0) != nil
}

// rewriteTable commits the current values of all keys of a table, or records them as lost.
func (s *Store) rewriteTable(t badger.TableInfo) {
	from, to := y.ParseKey(t.Left), y.ParseKey(t.Right)
	if file, err := s.openTable(t); err == nil {
		defer func() { _ = file.Close() }() // the file was only read
		if damages(s.Damage()).between(from, to) == nil && s.rewriteFrom(file, 0, nil, nil) {
			return
		}
	}
	s.recordLoss(table.NewFilename(t.ID, s.dir), Damage{From: from, To: to, Version: t.MaxVersion})
}
