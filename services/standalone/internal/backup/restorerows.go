package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/internal/ledger"
	"hangar.example/hangar.git/internal/patience"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/control"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/metaapi"
)

// buckets restores the rows of the given buckets.
func (r *restoreRun) buckets(ctx context.Context, records []control.Record, all []Contents) error {
	saved := map[string]control.Record{}
	for _, c := range records {
		saved[c.Key] = c
	}

	type rowFile struct {
		bucket    object.BucketID
		versioned bool
		RowFile
	}

	var files []rowFile
	for _, c := range all {
		b, err := control.DecodeBucket(saved[bucketKey(c.Bucket)])
		if err != nil {
			r.log.Record(rowDamaged, failure(r.names.bucket(c.Bucket)+"/", err))
			continue
		}
		for _, f := range c.Rows {
			files = append(files, rowFile{c.Bucket, b.Versioning != setting.Unversioned, f})
		}
	}
	return forEach(ctx, parallelFiles, files, func(ctx context.Context, f rowFile) error { return r.file(ctx, f.bucket, f.versioned, f.RowFile) })
}

// pendingRow is a row of the backup, with the store's answer about it.
type pendingRow struct {
	adminapi.Row
	match adminapi.VersionMatch
	// repaired means that the store had the version, but could not read it.
	repaired bool
	// lists are the manifests whose blocks must be sent before the row.
	lists []list
}

func plainRows(pending []*pendingRow) (rows []adminapi.Row) {
	for _, p := range pending {
		rows = append(rows, p.Row)
	}
	return rows
}

// file restores the selected rows of one row file.
func (r *restoreRun) file(ctx context.Context, bucket object.BucketID, versioned bool, f RowFile) error {
	r.lock.renew(ctx)
	all, err := readLines[adminapi.Row](ctx, r.from, rowsFile(f.Name))
	if err != nil {
		return r.recordFailure(r.names.bucket(bucket)+"/"+rowsFile(f.Name), err)
	}

	var objects, items []*pendingRow
	for i, row := range all {
		switch {
		case f.skip.has(i) || row.Bucket != bucket || !r.wanted(&row):
		case metaapi.Table(row.Table) != metaapi.Objects:
			items = append(items, &pendingRow{Row: row})
		case row.Version == nil && !versioned: // without versioning, every object is the null version
			row.Version = row.Head
			fallthrough
		default:
			objects = append(objects, &pendingRow{Row: row})
		}
	}

	if err := r.restoreVersions(ctx, objects); err != nil {
		return err
	}
	if r.options.Bucket != "" {
		return r.compareItems(ctx, items)
	}
	return r.write(ctx, items...)
}

// wanted reports whether a row is selected for the restore. A prefix selects only objects.
func (r *restoreRun) wanted(row *adminapi.Row) bool {
	if r.options.Prefix == "" {
		return true
	}
	return metaapi.Table(row.Table) == metaapi.Objects && strings.HasPrefix(string(row.Key), r.options.Prefix)
}

// compareItems records the K2V items that differ from the backup. They are restored only with the whole
// store, because the causality tokens of clients rely on an item never reverting to an older state.
func (r *restoreRun) compareItems(ctx context.Context, items []*pendingRow) error {
	var names []adminapi.RowName
	for _, item := range items {
		names = append(names, item.RowName)
	}
	current, err := r.to.rows(ctx, names)
	if err != nil {
		return err
	}

	outcome := itemLeftOut
	if r.options.Overwrite {
		outcome = itemNotReplaced
	}
	for i, item := range items {
		if current[i] == nil || string(current[i].Head) != string(item.Head) {
			r.log.Record(outcome, ledger.Item{Name: r.names.row(&item.Row)})
		}
	}
	return nil
}

// restoreVersions restores the rows of object versions, in the given order.
func (r *restoreRun) restoreVersions(ctx context.Context, rows []*pendingRow) error {
	var matched []*pendingRow
	err := isolate(rows, func(some []*pendingRow) error {
		matches, err := r.match(ctx, plainRows(some))
		for i, m := range matches {
			some[i].match, matched = m, append(matched, some[i])
		}
		return err
	}, r.refuseRow)

	if err := cmp.Or(err, r.count(plainRows(matched)...)); err != nil {
		return err
	}

	var group restoreGroup
	for _, row := range matched {
		write, lists, err := r.plan(ctx, row)
		if err := r.recordFailure(r.names.row(&row.Row), err); err != nil {
			return fmt.Errorf("%q: %w", row.Key, err)
		}
		if err != nil || !write {
			continue
		}

		row.lists = lists
		if !group.hasRoom(row) {
			if err := r.restoreGroup(ctx, group); err != nil {
				return err
			}
			group = restoreGroup{}
		}
		group.add(row)
	}
	return r.restoreGroup(ctx, group)
}

// maxTidyDelay exceeds the time in which a deletion removes the content row of its version.
const maxTidyDelay = 30 * time.Second

var errDeleting = errors.New("a version is being deleted")

// match looks up the store's copies of versions. It waits for deletions of these versions to finish,
// because they would remove the restored content. Content that stays longer is the leftover of a crash.
func (r *restoreRun) match(ctx context.Context, rows []adminapi.Row) (matches []adminapi.VersionMatch, err error) {
	wait := patience.Retry{Delay: 50 * time.Millisecond, MaxDelay: 5 * time.Second, Within: maxTidyDelay, If: func(err error) bool { return errors.Is(err, errDeleting) }}
	err = wait.Do(ctx, func() (err error) {
		matches, err = r.to.match(ctx, rows)
		if err == nil && slices.ContainsFunc(matches, func(m adminapi.VersionMatch) bool { return m.Deleting }) {
			return errDeleting
		}
		return err
	})
	if errors.Is(err, errDeleting) {
		err = ctx.Err()
	}
	return matches, err
}

// plan decides whether a row must be written, and which manifests and blocks must be sent first. It
// records the outcome of a row that needs no write.
func (r *restoreRun) plan(ctx context.Context, row *pendingRow) (write bool, send []list, err error) {
	r.lock.renew(ctx)
	m := row.match
	if m.Obstacle == adminapi.RowUnversioned || m.Obstacle == adminapi.RowKept && !r.options.Overwrite {
		return false, nil, r.recordOutcome(ctx, row, m.Obstacle)
	}

	lists, err := listsOf(&row.Row)
	if err != nil {
		return false, nil, &damageError{"its row", err}
	}
	if m.Row == nil {
		return true, lists, nil
	}

	readable, err := r.checkCopy(ctx, row, lists)
	same := string(m.Row.Head) == string(row.Head) && (m.Row.Version == nil || string(m.Row.Version) == string(row.Version))
	switch {
	case err != nil:
		return false, nil, err
	case !readable && m.MissingKey == "":
		row.Repair, row.repaired = true, true
		return true, lists, nil
	case readable && (!same || len(row.Sub) == 0 && len(m.Row.Sub) > 0):
		row.UpdateOnly = true
		return true, nil, nil
	}
	return false, nil, r.recordOutcome(ctx, row, adminapi.RowThere)
}

// checkCopy reports whether the store's copy of a version can be read. If the store's copy consists
// of the same blocks as the version in the backup, any missing blocks are restored first.
func (r *restoreRun) checkCopy(ctx context.Context, row *pendingRow, saved []list) (readable bool, err error) {
	m := row.match
	if m.Row.Lost || m.Undecryptable && m.MissingKey == "" {
		return false, nil
	}
	lists, err := listsOf(m.Row)
	if err != nil {
		return false, err
	}
	if !slices.EqualFunc(lists, saved, func(a, b list) bool { return a.owner == b.owner }) {
		return r.readable(ctx, lists)
	}
	row.repaired, err = r.content(ctx, saved)
	return err == nil, err
}

// write writes rows whose blocks are in the store, and records their outcomes.
func (r *restoreRun) write(ctx context.Context, rows ...*pendingRow) error {
	return isolate(rows, func(some []*pendingRow) error {
		outcomes, err := r.to.write(ctx, r.options.Overwrite, plainRows(some)...)
		for i := 0; i < len(outcomes) && err == nil; i++ {
			err = r.recordOutcome(ctx, some[i], outcomes[i])
		}
		return err
	}, r.refuseRow)
}

// recordOutcome enters a row into the ledger, given the store's answer.
func (r *restoreRun) recordOutcome(ctx context.Context, row *pendingRow, answer adminapi.Outcome) (err error) {
	outcome := rowPresent
	item := ledger.Item{Name: r.names.row(&row.Row), Bytes: row.Bytes}
	if answer == adminapi.RowWritten {
		outcome = rowRestored
		r.written.Add(1)
	}

	readable := true
	if answer == adminapi.RowKept && metaapi.Table(row.Table) == metaapi.Objects {
		if readable, err = r.currentIsReadable(ctx, row.RowName); err != nil && !concernsItem(err) {
			return err
		}
	}

	switch {
	case answer == adminapi.RowUnversioned:
		outcome = rowUnversioned
	case !readable:
		outcome = rowUnreadable
	case answer == adminapi.RowKept && metaapi.Table(row.Table) == metaapi.Items:
		outcome = itemChanged
	case answer == adminapi.RowKept && !r.options.Overwrite:
		outcome = rowChanged
	case row.match.MissingKey != "":
		outcome, item.Detail = keyMissing, row.match.MissingKey
	case answer == adminapi.RowKept:
		outcome = rowNotReplaced
	case row.match.Expiring:
		outcome = rowExpiring
	case row.repaired:
		outcome = rowRepaired
	}
	r.log.Record(outcome, item)
	return nil
}

// currentIsReadable reports whether the store can read the current version of an object.
func (r *restoreRun) currentIsReadable(ctx context.Context, name adminapi.RowName) (bool, error) {
	name.Sub = nil
	now, err := r.to.rows(ctx, []adminapi.RowName{name})
	if err != nil || now[0] == nil {
		return err == nil, err
	}
	lists, err := listsOf(now[0])
	if err != nil {
		return false, err
	}
	return r.readable(ctx, lists)
}

func (r *restoreRun) refuseRow(row *pendingRow, err error) {
	r.log.Record(itemRefused, failure(r.names.row(&row.Row), err))
}

// recordFailure enters an item into the ledger if err concerns only that item. Any other error is
// returned.
func (r *restoreRun) recordFailure(name string, err error) error {
	switch {
	case isDamage(err):
		r.log.Record(rowDamaged, failure(name, err))
	case concernsItem(err):
		r.log.Record(itemRefused, failure(name, err))
	default:
		return err
	}
	return nil
}
