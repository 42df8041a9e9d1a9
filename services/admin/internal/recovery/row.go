package recovery

import (
	"context"
	"errors"
	"slices"

	"hangar.example/hangar.git/services/internal/salvage"
	"hangar.example/hangar.git/shared/cluster/adminv2"
	"hangar.example/hangar.git/shared/cluster/sealkey"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/layout"
	"hangar.example/hangar.git/shared/domain/register"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/versions"
)

// errChanged aborts a write whose decision rests on an outdated row.
var errChanged = errors.New("a client has changed the row during the merge")

// rowMerge is the merge of one object or K2V item.
type rowMerge struct {
	*merge
	key    metaapi.RowKey
	store  history
	copies []*sourceRow // newest first
}

// sourceRow is a source's state of the row.
type sourceRow struct {
	history
	source salvage.Source
}

// sourceRows lets versions.Store read from a source. Reading needs only Get.
type sourceRows struct {
	metaapi.Rows
	source salvage.Source
}

func (s sourceRows) Get(ctx context.Context, key metaapi.RowKey) (metaapi.Row, error) {
	row, err := s.source.Get(ctx, key)
	if row.BodyLost {
		err = fault.New(fault.Corrupt, "%s has a corrupt row", s.source)
	}
	return metaapi.Row{Tag: row.Op, Op: row.Op, Value: row.Value}, err
}

func (m *merge) mergeRow(ctx context.Context, key metaapi.RowKey, stored metaapi.Got, lows []int64) error {
	r := rowMerge{merge: m, key: key}
	err := stored.Err
	if err == nil {
		err = r.load(ctx, stored.Row, lows)
	}
	if err == nil {
		r.reportUnreadableCopies()
	}
	if err == nil && key.Table == metaapi.Items {
		err = r.mergeItem(ctx)
	} else if err == nil {
		err = r.mergeObject(ctx)
	}

	switch {
	case errors.Is(err, errChanged), errors.Is(err, versions.ErrLocked):
		r.report(r.conflict(adminv2.ConflictChanged, nil))
	case fault.Is(err, fault.Corrupt):
		r.reportVersion(adminv2.MergeUnreadable, nil)
	default:
		return err
	}
	return nil
}

// reportUnreadableCopies lists the states of the row that are corrupt in every source that has them.
func (r *rowMerge) reportUnreadableCopies() {
	for _, c := range r.copies {
		hasTwin := slices.ContainsFunc(r.copies, func(other *sourceRow) bool { return other.op == c.op && !other.unreadable })
		if c.unreadable && !hasTwin && c.op != r.store.op && !r.settled(c.source) {
			r.reportVersion(adminv2.MergeUnreadable, nil)
		}
	}
}

func (r *rowMerge) location() versions.Location {
	return versions.Location{Bucket: r.key.Bucket, Key: r.key.Key}
}

func (r *rowMerge) lacksKey(id record.SealID) bool { return r.MissingKey(sealkey.ID(id)) != "" }

// load reads the row's history in the store and in every source.
func (r *rowMerge) load(ctx context.Context, stored metaapi.Row, lows []int64) error {
	beforeLoss := func(op register.Tag) bool { return r.layout.Loss != nil && op.Time < r.layout.Loss.At.UnixMicro() }
	bucket := r.View().Bucket(r.key.Bucket)
	versioned := bucket == nil || bucket.Versioning != setting.Unversioned
	now := r.Now()
	// Garbage collection never writes unconditionally. Future tags do not order the two sides of a loss or split.
	exact := func(op register.Tag) bool { return op.Seq == 1 && !op.InFuture(now) }

	r.store = history{
		op: stored.Op, low: lows[layout.OfRow(r.key.Bucket, r.key.Key, r.layout.Meta.Bits)], versioned: versioned,
		beforeLoss: beforeLoss(stored.Op), exact: exact(stored.Op), now: now.UnixMicro(),
	}
	if err := r.readVersions(ctx, &r.store, r.Loss.Rows, stored.Value); err != nil {
		return err
	}

	for i, source := range r.sources {
		if !r.scanned[i] {
			continue
		}
		row, err := source.Get(ctx, r.key)
		if err != nil {
			return err
		}
		c := &sourceRow{source: source}
		c.history = history{
			fork: r.forkOf(i), op: row.Op, low: row.Low.Time, versioned: versioned,
			beforeLoss: r.inLoss(source) && !source.Split && beforeLoss(row.Op), exact: exact(row.Op), now: now.UnixMicro(),
		}

		err = r.readVersions(ctx, &c.history, sourceRows{source: source}, row.Value)
		c.unreadable = fault.Is(err, fault.Corrupt)
		if err != nil && !c.unreadable {
			return err
		}
		r.store.exact = r.store.exact || c.beforeLoss && row.Value != nil && r.onlyDeletionsLeaveTombstones()
		r.copies = append(r.copies, c)
	}
	slices.SortStableFunc(r.copies, func(a, b *sourceRow) int { return b.op.Compare(a.op) })
	return nil
}

// onlyDeletionsLeaveTombstones reports whether a tombstone since the loss proves that a client has deleted
// the whole object. With versioning, it may have deleted only the versions that the store knew. Garbage
// collection and expiry write none, except in older releases, which make Tolerated negative.
func (r *rowMerge) onlyDeletionsLeaveTombstones() bool {
	return !r.store.versioned && r.layout.Loss.Tolerated >= 0
}

func (r *rowMerge) readVersions(ctx context.Context, h *history, rows metaapi.Rows, value *metaapi.Value) (err error) {
	switch {
	case value == nil:
		return nil
	case r.key.Table == metaapi.Items:
		h.values, err = decodeItem(r.ring(), r.key, value)
		return err
	case !metaapi.HasPast(value.Head):
		head, err := record.DecodeObjectHead(value.Head)
		if err == nil {
			h.versions = []record.ObjectHead{head}
		}
		return err
	}

	decoded, err := record.DecodeObject(value)
	if err != nil {
		return err
	}
	const unlimited = 1 << 30
	h.gaps = decoded.Gaps
	h.versions, _, err = versions.Store{Rows: r.Loss.WithAllPages(rows), Now: r.Now}.List(ctx, r.location(), nil, unlimited)
	return err
}

// verdict combines the evidence of the store and all sources about a version that the store lacks.
func (r *rowMerge) verdict(v *record.ObjectHead, from *sourceRow) verdict {
	result := r.store.weigh(v, &from.history)
	for _, c := range r.copies {
		result = max(result, c.weigh(v, &from.history))
	}
	return r.qualify(result, from)
}

// qualify adds the evidence that is not in the row to a verdict.
func (r *rowMerge) qualify(result verdict, from *sourceRow) verdict {
	settled := r.settled(from.source)
	if settled && result == doubtful && r.layout.Loss == nil {
		return obsolete // the store had the version, and has lost nothing since
	}
	return max(result, doubtIf(settled || r.at.Incomplete || r.View().Bucket(r.key.Bucket) == nil))
}

func (r *rowMerge) reportVersion(action string, v *record.ObjectHead) { r.report(r.item(action, v)) }

func (r *rowMerge) item(action string, v *record.ObjectHead) adminv2.MergeItem {
	item := adminv2.MergeItem{Action: action, Bucket: r.View().BucketLabel(r.key.Bucket), Key: r.key.Key, SortKey: r.key.Sub}
	if v != nil && v.Named {
		item.VersionID = v.Name().String()
	}
	return item
}
