package s3

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/shared/domain/setting"
)

const (
	hdrTagging  = "x-amz-tagging"
	hdrTagCount = "x-amz-tagging-count"
	// maxTags is the maximum number of tags on an object.
	maxTags = 10
	// putTagging is the operation that takes tags from its body.
	putTagging = "PutObjectTagging"
)

// headerTags parses the x-amz-tagging header.
func (r *request) headerTags() ([]objects.Tag, error) {
	text := r.header(hdrTagging)
	if text == "" {
		return nil, nil
	}

	var tags []setting.Tag
	for pair := range strings.SplitSeq(text, "&") {
		if pair == "" {
			continue // S3 ignores a superfluous '&'
		}

		name, value, _ := strings.Cut(pair, "=")
		ambiguous := strings.Contains(value, "=") // a pair with two equal signs
		key, err := url.QueryUnescape(name)
		if err == nil {
			value, err = url.QueryUnescape(value)
		}
		if err != nil || ambiguous || slices.ContainsFunc(tags, func(t setting.Tag) bool { return t.Key == key }) {
			return nil, badArgument(hdrTagging, text,
				"The header 'x-amz-tagging' shall be encoded as UTF-8 then URLEncoded URL query parameters without tag name duplicates.")
		}
		tags = append(tags, setting.Tag{Key: key, Value: value})
	}
	return objectTags(tags)
}

// objectTags validates tags for an object, and converts them to the type objects.Tag.
func objectTags(tags []setting.Tag) ([]objects.Tag, error) {
	if len(tags) > maxTags {
		return nil, fail(badRequest, "Object tags cannot be greater than %d", maxTags)
	}
	if err := setting.ValidTags(tags, "Your TagKey cannot be prefixed with aws:"); err != nil {
		return nil, err
	}
	all := make([]objects.Tag, len(tags))
	for i, t := range tags {
		all[i] = objects.Tag(t)
	}
	return all, nil
}

func settingTags(tags []objects.Tag) []setting.Tag {
	all := make([]setting.Tag, len(tags))
	for i, t := range tags {
		all[i] = setting.Tag(t)
	}
	return all
}

func (a *API) getObjectTagging(c *call) (*httpd.Response, error) {
	info, err := c.store().Head(c.ctx, c.location())
	if err != nil {
		if e := describe(err); e.Name == noSuchKey.Name && !info.DeleteMarker { // S3 prefixes the key with the bucket in this error
			return nil, failWith(noSuchKey, "", "Key", c.at.bucket+"/"+c.at.key)
		}
		return nil, c.deleteMarkerError(err, &info)
	}

	text, err := s3xml.Marshal("Tagging", setting.WriteTags(settingTags(info.Tags)))
	if err != nil {
		return nil, err
	}

	resp := c.respondBody(xmlType, text)
	resp.Set(hdrVersion, info.VersionID)
	return resp, nil
}

// requestedTags returns the tags that the request sets, from its headers or its body. The result
// is cached, because a policy may need the tags before the operation does.
func (c *caller) requestedTags() ([]objects.Tag, error) {
	c.tagsOnce.Do(func() {
		if c.route.op == putTagging {
			c.tags, c.tagsErr = c.bodyTags()
		} else {
			c.tags, c.tagsErr = c.headerTags()
		}
	})
	return c.tags, c.tagsErr
}

func (c *caller) bodyTags() ([]objects.Tag, error) {
	var doc setting.TagDocument
	if err := c.document(s3xml.Strict("Tagging", &doc)); err != nil {
		return nil, err
	}
	tags, err := doc.Read()
	if err != nil {
		return nil, err
	}
	return objectTags(tags)
}

func (a *API) putObjectTagging(c *call) (*httpd.Response, error) {
	tags, err := c.requestedTags()
	if err != nil {
		return nil, err
	}
	return a.alter(c, http.StatusOK, objects.Alteration{Tags: &tags})
}

func (a *API) deleteObjectTagging(c *call) (*httpd.Response, error) {
	return a.alter(c, http.StatusNoContent, objects.Alteration{Tags: new([]objects.Tag)})
}

// alter changes the attributes of a version, and responds with the given status.
func (a *API) alter(c *call, status int, to objects.Alteration) (*httpd.Response, error) {
	info, err := c.store().Alter(c.ctx, c.location(), to)
	if err != nil {
		return nil, c.deleteMarkerError(err, &info)
	}
	resp := c.response(status, 1)
	resp.Set(hdrVersion, info.VersionID)
	return resp, nil
}

// deleteMarkerError converts the error of an attribute operation on a delete marker into S3's
// MethodNotAllowed. Other errors are returned unchanged.
func (r *request) deleteMarkerError(err error, info *objects.Info) error {
	if !info.DeleteMarker && describe(err).Name != methodNotAllowed.Name {
		return err
	}
	return failWith(methodNotAllowed, "", "Method", r.req.Method, "ResourceType", "DeleteMarker")
}

// setAttributeHeaders adds the object's tag count, retention and legal hold, each only if the
// caller may read it.
func (c *caller) setAttributeHeaders(resp *httpd.Response, info *objects.Info) {
	if len(info.Tags) > 0 && c.may("GetObjectTagging") {
		resp.Set(hdrTagCount, strconv.Itoa(len(info.Tags)))
	}
	if r := info.Retention; r.Mode != objects.Unlocked && c.may("GetObjectRetention") {
		resp.Set(hdrLockMode, modeName(r))
		resp.Set(hdrLockUntil, r.Until.UTC().Format(lockTime))
	}
	if info.Hold != objects.Unheld && c.may("GetObjectLegalHold") {
		resp.Set(hdrLegalHold, holdName(info.Hold))
	}
}
