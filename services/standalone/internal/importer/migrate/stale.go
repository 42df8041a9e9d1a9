package migrate

import (
	"context"
	"maps"
	"mime"
	"slices"
	"strings"
	"time"

	"hangar.example/hangar.git/shared/rows/record"
	"hangar.example/hangar.git/shared/wire/remote"
)

// excludeStaleCopies sets staleUntil in the source's versions. In a listing, the copy of an earlier
// write with the same content differs only in its time. Stores list times with different precision,
// so only whole seconds count.
func (m *migration) excludeStaleCopies(ctx context.Context, old, have history) error {
	type write struct {
		second int64
		etag   string
	}
	inTarget := make(map[write]bool, len(have.versions))
	for _, w := range have.versions {
		inTarget[write{w.Modified.Unix(), w.ETag}] = true
	}

	for i := range old.versions {
		switch v := &old.versions[i]; {
		case v.Marker:
		case inTarget[write{v.Modified.Unix(), v.ETag}]:
			v.staleUntil = v.Modified.Truncate(time.Second).Add(-time.Nanosecond)
		case v.ID == "" || v.ID == record.NullVersion: // a write replaces it in place
			stale, err := retry(ctx, func() (time.Time, error) { return m.lastStaleCopy(ctx, *v, have) })
			if err != nil {
				return err
			}
			v.staleUntil = stale
		}
	}
	return nil
}

// lastStaleCopy returns the time of the newest target version that is listed like v, but is older and
// differs from it. If there is none, the time is zero.
func (m *migration) lastStaleCopy(ctx context.Context, v version, have history) (time.Time, error) {
	for _, w := range slices.Backward(have.versions) {
		if !v.copiedAs(w) || !certainlyAfter(v.Modified.Truncate(time.Second), w.Modified, m.skew) {
			continue
		}
		if stale, err := m.differ(ctx, have.key, v, w); stale || err != nil {
			return w.Modified, err
		}
	}
	return time.Time{}, nil
}

// differ compares the ETags, headers and metadata of a source version and a target version. A later
// time alone proves no change: the source may hold the copy, and the target the original with its tags.
func (m *migration) differ(ctx context.Context, key string, v, w version) (bool, error) {
	if v.ETag != w.ETag {
		return true, nil
	}

	source, err := m.from.Head(ctx, key, v.ID)
	if err != nil || source == nil {
		return false, err
	}
	target, err := m.to.Head(ctx, key, w.ID)
	if err != nil {
		return false, err
	}
	return target == nil || !maps.Equal(comparableHeaders(source), comparableHeaders(target)), nil
}

// comparableHeaders returns a version's headers and metadata in a form that does not depend on the
// store. MinIO drops redirects and some values of Expires, and does not encode metadata by RFC 2047.
func comparableHeaders(h *remote.Head) map[string]string {
	described := h.Described()
	described.Del("Expires")
	described.Del("X-Amz-Website-Redirect-Location")

	all := make(map[string]string, len(described))
	for name, values := range described {
		all[name] = strings.Join(values, ",")
		if decoded, err := new(mime.WordDecoder).DecodeHeader(all[name]); err == nil {
			all[name] = decoded
		}
	}
	return all
}
