package versions

import (
	"context"
	"errors"
	"maps"
	"slices"

	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Pending is an Update that has not been written. Either call Commit, or pass Decide to
// metaapi.Rows.UpdateMany and its result to Finish. It is not safe for concurrent use.
type Pending struct {
	s      Store
	ctx    context.Context
	at     Location
	decide func(*Change) error

	last  *Change                 // the latest attempt, or nil
	spare map[metaapi.RowKey]bool // pages written by attempts that did not commit
}

// Plan returns the Update with these arguments, without starting it.
func (s Store) Plan(ctx context.Context, at Location, decide func(*Change) error) *Pending {
	return &Pending{s: s, ctx: ctx, at: at, decide: decide, spare: map[metaapi.RowKey]bool{}}
}

// Decide is the metaapi.Update for the object's row.
func (p *Pending) Decide(row metaapi.Row) (*metaapi.Value, error) {
	if p.last != nil {
		for _, key := range p.last.pages {
			p.spare[key] = true
		}
	}

	var err error
	if p.last, err = p.s.begin(p.ctx, p.at, row); err != nil {
		return nil, err
	}
	if err := p.decide(p.last); err != nil {
		return nil, err
	}
	return p.last.finish()
}

// Commit writes the update by itself.
func (p *Pending) Commit() (Outcome, error) {
	write := func() (metaapi.Written, error) { return p.s.Rows.Update(p.ctx, p.at.row(), p.Decide) }
	return p.outcome(retryIfMissing(write))
}

// Finish returns the outcome of a batched write. If a concurrent change has removed a row that the
// attempt needed, nothing was written, and Finish calls Commit.
func (p *Pending) Finish(result metaapi.Changed) (Outcome, error) {
	if errors.Is(result.Err, errRowMissing) {
		return p.Commit()
	}
	return p.outcome(result.Written, result.Err)
}

func (p *Pending) outcome(written metaapi.Written, err error) (Outcome, error) {
	if err != nil {
		return Outcome{}, err
	}

	for _, key := range p.last.pages {
		delete(p.spare, key) // the committed attempt has reused the page
	}

	out := Outcome{Written: written, Removed: p.last.removed, obsolete: slices.AppendSeq(p.last.obsolete, maps.Keys(p.spare))}
	if p.last.exists {
		out.Latest = new(p.last.object.ObjectHead)
	}
	return out, nil
}
