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

// storedKey returns the key that a request means. A key keeps its slash if the object, version or
// multipart upload exists under it. It also does if a policy names keys with a slash, because the
// other key would escape that policy.
func (c *caller) storedKey(at target, version, uploadID string) (string, error) {
	cleaned := withoutLeadingSlash(at.key)
	if cleaned == at.key || !c.expectsMinIO() || c.replicates() {
		return at.key, nil
	}
	b := c.view.Resolve(c.key, at.bucket)
	if b == nil {
		return cleaned, nil
	}
	if namesSlashKeys(b.Policy, at.bucket) || c.key != nil && namesSlashKeys(c.key.Policy, at.bucket) {
		return at.key, nil
	}

	var info objects.Info
	store := c.api.Store.For(objects.Internal())
	literal := objects.Location{Bucket: b.ID, Key: at.key, VersionID: version}
	id, err := object.ParseVersionID(uploadID)
	if err == nil {
		_, err = store.Begun(c.ctx, literal, id)
	} else {
		info, err = store.Head(c.ctx, literal)
	}

	switch {
	case info.DeleteMarker:
		return at.key, nil
	case errors.Is(err, objects.ErrNoSuchKey), errors.Is(err, objects.ErrNoSuchVersion), errors.Is(err, objects.ErrNoSuchUpload):
		return cleaned, nil
	case fault.Is(err, fault.Invalid), fault.Is(err, fault.Corrupt): // the operation deals with these
		return at.key, nil
	}
	return at.key, err
}

func namesSlashKeys(d *policy.Document, bucket string) bool {
	return d != nil && strings.Contains(d.String(), ":::"+bucket+"//")
}

// resolveKeys applies storedKey to the request's object and to the source of a copy.
func (c *caller) resolveKeys() (err error) {
	if !c.expectsMinIO() {
		return nil
	}
	c.at.key, err = c.storedKey(c.at, c.query.get("versionId"), c.query.get("uploadId"))
	if err != nil || c.header(hdrCopySource) == "" {
		return err
	}

	source, version, _ := copySource(c.header(hdrCopySource)) // the operation reports a malformed source
	key, err := c.storedKey(source, version, "")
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
	for i, e := range entries {
		entries[i].Key, err = c.storedKey(target{c.at.bucket, e.Key}, e.VersionID, "")
		if err != nil {
			return err
		}
	}
	return nil
}
