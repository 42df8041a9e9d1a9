package replicator

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// While the source is down, clients may write to a target that assigns its own version ids. CopyObject
// and many tools keep an object's metadata, and with it the mark, so a mark alone does not prove that
// replication has written the object.

// provenanceOf is like originalOf, but ignores the mark of a version that was written since the backup
// and differs from the original that the mark names.
func (j *job) provenanceOf(ctx context.Context, atTarget *remote.Head) (provenance, error) {
	from := j.originalOf(atTarget)
	if j.mode == replication.Replicas || from.id == "" || !j.restored() || !j.sinceBackup(atTarget.Modified) || j.foreign(atTarget) {
		return from, nil
	}
	if _, valid := record.ParseVersionName(from.id); !valid {
		return from, nil
	}

	o, err := j.original(ctx, from.id)
	if err != nil || o == nil || !markIn(atTarget).matches(&o.Info, atTarget.ETag) {
		return from, err
	}
	if sameContent(o, atTarget) && sameMetadata(&o.Metadata, j.metadataOf(atTarget, from), atTarget) {
		return from, nil
	}
	return provenance{modified: atTarget.Modified}, nil
}

// rolledBack reports whether the target's current object repeats one of its earlier versions, and was
// written since the backup. A copy that was merely delayed is the only version with its mark.
func (j *plainJob) rolledBack(ctx context.Context, atTarget *remote.Head, latest *objects.Original) (bool, error) {
	m := markIn(atTarget)
	if j.mode != replication.History || m == (mark{}) || !j.restored() || !j.sinceBackup(atTarget.Modified) ||
		latest == nil || m.matches(&latest.Info, atTarget.ETag) || m.made().After(latest.Modified) {
		return false, nil
	}

	all, err := j.target.Versions(ctx, j.key)
	if err != nil {
		return false, err
	}
	for _, v := range all {
		if v.Marker || v.ID == atTarget.ID || v.Size != atTarget.Size {
			continue
		}
		if earlier, err := j.markAt(ctx, v.ID); err != nil || earlier == m {
			return err == nil, err
		}
	}
	return false, nil
}

// sameContent compares a version with its copy, by their ETags if these are computed alike.
func sameContent(o *objects.Original, atTarget *remote.Head) bool {
	_, ourParts, _ := strings.Cut(o.ETag, "-")
	_, theirParts, _ := strings.Cut(atTarget.ETag, "-")
	alike := md5Of(atTarget) != "" && ourParts == theirParts
	return o.Size == atTarget.Size && (!alike || o.ETag == atTarget.ETag)
}

// sameMetadata compares the metadata of a local version with that of a version at the target. It
// allows for stores that add default headers, reformat Expires, or drop Expires and redirects.
func sameMetadata(ours *objects.Metadata, theirs objects.Metadata, atTarget *remote.Head) bool {
	if ours.ContentType == "" && slices.Contains([]string{defaultType, "application/octet-stream"}, theirs.ContentType) {
		theirs.ContentType = ""
	}
	if atTarget.Header.Get("X-Goog-Generation") != "" { // Google Cloud Storage generates the cache headers
		theirs.Expires = ""
		if ours.CacheControl == "" {
			theirs.CacheControl = ""
		}
	}

	return ours.ContentType == theirs.ContentType && ours.CacheControl == theirs.CacheControl && ours.ContentDisposition == theirs.ContentDisposition &&
		ours.ContentEncoding == theirs.ContentEncoding && ours.ContentLanguage == theirs.ContentLanguage && maps.Equal(ours.User, theirs.User) &&
		(theirs.Expires == "" || sameDate(ours.Expires, theirs.Expires)) && (theirs.WebsiteRedirect == "" || ours.WebsiteRedirect == theirs.WebsiteRedirect)
}

func sameDate(a, b string) bool {
	first, errFirst := http.ParseTime(a)
	second, errSecond := http.ParseTime(b)
	return a == b || errFirst == nil && errSecond == nil && first.Equal(second)
}
