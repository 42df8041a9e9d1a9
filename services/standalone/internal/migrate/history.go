package migrate

import (
	"slices"
	"strings"
	"time"
)

// version is what a listing says of one.
type version struct {
	id, etag string
	size     int64
	modified time.Time
	marker   bool
	sealed   bool // its ETag does not follow from the content, though it looks so
	// order is where the copy is to stand in the target, under the same id; 0: on top, under a new id.
	order uint64
}

// history is an object with its versions, the oldest first.
type history struct {
	key      string
	versions []version
}

// exists says that there is an object now: one that was deleted has versions only.
func (h history) exists() bool {
	n := len(h.versions)
	return n > 0 && !h.versions[n-1].marker
}

// difference is what two histories of an object do not have in common.
type difference struct {
	// missing are versions that only the source has, to be written over the target's, in
	// this order. Where one is missing below others, those are among them again: a store
	// takes versions in no other place.
	missing []version
	// extra are versions that only the target has, the newest last.
	extra []version
	// changed says that the target's newest version was written there, or deleted in the
	// source after it was copied, and that none of the source's is newer.
	changed bool
	// anew says that versions are written again which the target has.
	anew bool
}

// beyond compares two histories version by version. thinned says that the target removes old
// versions by itself: those are not missing. ahead is how far the target's clock is before
// the source's.
func (h history) beyond(have history, thinned bool, ahead time.Duration) (d difference) {
	same, ours := 0, make([]bool, len(have.versions))
	for i, w := range have.versions {
		if same < len(h.versions) && h.versions[same].like(w) {
			same, ours[i] = same+1, true
		}
	}
	if n := h.reached(have); thinned && n > same {
		same = n
		for i := len(have.versions) - 1; i >= 0; i-- {
			ours[i] = n > 0 && h.versions[n-1].like(have.versions[i])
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
	if d.changed = len(d.missing) == 0; d.changed {
		return d
	}
	d.anew = slices.ContainsFunc(d.missing, func(v version) bool { return v.like(newest) })
	last := d.missing[len(d.missing)-1].modified
	if newest.id != "" { // it stays as an old version, so the source's may follow in doubt
		last = last.Add(1)
	}
	d.changed = !d.anew && !since(last, newest.modified, ahead)
	return d
}

// reached is how many versions lead up to the newest that have has, 0 if that is none of
// them.
func (h history) reached(have history) (n int) {
	const enough = 100
	longest := 0
	for i := range h.versions {
		run := 0
		for run <= min(i, enough) && run < len(have.versions) && h.versions[i-run].like(have.versions[len(have.versions)-1-run]) {
			run++
		}
		if run > longest {
			longest, n = run, i+1
		}
	}
	return n
}

// like reports whether w is a copy of v, as far as listings tell. Where nobody said how an
// object was cut its copy is cut otherwise, and only size and time can be compared. So they
// are in a source with sealed objects. There the time has to be the original's, or another
// object that somebody replaced in the target would pass for a copy.
func (v version) like(w version) bool {
	if v.marker != w.marker || v.size != w.size {
		return false
	}
	if v.etag == w.etag || !isMD5(v.etag) || !isMD5(w.etag) {
		return true
	}
	const apart = time.Second // copies of versions that are as old as the one before get later times
	later := whole(w.modified).Sub(whole(v.modified))
	return later >= 0 && (cut(v.etag) != cut(w.etag) || v.sealed && later < apart)
}

// whole is a time as most stores tell it; MinIO tells milliseconds.
func whole(t time.Time) time.Time { return t.Truncate(time.Second) }

// cut is the number of parts that an ETag tells.
func cut(etag string) string {
	_, parts, _ := strings.Cut(strings.Trim(etag, `"`), "-")
	return parts
}

// ownETag reports whether an object is encrypted so that its store makes up an ETag.
func ownETag(encryption, clientKey string) bool {
	return strings.HasPrefix(encryption, "aws:kms") || clientKey != ""
}

// isMD5 reports whether an ETag follows from the content: some stores make others.
func isMD5(etag string) bool {
	const digits = 32
	sum, _, _ := strings.Cut(strings.Trim(etag, `"`), "-")
	return len(sum) == digits && strings.Trim(sum, "0123456789abcdef") == ""
}
