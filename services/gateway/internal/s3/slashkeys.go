package s3

import (
	"errors"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/cluster/adminapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/fault"
	"hangar.example/hangar.git/shared/domain/object"
	"hangar.example/hangar.git/shared/domain/policy"
	"hangar.example/hangar.git/shared/domain/setting"
)

// MinIO stores the key "/a//b" as "a/b". The functions in this file apply a bucket's setting.LeadingSlash.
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

// keyUse is a request's use of one key.
type keyUse struct {
	target
	version, uploadID string
	// op and need come from the route. The source of a copy counts as GetObject.
	op   string
	need access.Need
}

// useOf returns the use that the request's own operation makes of a key.
func (c *caller) useOf(key, version, uploadID string) keyUse {
	return keyUse{target{c.at.bucket, key}, version, uploadID, c.route.op, c.route.need}
}

var ambiguousKey = code("AmbiguousKey", http.StatusConflict,
	"Nothing was deleted: the key exists only without its leading slash, and that may be another object. To delete that object, omit the slash.")

// storedKey returns the key that a request addresses.
func (c *caller) storedKey(literal keyUse) (string, error) {
	dropped := literal
	dropped.key = withoutLeadingSlash(literal.key)
	if dropped == literal || !c.expectsMinIO() || c.replicates() {
		return literal.key, nil
	}

	b := c.view.Resolve(c.key, literal.bucket)
	if b == nil || b.LeadingSlash == "" {
		var err error
		b, err = c.decidedBucket(literal, dropped)
		if err != nil {
			return literal.key, err
		}
	}

	switch {
	case b == nil, b.LeadingSlash == setting.SlashDrop:
		return dropped.key, nil
	case b.LeadingSlash == setting.SlashKeep:
		return literal.key, nil
	}
	return c.fallbackKey(b, literal, dropped)
}

// decidedBucket has the bucket's setting recorded before the first write, and returns the bucket, or
// nil if it does not exist. Reads and denied requests record nothing.
func (c *caller) decidedBucket(literal, dropped keyUse) (*catalog.Bucket, error) {
	if literal.need != access.Write || c.alwaysDenies(literal) && c.alwaysDenies(dropped) {
		return c.view.Resolve(c.key, literal.bucket), nil
	}

	b, err := c.newestBucket(literal.bucket)
	if err != nil || b == nil || b.LeadingSlash != "" {
		return b, err
	}

	keyID := ""
	if c.key != nil {
		keyID = c.key.ID
	}
	err = c.api.Buckets.Set(c.ctx, keyID, b.ID, setting.Change{Name: adminapi.DecideLeadingSlash})
	if fault.Is(err, fault.NotFound) { // the bucket was deleted
		return b, nil
	}
	if err != nil {
		return nil, err
	}
	return c.newestBucket(literal.bucket)
}

// newestBucket updates the request's view of the control state, and looks up a bucket in it.
func (c *caller) newestBucket(name string) (*catalog.Bucket, error) {
	newer, err := c.api.Source().Newer(c.ctx, c.view)
	if newer != nil {
		c.view = newer
	}
	return c.view.Resolve(c.key, name), err
}

// fallbackKey implements setting.SlashFallback, and reads from a bucket without a setting. The object
// without the slash may be unrelated, so a request replaces or deletes it only by its ETag or version id.
func (c *caller) fallbackKey(b *catalog.Bucket, literal, dropped keyUse) (string, error) {
	if c.isHidden(literal) {
		return dropped.key, nil
	}
	if found, err := c.exists(b, literal); found || err != nil {
		return literal.key, err
	}
	if c.explicitlyDenies(dropped) { // a slash must not lead past a Deny
		return dropped.key, nil
	}
	if c.isHidden(dropped) {
		return literal.key, nil
	}

	deletes := actionOf(literal.op, false) == "s3:DeleteObject" && (literal.version == "" || literal.version == "null")
	conditional := c.header("If-Match") != "" || c.header("If-None-Match") != ""
	switch {
	case b.LeadingSlash == "", !deletes && !createsObject(literal.op):
		return dropped.key, nil
	case !deletes && !conditional:
		return literal.key, nil
	}

	found, err := c.exists(b, dropped)
	switch {
	case err != nil, !found, c.alwaysDenies(dropped):
		return literal.key, err
	case deletes:
		return literal.key, fail(ambiguousKey, "")
	}
	return dropped.key, nil
}

func (c *caller) alwaysDenies(u keyUse) bool {
	return c.admission.AlwaysDenies(u.bucket, u.key, actionOf(u.op, u.version != ""), u.need)
}

func (c *caller) explicitlyDenies(u keyUse) bool {
	facts := policy.AllJudged("") // conditions are evaluated only for the key that is used
	if c.key != nil {
		facts = policy.AllJudged(c.key.ID)
	}
	return c.admission.ExplicitlyDenies(access.Ask{Bucket: u.bucket, Key: u.key, Action: actionOf(u.op, u.version != ""), Need: u.need, Facts: facts})
}

// isHidden reports whether the caller may do nothing with a key, and so must not learn whether it
// exists. All common actions count, so that a key means the same object in reads and writes.
func (c *caller) isHidden(u keyUse) bool {
	denies := func(op string, need access.Need) bool {
		return c.alwaysDenies(keyUse{target: u.target, version: u.version, op: op, need: need})
	}
	return denies("GetObject", access.Read) && denies(putAction, access.Write) && denies("DeleteObject", access.Write) && c.alwaysDenies(u)
}

// exists reports whether there is such a multipart upload or, without an id, an object or delete marker.
func (c *caller) exists(b *catalog.Bucket, u keyUse) (bool, error) {
	var info objects.Info
	at := objects.Location{Bucket: b.ID, Key: u.key, VersionID: u.version}
	store := c.api.Store.For(objects.Internal())
	id, err := object.ParseVersionID(u.uploadID)
	if err == nil {
		_, err = store.Begun(c.ctx, at, id)
	} else {
		info, err = store.Head(c.ctx, at)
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

// resolveKeys applies storedKey to the request's object and to the source of a copy.
func (c *caller) resolveKeys() (err error) {
	if !c.expectsMinIO() {
		return nil
	}
	c.at.key, err = c.storedKey(c.useOf(c.at.key, c.query.get("versionId"), c.query.get("uploadId")))
	if err != nil || c.header(hdrCopySource) == "" {
		return err
	}

	source, version, _ := copySource(c.header(hdrCopySource)) // the operation reports a malformed source
	key, err := c.storedKey(keyUse{target: source, version: version, op: "GetObject", need: access.Read})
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
		entries[i].Key, err = c.storedKey(c.useOf(e.Key, e.VersionID, ""))
		entries[i].Ambiguous = err != nil && describe(err).Name == ambiguousKey.Name
		if err != nil && !entries[i].Ambiguous {
			return err
		}
	}
	return nil
}
