package migrate

import (
	"slices"
	"time"

	"hangar.example/hangar.git/shared/wire/remote"
)

// version is an object version from a listing.
type version struct {
	remote.Version
	stamp      uint64 // of the version as it was listed
	recorded   uint64 // the stamp of its known copy in the target, or 0
	opaqueETag bool   // the ETag looks like an MD5 of the content, but is not
	// order is the position of the copy among the target's versions, if the copy keeps its version
	// id. If order is 0, the copy gets a new id and becomes the current version.
	order uint64
	// staleUntil, if set, is the time up to which the target's versions are not copies of this one.
	staleUntil time.Time
}

func newVersion(v remote.Version) version { return version{Version: v, stamp: stamp(&v)} }

// history is an object with its versions, the oldest first.
type history struct {
	key      string
	versions []version
}

// newest returns the current version, or nil if there are no versions.
func (h history) newest() *version {
	if len(h.versions) == 0 {
		return nil
	}
	return &h.versions[len(h.versions)-1]
}

// difference is the result of comparing an object's versions in the source and in the target.
type difference struct {
	// missing lists the source versions to write to the target, in order. If the target lacks an old
	// version but has newer versions, the list repeats the newer versions, because S3 can only append
	// a version.
	missing []version
	// extra lists the versions that only the target has, oldest first.
	extra []version
	// changed is set if the source has no newer version than the target, and the target's newest
	// version is not in the source. Such a version was written directly to the target, or was deleted
	// in the source after it was copied.
	changed bool
	// rewrite is set if difference.missing includes versions that the target already has.
	rewrite bool
}

// diff compares an object's versions in the source (the receiver) with its versions in the target.
// If expiresNoncurrent is set, the target deletes old versions by lifecycle rules, so old versions
// do not count as missing. skew is how far the target's clock is ahead of the source's clock.
func (h history) diff(have history, expiresNoncurrent bool, skew time.Duration) (d difference) {
	same, ours := 0, make([]bool, len(have.versions))
	for i, w := range have.versions {
		if same < len(h.versions) && h.versions[same].copiedAs(w) {
			same, ours[i] = same+1, true
		}
	}

	if n := h.matchNewest(have); expiresNoncurrent && n > same {
		same = n
		for i := len(have.versions) - 1; i >= 0; i-- {
			ours[i] = n > 0 && h.versions[n-1].copiedAs(have.versions[i])
			if ours[i] {
				n--
			}
		}
	}

	for i, w := range have.versions {
		if !ours[i] {
			d.extra = append(d.extra, w)
		}
	}

	d.missing = h.versions[same:]
	if len(have.versions) == 0 || ours[len(ours)-1] {
		return d
	}

	newest := have.versions[len(have.versions)-1]
	d.changed = len(d.missing) == 0
	if d.changed {
		return d
	}

	d.rewrite = slices.ContainsFunc(d.missing, func(v version) bool { return v.copiedAs(newest) })
	last := d.missing[len(d.missing)-1].Modified
	if newest.ID != "" { // the target's version survives as a noncurrent version, so the source may win a tie
		last = last.Add(1)
	}
	d.changed = !d.rewrite && !certainlyAfter(last, newest.Modified, skew)
	return d
}

// matchNewest finds the target's newest version in h. The result is the number of versions up to
// and including the match, or 0 if there is no match. If several versions match, matchNewest
// prefers the version with the best-matching predecessors.
func (h history) matchNewest(have history) (n int) {
	const enough = 100
	longest := 0
	for i := range h.versions {
		run := 0
		for run <= min(i, enough) && run < len(have.versions) && h.versions[i-run].copiedAs(have.versions[len(have.versions)-1-run]) {
			run++
		}
		if run > longest {
			longest, n = run, i+1
		}
	}
	return n
}

// copiedAs reports whether w is a copy of v, judging by the fields of a listing.
func (v version) copiedAs(w version) bool {
	if v.recorded != 0 && v.recorded == w.stamp {
		return true
	}
	if !v.staleUntil.IsZero() && !w.Modified.After(v.staleUntil) {
		return false
	}
	return v.CopiedAs(&w.Version, v.opaqueETag)
}
