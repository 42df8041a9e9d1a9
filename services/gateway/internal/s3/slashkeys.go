package s3

import (
	"errors"
	"net/url"
	"path"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
)

// MinIO stores the key "/a//b" as "a/b". With Options.MinIO, the functions in this file do the same.
// They run after authentication and before authorization, so policies judge the key that is used.

// expectsMinIO reports whether the caller gets MinIO's behaviour where that conflicts with AWS's.
// Hangar's own access keys, such as those of an import, do not.
func (c *caller) expectsMinIO() bool {
	return c.api.MinIO && (c.key == nil || access.UserOfMinIO(c.key))
}

// withoutLeadingSlash returns a key as MinIO stores it. Keys that MinIO refuses are unchanged.
func withoutLeadingSlash(key string) string {
	if !strings.HasPrefix(key, "/") || strings.Trim(key, "/") == "" || strings.Contains(key+"/", "/./") || strings.Contains(key+"/", "/../") {
		return key
	}
	cleaned := path.Clean(key)[1:]
	if strings.HasSuffix(key, "/") {
		return cleaned + "/"
	}
	return cleaned
}

// keyResolver finds the keys that one request means in one bucket.
type keyResolver struct {
	*caller
	bucketName string
	// writes is set if the request may create an object or a delete marker.
	writes bool
	// prefixes caches the results of hasPrefix.
	prefixes map[string]bool
}

// storedKey returns the key that a request means. A key keeps its slash if the object, version or
// multipart upload exists under it, or if it is new and continuesSlashKeys says so. It also does if a
// policy names keys with a slash, because the other key would escape that policy.
func (r *keyResolver) storedKey(key, version, uploadID string) (string, error) {
	cleaned := withoutLeadingSlash(key)
	if cleaned == key || !r.expectsMinIO() || r.replicates() {
		return key, nil
	}

	b := r.view.Resolve(r.key, r.bucketName)
	switch {
	case b == nil:
		return cleaned, nil
	case namesSlashKeys(b.Policy, r.bucketName), r.key != nil && namesSlashKeys(r.key.Policy, r.bucketName):
		return key, nil
	case r.isHidden(key, version != ""):
		return cleaned, nil
	}

	literal, err := r.exists(objects.Location{Bucket: b.ID, Key: key, VersionID: version}, uploadID)
	if err == nil && !literal && r.writes && version == "" && uploadID == "" {
		literal, err = r.continuesSlashKeys(b.ID, cleaned)
	}
	if literal || err != nil {
		return key, err
	}
	return cleaned, nil
}

// isHidden reports whether the caller may do nothing with a key, and so must not learn whether it
// exists. All common actions count, so that a key means the same object in reads and writes.
func (r *keyResolver) isHidden(key string, hasVersion bool) bool {
	denies := func(op string, need access.Need) bool {
		return r.admission.AlwaysDenies(r.bucketName, key, actionOf(op, hasVersion), need)
	}
	return denies("GetObject", access.Read) && denies(putAction, access.Write) && denies("DeleteObject", access.Write) && denies(r.route.op, r.route.need)
}

// exists reports whether there is such a multipart upload or, without an id, an object or delete marker.
func (r *keyResolver) exists(at objects.Location, uploadID string) (bool, error) {
	var info objects.Info
	store := r.api.Store.For(objects.Internal())
	id, err := object.ParseVersionID(uploadID)
	if err == nil {
		_, err = store.Begun(r.ctx, at, id)
	} else {
		info, err = store.Head(r.ctx, at)
	}

	switch {
	case info.DeleteMarker:
		return true, nil
	case errors.Is(err, objects.ErrNoSuchKey), errors.Is(err, objects.ErrNoSuchVersion), errors.Is(err, objects.ErrNoSuchUpload):
		return false, nil
	case fault.Is(err, fault.Invalid), fault.Is(err, fault.Corrupt): // the operation deals with these
		return true, nil
	}
	return err == nil, err
}

// continuesSlashKeys reports whether a new key keeps its slash. An application that has stored such
// keys under release 1.1 may list "/uploads/", and must find its new objects there too. If "uploads/"
// exists as well, the application came from MinIO, and expects its objects in that folder.
func (r *keyResolver) continuesSlashKeys(bucket object.BucketID, cleaned string) (bool, error) {
	found, err := r.hasPrefix(bucket, "/")
	if !found {
		return false, err
	}

	if folder, _, nested := strings.Cut(cleaned, "/"); nested {
		found, err = r.hasPrefix(bucket, folder+"/")
	} else {
		found, err = r.exists(objects.Location{Bucket: bucket, Key: cleaned}, "")
	}
	return !found, err
}

// hasPrefix reports whether the key of any version or delete marker begins with the prefix.
func (r *keyResolver) hasPrefix(bucket object.BucketID, prefix string) (bool, error) {
	if found, known := r.prefixes[prefix]; known {
		return found, nil
	}

	in := objects.ListVersionsInput{Bucket: bucket, Prefix: prefix, Limit: 1}
	for {
		page, err := r.api.Store.For(objects.Internal()).ListVersions(r.ctx, in)
		if err != nil {
			return false, err
		}
		if found := len(page.Versions) > 0; found || !page.More {
			if r.prefixes == nil {
				r.prefixes = map[string]bool{}
			}
			r.prefixes[prefix] = found
			return found, nil
		}
		in.AfterKey = page.NextKey
	}
}

// keysIn returns a resolver for the keys of a bucket that the request uses with the given permission.
func (c *caller) keysIn(bucket string, need access.Need) *keyResolver {
	return &keyResolver{caller: c, bucketName: bucket, writes: need == access.Write}
}

func namesSlashKeys(d *policy.Document, bucket string) bool {
	return d != nil && strings.Contains(d.String(), ":::"+bucket+"//")
}

// resolveKeys applies storedKey to the request's object and to the source of a copy.
func (c *caller) resolveKeys() (err error) {
	if !c.expectsMinIO() {
		return nil
	}
	c.at.key, err = c.keysIn(c.at.bucket, c.route.need).storedKey(c.at.key, c.query.get("versionId"), c.query.get("uploadId"))
	if err != nil || c.header(hdrCopySource) == "" {
		return err
	}

	source, version, _ := copySource(c.header(hdrCopySource)) // the operation reports a malformed source
	key, err := c.keysIn(source.bucket, access.Read).storedKey(source.key, version, "")
	if err != nil || key == source.key {
		return err
	}
	value := url.QueryEscape(source.bucket + "/" + key)
	if version != "" {
		value += "?versionId=" + version
	}
	c.headers = slices.Clone(c.headers)
	for i, h := range c.headers {
		if strings.EqualFold(h.Name, hdrCopySource) {
			c.headers[i].Value = value
		}
	}
	return nil
}

// resolveDeletions applies storedKey to the entries of DeleteObjects.
func (c *caller) resolveDeletions(entries []deleteEntry) (err error) {
	keys := c.keysIn(c.at.bucket, access.Write)
	for i, e := range entries {
		entries[i].Key, err = keys.storedKey(e.Key, e.VersionID, "")
		if err != nil {
			return err
		}
	}
	return nil
}
