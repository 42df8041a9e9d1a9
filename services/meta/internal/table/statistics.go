package table

import (
	"context"

	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// Sizes are what a store holds, by table.
type Sizes struct {
	// Live are the counters of rows with a value.
	Live map[metaapi.Table]metaapi.Counters
	// Vacant counts rows without one.
	Vacant map[metaapi.Table]int64
	// Rows is the number of all.
	Rows int64
}

// Sizes waits for Total if need be. Errors: Corrupt, those of the store and of ctx.
func (t *Table) Sizes(ctx context.Context) (s Sizes, err error) {
	if err := t.enter(); err != nil {
		return s, err
	}
	defer t.leave()
	if err := t.total(ctx, noRest); err != nil {
		return s, err
	}
	return t.held()
}

// Held are the counters of rows with a value, by table. It never waits. Errors:
// Unavailable (they are not known: see Total).
func (t *Table) Held() (map[metaapi.Table]metaapi.Counters, error) {
	s, err := t.held()
	return s.Live, err
}

// held is Sizes, or Unavailable.
func (t *Table) held() (Sizes, error) {
	s := Sizes{Live: map[metaapi.Table]metaapi.Counters{}, Vacant: map[metaapi.Table]int64{}}
	d := t.division.Load()
	t.totals.mu.Lock()
	defer t.totals.mu.Unlock()
	if !t.totals.complete {
		return s, errNotCounted
	}
	for p, c := range t.totals.sums {
		switch {
		case p.name == vacant:
			s.Vacant[p.table] = c.Count
		case p.name == digested:
			s.Rows = c.Count
		case d.Has(p.name, d.Counted):
			s.Live[p.table] = s.Live[p.table].Plus(c)
		}
	}
	return s, nil
}

var errNotCounted = fault.New(fault.Unavailable, "the node is still counting its rows")

// allCounters is Counters of all buckets together.
func (t *Table) allCounters(ctx context.Context, table metaapi.Table) (metaapi.PartitionCounters, error) {
	if err := t.total(ctx, noRest); err != nil {
		return nil, err
	}
	d := t.division.Load()
	sums := make(metaapi.PartitionCounters, 1<<d.Counted)
	t.totals.mu.Lock()
	defer t.totals.mu.Unlock()
	if !t.totals.complete {
		return nil, errNotCounted
	}
	for p := range sums {
		name := layout.Partition(p).Name(d.Counted, d.Born)
		sums[p] = metaapi.PartitionCounter{Partition: name, Counters: t.totals.sums[totalKey{table, uint16(name)}]}
	}
	return sums, nil
}
