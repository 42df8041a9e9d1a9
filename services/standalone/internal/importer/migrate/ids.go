package migrate

import (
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
			if v.recorded != 0 && !isNull(v) { // as after --back
				return d, false
			}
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
		if slices.ContainsFunc(copies[w.Modified.Unix()], func(v version) bool { return mayBeEarlierCopy(v, w) }) {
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

// mayBeEarlierCopy reports whether an import may have copied v to w under another id. The ETags of such
// a copy can differ, but then the time in its id shows that it was written after its modification time.
// Hangar gives no UUID to a copy, so a version with one has kept the id that it had in the source.
func mayBeEarlierCopy(v, w version) bool {
	name, _ := record.ParseVersionName(w.ID)
	byClient := time.UnixMicro(int64(name.Serial)).Sub(w.Modified).Abs() < 2*time.Second
	return !name.IsUUID() && !v.Marker && v.SameWrite(&w.Version) && (v.ETag == w.ETag || !byClient)
}

// syncByID copies the versions of an object that the target lacks, and keeps their ids. The
// target orders versions by time, so a newer write to the target stays current. If the ids cannot
// be kept, syncByID does nothing and returns false.
func (o *objectSync) syncByID(ctx context.Context, old, have history) bool {
	expired := o.expired(old, have)
	now := time.Now()
	d, ok := old.differenceByID(have, len(expired) > 0, now)
	if ok && len(d.extra) > 0 { // replication may have copied the extra versions since the source was listed
		source, target, err := o.reread(ctx)
		if err != nil {
			o.fail(o.key, old.versions[0], err)
			return true
		}
		if len(source.versions) == 0 { // deleted in the source since it was listed
			o.extraVersions(ctx, difference{extra: target.versions}, false)
			return true
		}
		old, have, expired = source, target, o.expired(source, target)
		d, ok = old.differenceByID(target, len(expired) > 0, now)
	}

	if !ok {
		return false
	}
	o.count(old)
	complete, missing := true, d.missing
	all, _ := old.ordered(now) // differenceByID has checked that the versions can be ordered

	for _, v := range all {
		if len(missing) == 0 || missing[0].ID != v.ID {
			o.reportMatched(ctx, v, have, expired)
			continue
		}
		done, _ := o.copyVersion(ctx, missing[0], nil)
		complete, missing = complete && done, missing[1:]
	}

	d.missing = nil
	switch {
	case !complete:
	case d.changed && o.o.Overwrite && !o.o.Delete: // a second copy, with a new id, becomes the current version
		newest := *old.newest()
		newest.Modified = have.newest().Modified.Add(time.Millisecond)
		o.copyVersion(ctx, newest, nil)
		d.changed = false
		o.extraVersions(ctx, d, false)
	case slices.ContainsFunc(d.extra, isNull):
		o.prune(ctx)
	default:
		o.extraVersions(ctx, d, o.o.Delete)
	}
	return true
}

// rereadHistories reads an object's versions from both stores. The target is read first, so that a
// version that is replicated in between does not appear to exist only in the target.
func (m *migration) rereadHistories(ctx context.Context, key string) (old, have history, err error) {
	if have, err = m.readHistory(ctx, m.to, key); err == nil {
		old, err = m.readHistory(ctx, m.from, key)
	}
	return old, have, err
}
