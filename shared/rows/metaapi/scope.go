package metaapi

import (
	"context"
	"slices"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
)

// Scope holds everything besides its arguments that changes the meaning of a row operation. Use
// cases take a Scope, or rows that are bound to one, as a parameter.
type Scope struct {
	// Admission authorizes the operations, and is required. The cluster's own work uses Internal.
	Admission Admission
	// Stale, if not nil, allows stale reads and forbids writes.
	Stale *Stale
	// Quorum makes Get read from a quorum, even if the cluster's consistency mode lets reads use a single
	// replica. It is for readers that would permanently lose a write if they missed it once.
	Quorum bool
	// Notes, if not nil, makes Put and Update also store outbox records when they write a row of the
	// Objects table. After a successful write, the outbox records are as durable as the row.
	Notes Notes
	// Summaries allows Get and GetMany to return a summary in place of an object's body (see
	// record.Summarize), and forbids writes.
	Summaries bool
}

type summariesKey struct{}

// AcceptsSummaries tells an implementation of Rows whether Scope.Summaries applies to a call.
func AcceptsSummaries(ctx context.Context) bool { return ctx.Value(summariesKey{}) == true }

// errSummaryWrite reports a programming error: a write in a Scope with Summaries.
var errSummaryWrite = fault.New(fault.Internal, "a write that may be based on a summary of a row")

// CheckWrite returns an error if the scope has no admission, or reads summaries.
func (s Scope) CheckWrite() error {
	switch {
	case s.Admission == nil:
		return ErrNoAdmission
	case s.Summaries:
		return errSummaryWrite
	}
	return nil
}

// Internal is the Admission of the cluster's own work, which no revocation affects.
const Internal = internalWork(0)

type internalWork uint8

// Current implements Admission.
func (internalWork) Current(context.Context, uint64) (uint64, error) { return 0, nil }

// ErrNoAdmission reports a programming error: an operation in a Scope without an Admission.
var ErrNoAdmission = fault.New(fault.Internal, "a metadata operation has no admission")

// ScopedRows runs all operations in one Scope, regardless of the values in their contexts.
type ScopedRows struct {
	rows  Rows
	scope Scope
}

// Bind returns the given rows in the scope s, which replaces any scope that they already have.
func (s Scope) Bind(rows Rows) *ScopedRows { return &ScopedRows{rows: unbind(rows), scope: s} }

func unbind(rows Rows) Rows {
	switch bound := rows.(type) {
	case *ScopedRows:
		return bound.rows
	case *ScopedItemRows:
		return bound.items
	}
	return rows
}

// Scope returns the scope of the operations.
func (s *ScopedRows) Scope() Scope { return s.scope }

func (s *ScopedRows) context(ctx context.Context) context.Context {
	return &scopedContext{ctx, &s.scope}
}

// scopedContext passes a Scope to an implementation of Rows, for a single call. Only ScopedRows
// creates one. Implementations read it with AdmissionOf, StaleOf, NeedsQuorum and NotesOf.
type scopedContext struct {
	context.Context
	scope *Scope
}

func (c *scopedContext) Value(key any) any {
	switch key.(type) {
	case admissionKey:
		if c.scope.Admission == Internal {
			return nil
		}
		return c.scope.Admission
	case staleKey:
		return c.scope.Stale
	case quorumKey:
		return c.scope.Quorum
	case notesKey:
		return c.scope.Notes
	case summariesKey:
		return c.scope.Summaries
	}
	return c.Context.Value(key)
}

// Get implements Rows.
func (s *ScopedRows) Get(ctx context.Context, key RowKey) (Row, error) {
	if s.scope.Admission == nil {
		return Row{}, ErrNoAdmission
	}
	return s.rows.Get(s.context(ctx), key)
}

// Put implements Rows.
func (s *ScopedRows) Put(ctx context.Context, key RowKey, value *Value) (Written, error) {
	if err := s.scope.CheckWrite(); err != nil {
		return Written{}, err
	}
	return s.rows.Put(s.context(ctx), key, value)
}

// Update implements Rows.
func (s *ScopedRows) Update(ctx context.Context, key RowKey, decide Update) (Written, error) {
	if err := s.scope.CheckWrite(); err != nil {
		return Written{}, err
	}
	return s.rows.Update(s.context(ctx), key, decide)
}

// GetMany implements Rows.
func (s *ScopedRows) GetMany(ctx context.Context, keys []RowKey) []Got {
	if s.scope.Admission == nil {
		return slices.Repeat([]Got{{Err: ErrNoAdmission}}, len(keys))
	}
	return s.rows.GetMany(s.context(ctx), keys)
}

// UpdateMany implements Rows.
func (s *ScopedRows) UpdateMany(ctx context.Context, changes []Change) []Changed {
	if err := s.scope.CheckWrite(); err != nil {
		return slices.Repeat([]Changed{{Err: err}}, len(changes))
	}
	return s.rows.UpdateMany(s.context(ctx), changes)
}

// ReplicateFully implements Rows.
func (s *ScopedRows) ReplicateFully(ctx context.Context, key RowKey) error {
	if s.scope.Admission == nil {
		return ErrNoAdmission
	}
	return s.rows.ReplicateFully(s.context(ctx), key)
}

// Scan implements Rows.
func (s *ScopedRows) Scan(ctx context.Context, r Range) (Page, error) {
	if s.scope.Admission == nil {
		return Page{}, ErrNoAdmission
	}
	return s.rows.Scan(s.context(ctx), r)
}

// Counters implements Rows.
func (s *ScopedRows) Counters(ctx context.Context, t Table, b object.BucketID) (Counters, error) {
	if s.scope.Admission == nil {
		return Counters{}, ErrNoAdmission
	}
	return s.rows.Counters(s.context(ctx), t, b)
}

// Turn implements Queued.
func (s *ScopedRows) Turn(ctx context.Context, key RowKey, bytes int) (done func(), err error) {
	if s.scope.Admission == nil {
		return nil, ErrNoAdmission
	}
	return Turn(ctx, s.rows, key, bytes)
}

// ScopedItemRows is like ScopedRows for ItemRows.
type ScopedItemRows struct {
	ScopedRows
	items ItemRows
}

// BindItems is like Bind for ItemRows.
func (s Scope) BindItems(rows ItemRows) *ScopedItemRows {
	if bound, ok := rows.(*ScopedItemRows); ok {
		rows = bound.items
	}
	return &ScopedItemRows{ScopedRows{rows: rows, scope: s}, rows}
}

// ScanKey implements ItemRows.
func (s *ScopedItemRows) ScanKey(ctx context.Context, r KeyRange) (Page, error) {
	if s.scope.Admission == nil {
		return Page{}, ErrNoAdmission
	}
	return s.items.ScanKey(s.context(ctx), r)
}

// Index implements ItemRows.
func (s *ScopedItemRows) Index(ctx context.Context, r IndexRange) (IndexPage, error) {
	if s.scope.Admission == nil {
		return IndexPage{}, ErrNoAdmission
	}
	return s.items.Index(s.context(ctx), r)
}

// Since implements ItemRows.
func (s *ScopedItemRows) Since(ctx context.Context, r SinceRange) (SincePage, error) {
	if s.scope.Admission == nil {
		return SincePage{}, ErrNoAdmission
	}
	return s.items.Since(s.context(ctx), r)
}
