package table

import (
	"hangar.example/hangar.git/services/meta/internal/record"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// An object's row also summarizes the object's noncurrent versions and delete markers: see
// metaapi.Past. The summary is added to the counters of the Versions table, in the commit that
// changes the row.

// checkPast refuses a write of an object row with a malformed version summary.
func checkPast(key *metaapi.RowKey, q *register.Request) error {
	if key.Table != metaapi.Objects || !q.Kind.Writes() || q.Row.Value == nil {
		return nil
	}
	_, _, err := metaapi.ParsePast(q.Row.Value.Head)
	return fault.Wrap(fault.Invalid, err, "an object")
}

// pastOf returns an object row's contribution to the counters of the Versions table.
func pastOf(key *metaapi.RowKey, r *record.Row) (metaapi.Counters, error) {
	if key.Table != metaapi.Objects || r.Value == nil {
		return metaapi.Counters{}, nil
	}
	past, _, err := metaapi.ParsePast(r.Value.Head)
	return past.Counters, err
}

// pastDiff returns how a change of an object row alters the counters of the Versions table.
func pastDiff(key *metaapi.RowKey, before, after *record.Row) (diff metaapi.Counters, err error) {
	was, err := pastOf(key, before)
	if err != nil {
		return diff, err
	}
	is, err := pastOf(key, after)
	return is.Minus(was), err
}
