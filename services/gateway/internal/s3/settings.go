package s3

import (
	"cmp"
	"reflect"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/internal/access"
	"hangar.example/hangar.git/shared/domain/setting"
	"hangar.example/hangar.git/shared/rows/replication"
	"hangar.example/hangar.git/shared/wire/remote"
)

// settings are the routes that get, put and delete bucket settings. See package setting.
var settings = func() map[selector]*route {
	all := map[selector]*route{}
	for _, k := range setting.Kinds() {
		s3 := k.About().S3
		for method, r := range map[string]*route{
			get: {op: s3.Get, newest: true, need: access.See, serve: (*API).getIdentifiedSetting},
			put: {op: s3.Put, newest: true, need: access.Own, serve: (*API).putSetting},
			del: {op: s3.Delete, need: access.Own, serve: (*API).deleteSetting},
		} {
			if r.op != "" {
				r.setting = k
				all[selector{onBucket, method, s3.Query, false}] = r
			}
		}
	}
	return all
}()

func (a *API) getSetting(c *call) (*httpd.Response, error) {
	doc := c.route.setting.Write(&c.bucket.Settings)
	if doc == nil {
		return a.getConfiguration(c)
	}
	return c.respondXML(c.route.setting.About().S3.Root, doc)
}

// respondXML returns a response whose body is the XML encoding of doc, a pointer to a struct with
// xml tags.
func (c *call) respondXML(root string, doc any) (*httpd.Response, error) {
	text, err := s3xml.Marshal(root, doc)
	if err != nil {
		return nil, err
	}
	resp := c.respondBody(xmlType, text)
	writeHeaderFields(resp, doc)
	return resp, nil
}

func (a *API) putSetting(c *call) (*httpd.Response, error) {
	k := c.route.setting
	doc := k.Document()
	if err := c.document(s3xml.Strict(k.About().S3.Root, doc)); err != nil {
		return nil, err
	}

	forEachHeaderField(doc, func(name string, v reflect.Value) { v.SetString(c.header(name)) })
	change, err := k.Read(doc)
	if err == nil {
		change, err = c.withLogWriter(change)
	}
	if err != nil {
		return nil, err
	}

	// Validate here to get S3's own error messages. The admin service makes the final decision.
	with := c.bucket.Settings
	if err := with.Apply(change); err != nil {
		return nil, err
	}
	if c.bucket.Ownership.HasACLs() && !with.Ownership.HasACLs() && len(with.ACL) > 0 {
		return nil, fail(aclWithOwnership, "")
	}
	if err := c.bucket.Lifecycle.CheckKeepsHistory(with.Lifecycle); err != nil {
		return nil, err
	}

	resp, err := a.applySettings(c, change, c.settingStatus(), setting.Accompanying(doc)...)
	if err != nil {
		return nil, err
	}
	writeHeaderFields(resp, k.Write(&with))
	return resp, nil
}

func (a *API) deleteSetting(c *call) (*httpd.Response, error) {
	return a.applySettings(c, setting.Change{Name: c.route.setting.About().Name}, c.removalStatus())
}

// applySettings applies changes to the settings of the request's bucket, and responds with the
// given status.
func (a *API) applySettings(c *call, change setting.Change, status int, more ...setting.Change) (*httpd.Response, error) {
	if err := a.Buckets.Set(c.ctx, c.key.ID, c.bucket.ID, append(more, change)...); err != nil {
		return nil, c.bucketGone(err)
	}
	return c.response(status, 1), nil
}

// storeSetting is like applySettings for a value that is not encoded yet.
func (a *API) storeSetting(c *call, name string, value any, status int) (*httpd.Response, error) {
	change, err := setting.Of(name, value)
	if err != nil {
		return nil, err
	}
	return a.applySettings(c, change, status)
}

// forEachHeaderField calls the given function for each field of doc that has the struct tag
// `header`.
func forEachHeaderField(doc any, do func(name string, v reflect.Value)) {
	if doc == nil {
		return
	}
	v := reflect.ValueOf(doc).Elem()
	for i := range v.NumField() {
		if name := v.Type().Field(i).Tag.Get("header"); name != "" {
			do(name, v.Field(i))
		}
	}
}

func writeHeaderFields(resp *httpd.Response, doc any) {
	forEachHeaderField(doc, func(name string, v reflect.Value) { resp.Set(name, v.String()) })
}

// getIdentifiedSetting is like getSetting. If another Hangar cluster asks, the response also has
// the ids by which replication recognizes the bucket and its replication targets. A target whose id
// is unknown is listed by its bucket name.
func (a *API) getIdentifiedSetting(c *call) (*httpd.Response, error) {
	resp, err := a.getSetting(c)
	if err != nil || c.header(remote.HeaderIdentify) == "" {
		return resp, err
	}
	var targets []string
	for _, r := range c.bucket.Remotes {
		if len(c.bucket.RulesFor(r.ID)) > 0 && r.Identity != string(replication.Foreign) {
			targets = append(targets, cmp.Or(r.Identity, r.Bucket))
		}
	}
	resp.Set(remote.HeaderIdentity, string(replication.IdentityOf(a.Owner, c.bucket.ID)))
	resp.Set(remote.HeaderTargets, strings.Join(targets, ","))
	return resp, nil
}
