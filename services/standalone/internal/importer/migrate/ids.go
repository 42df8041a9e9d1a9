package migrate

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/wire/remote"
)

// Versions from MinIO and Hangar keep their ids, because the import writes them in the same way as
// bucket replication (docs/adr/0042). An import and the source's own replication can therefore run
// side by side without copying a version twice.

// replica returns the version id and the sort position for the copy of v, or nil if the copy gets a
// new id.
func (v version) replica() *remote.Replica {
	if v.order == 0 {
		return nil
	}
	return &remote.Replica{ID: v.ID, Modified: v.Modified, Order: v.order, Imported: true}
}

// takesIDs tests whether the target accepts versions with given ids, by deleting a version that
// cannot exist. A Hangar cluster refuses such versions while it is being upgraded.
func (m *migration) takesIDs(ctx context.Context) (bool, error) {
	var none record.VersionName
	_, _ = rand.Read(none.UUID[:]) // never fails on the platforms Go supports
	err := m.to.RemoveReplica(ctx, none.String(), &remote.Replica{ID: none.String(), Order: 1, Imported: true})
	if err != nil && !isRefusal(err) {
		return false, err
	}
	return err == nil, nil
}

// ordered returns the versions with the field `order` filled in, because the timestamps in listings
// are too coarse to sort versions. The result is false if the target could not keep the id of some
// version.
func (h history) ordered(now time.Time) ([]version, bool) {
	all := slices.Clone(h.versions)
	last := uint64(0)
	for i := range all {
		v := &all[i]
		name, ok := record.ParseVersionName(v.ID)
		v.order = name.Serial
		if v.order == 0 {
			v.order = max(uint64(max(v.Modified.UnixMicro(), 0)), last+1)
		}
		if !ok || v.Modified.IsZero() || v.order < last || v.order > uint64(now.Add(24*time.Hour).UnixMicro()) {
			return nil, false
		}
		last = v.order
	}
	return all, true
}

// differenceByID compares an object's versions in the source and the target by version id. The
// result is false if the ids cannot be kept, or if the target has copies under other ids from an
// earlier import.
func (h history) differenceByID(have history, expiresNoncurrent bool, now time.Time) (d difference, ok bool) {
	all, ok := h.ordered(now)
	if !ok {
		return d, false
	}

	left := map[string]version{}
	for _, w := range have.versions {
		left[w.ID] = w
	}

	for _, v := range all {
		w, there := left[v.ID]
		if there = there && (v.ID != record.NullVersion || v.SameWrite(&w.Version)); !there {
			d.missing = append(d.missing, v)
			continue
		}
		delete(left, v.ID)
		if expiresNoncurrent { // the target's lifecycle rules have deleted the older missing versions
			d.missing = nil
		}
	}

	copies := map[int64][]version{} // by the second in which they were written
	for _, v := range d.missing {
		copies[v.Modified.Unix()] = append(copies[v.Modified.Unix()], v)
	}

	for _, w := range have.versions {
		if _, extra := left[w.ID]; !extra {
			continue
		}
		if slices.ContainsFunc(copies[w.Modified.Unix()], func(v version) bool { return !v.Marker && v.SameWrite(&w.Version) }) {
			return d, false
		}
		d.extra = append(d.extra, w)
	}

	if n := len(d.extra); n > 0 && d.extra[n-1] == have.versions[len(have.versions)-1] {
		top, newest := d.extra[n-1], all[len(all)-1]
		name, _ := record.ParseVersionName(top.ID)
		d.changed = !newest.copiedAs(top) && max(name.Serial, uint64(top.Modified.UnixMicro())) > newest.order
	}
	return d, true
}

// objectByID copies the versions of an object that the target lacks, and keeps their ids. The
// target orders versions by time, so a newer write to the target stays current. If the ids cannot
// be kept, objectByID does nothing and returns false.
func (m *migration) objectByID(ctx context.Context, old, have history) bool {
	expired := m.expired(old, have)
	now := time.Now()
	d, ok := old.differenceByID(have, len(expired) > 0, now)
	if ok && len(d.extra) > 0 { // replication may have copied the extra versions since the source was listed
		source, target, err := m.rereadHistories(ctx, old.key)
		if err != nil {
			m.fail(old.key, old.versions[0], err)
			return true
		}
		if len(source.versions) == 0 { // deleted in the source; the next run handles it as an extra object
			return true
		}
		old, expired = source, m.expired(source, target)
		d, ok = old.differenceByID(target, len(expired) > 0, now)
	}

	if !ok {
		return false
	}
	m.count(old)
	complete, missing := true, d.missing
	all, _ := old.ordered(now) // differenceByID has checked that the versions can be ordered

	for _, v := range all {
		if len(missing) == 0 || missing[0].ID != v.ID {
			m.reportPresent(ctx, old.key, v, have, cmp.Or(expired[v.ID], ResultSame))
			continue
		}
		done, _ := m.copyVersion(ctx, old.key, missing[0], nil)
		complete, missing = complete && done, missing[1:]
	}

	if complete {
		m.handleExtraVersions(ctx, old, d)
	}
	return true
}

// handleExtraVersions reports the versions that only the target has. With Options.Delete, the extra
// versions are deleted. With Options.Overwrite, the source's newest version becomes the target's
// current version.
func (m *migration) handleExtraVersions(ctx context.Context, old history, d difference) {
	for i, w := range d.extra {
		switch top := d.changed && i == len(d.extra)-1; {
		case m.o.Delete && w.ID == record.NullVersion: // by now this id may refer to the copy of the source's null version
			defer m.prune(ctx, old.key)
		case m.o.Delete:
			m.reportDeletion(old.key, w, m.to.Delete(ctx, old.key, w.ID))
		case top && !m.o.Overwrite:
			m.report(old.key, w, ResultChanged, "")
		case top: // write a second copy, with a new id, as the current version
			newest := old.versions[len(old.versions)-1]
			newest.Modified = w.Modified.Add(time.Millisecond)
			m.copyVersion(ctx, old.key, newest, nil)
			fallthrough
		default:
			m.report(old.key, w, ResultExtra, "")
		}
	}
}

// rereadHistories reads an object's versions from both stores. The target is read first, so that a
// version that is replicated in between does not appear to exist only in the target.
func (m *migration) rereadHistories(ctx context.Context, key string) (old, have history, err error) {
	if have, err = m.readHistory(ctx, m.to, key); err == nil {
		old, err = m.readHistory(ctx, m.from, key)
	}
	return old, have, err
}

// reportDeletion reports the result of deleting an object or a version in the target.
func (m *migration) reportDeletion(key string, v version, err error) {
	if err != nil {
		m.fail(key, v, err)
		return
	}
	m.report(key, v, ResultDeleted, "")
}
