package s3

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"hangar.example/hangar.git/services/gateway/internal/content"
	"hangar.example/hangar.git/services/gateway/internal/htmlform"
	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/objects"
	"hangar.example/hangar.git/services/gateway/internal/postpolicy"
	"hangar.example/hangar.git/services/gateway/internal/s3xml"
	"hangar.example/hangar.git/services/gateway/internal/sigv4"
	"hangar.example/hangar.git/shared/domain/object"
)

// postForm is the operation name of browser-based POST uploads.
const postForm = "PostObject"

// postObject stores the file of an HTML form. The request itself is unsigned: the form contains a
// POST policy that the owner of an access key has signed.
func (a *API) postObject(x *exchange) (*httpd.Response, error) {
	form, err := x.form()
	if err != nil {
		return nil, err
	}
	if form.Fields["key"] == "" {
		return nil, missingField("key")
	}
	if err := a.admitForm(x, form); err != nil {
		return nil, err
	}

	c := x.call
	size, err := a.checkPostPolicy(c, form.Fields)
	if err != nil {
		return nil, err
	}

	switch {
	case len(c.at.key) > object.MaxKeyBytes:
		return nil, longKey(c.at.key)
	case !utf8.ValidString(c.at.key):
		return nil, fail(invalidArgument, "The key must be UTF-8.")
	}

	if err := c.parseClientKeys(); err != nil {
		return nil, err
	}
	if err := a.refuseUnbuilt(c.bucket, c.headers); err != nil {
		return nil, err
	}

	in, err := c.putInput()
	if err != nil {
		return nil, err
	}

	body, err := content.New(content.Source{
		Reader: form.File, Length: -1, Headers: c.headers, Identity: c.identity, Limit: maxPutBytes})
	if err != nil {
		return nil, err
	}

	in.Body = &sizedBody{Body: body, size: size}
	info, err := c.store().Put(c.ctx, in)
	if err != nil {
		return nil, err
	}
	c.recordEncryption(info.Sealed, info.Metadata.KeyName)
	return c.postResponse(form.Fields, &info), nil
}

// putInput parses the metadata, attributes and preconditions of a file from a form or an archive.
func (c *call) putInput() (in objects.PutInput, err error) {
	in = objects.PutInput{Location: c.location(), Secret: c.sseKey}
	if in.Metadata, err = c.metadata(); err != nil {
		return in, err
	}
	if in.Attributes, err = c.api.newObjectAttributes(c); err != nil {
		return in, err
	}
	in.If, err = c.writeConditions()
	return in, err
}

// form reads the HTML form of a POST upload up to the start of the uploaded file.
func (r *request) form() (*htmlform.Form, error) {
	var body io.Reader = http.NoBody
	if r.req.Body != nil {
		body = r.req.Body
	}

	form, err := htmlform.Read(r.req.Header("Content-Type"), body)
	switch {
	case errors.Is(err, htmlform.ErrNoForm):
		return nil, failWith(notAForm, "", "Condition", "Bucket POST must be of the enclosure-type multipart/form-data")
	case errors.Is(err, htmlform.ErrMalformed):
		return nil, fail(malformedForm, "")
	case errors.Is(err, htmlform.ErrFieldsTooLarge):
		return nil, failWith(fieldsTooLarge, "", "MaxPostPreDataLengthBytes", strconv.Itoa(htmlform.MaxFieldBytes))
	case errors.Is(err, htmlform.ErrNoFile):
		return nil, failWith(invalidArgument, "POST requires exactly one file upload per request.", "ArgumentName", "file", "ArgumentValue", "0")
	}
	return form, err
}

// admitForm authenticates and authorizes a POST upload, for the access key that signed the form's
// policy.
func (a *API) admitForm(x *exchange, form *htmlform.Form) error {
	fields := form.Fields
	identity, err := a.Identify(x.ctx, x.view, func() (*sigv4.Identity, error) { return a.verifyFormSignature(fields) })
	if err != nil {
		return err
	}
	if x.caller, err = a.newCaller(x.request, identity); err != nil {
		return err
	}

	// From here on, the request is treated as the equivalent PUT.
	if x.headers, err = x.formHeaders(fields); err != nil {
		return err
	}
	if x.at.key, err = x.caller.storedKey(x.caller.useOf(fields["key"], "", "")); err != nil {
		return err
	}
	if _, named := fields["content-type"]; a.MinIO && !named && isPassiveType(form.FileType) {
		x.headers = append(x.headers, sigv4.Header{Name: "content-type", Value: form.FileType})
	}
	x.call, err = x.caller.authorizeBucket()
	return err
}

// The signature fields of a POST form, in the order in which S3 reports them as missing.
var (
	signature4 = []string{"X-Amz-Signature", "X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date"}
	signature2 = []string{"Signature", "AWSAccessKeyId"}
)

// verifyFormSignature verifies the signature of a form's policy, and returns the signer.
func (a *API) verifyFormSignature(fields map[string]string) (*sigv4.Identity, error) {
	has := func(name string) bool { _, ok := fields[strings.ToLower(name)]; return ok }
	names := signature4
	if !slices.ContainsFunc(names, has) {
		names = signature2
	}
	if !has("policy") || !slices.ContainsFunc(names, has) {
		return nil, denied("anonymous POST uploads are not supported")
	}

	for _, name := range names {
		if !has(name) {
			return nil, missingField(name)
		}
	}

	s := sigv4.PolicySignature{
		Algorithm: fields["x-amz-algorithm"], Credential: fields["x-amz-credential"], Date: fields["x-amz-date"],
		Token: fields["x-amz-security-token"], Signature: fields["x-amz-signature"],
	}
	if !has("x-amz-signature") {
		s.KeyID, s.Signature = fields["awsaccesskeyid"], fields["signature"]
	}
	return a.verifier.VerifyPolicy(fields["policy"], s)
}

// checkPostPolicy checks the form's fields against its policy, and returns the allowed range of
// file sizes.
func (a *API) checkPostPolicy(c *call, fields map[string]string) (postpolicy.Size, error) {
	policy, err := postpolicy.Parse(fields["policy"])
	if err != nil {
		return postpolicy.Size{}, fail(invalidPolicy, "%s", err)
	}
	fields["bucket"] = c.at.bucket // overrides a bucket field in the form
	size, err := policy.Check(fields, a.Now())
	if err != nil {
		return size, fail(accessDenied, "%s", err)
	}
	return size, nil
}

// sizedBody enforces the size range of a POST policy. For a file outside the range, reading returns
// an error instead of io.EOF, so that the file is never committed.
type sizedBody struct {
	*content.Body
	size postpolicy.Size
	read int64
}

// maxOverrunBytes is how many bytes beyond the size limit are read from an oversized file, in order
// to report the file's size.
const maxOverrunBytes = 1 << 20

func (b *sizedBody) Read(p []byte) (int, error) {
	n, err := b.Body.Read(p)
	b.read += int64(n)
	switch {
	case b.read > b.size.Most:
		e := failWith(entityTooLarge, "Your proposed upload exceeds the maximum allowed size", "MaxSizeAllowed", fmt.Sprint(b.size.Most))
		if more, err := io.CopyN(io.Discard, b.Body, maxOverrunBytes); errors.Is(err, io.EOF) {
			e.Extra = append(e.Extra, httpd.Field{Name: "ProposedSize", Value: fmt.Sprint(b.read + more)})
		}
		return 0, e
	case errors.Is(err, io.EOF) && b.read < b.size.Least:
		return 0, failWith(entityTooSmall, "Your proposed upload is smaller than the minimum allowed size",
			"ProposedSize", fmt.Sprint(b.read), "MinSizeAllowed", fmt.Sprint(b.size.Least))
	}
	return n, err
}

// postResponse builds the response that the form asks for: a redirect, or a given success status.
func (c *caller) postResponse(fields map[string]string, info *objects.Info) *httpd.Response {
	location := c.bucketAddress() + "/" + url.PathEscape(c.at.key)
	resp := c.response(http.StatusNoContent, 6)
	resp.Set(hdrETag, quote(info.ETag))
	resp.Set(hdrVersion, info.VersionID)
	setSum(resp, info.Checksum, true)
	if page := successRedirect(fields, c.at, quote(info.ETag)); page != "" {
		resp.Status = http.StatusSeeOther
		resp.Set(hdrLocation, page)
		return resp
	}

	resp.Set(hdrLocation, location)
	switch fields["success_action_status"] {
	case "200":
		resp.Status = http.StatusOK
	case "201":
		resp.Status = http.StatusCreated
		x := s3xml.New()
		x.Start("PostResponse")
		x.Element("Location", location)
		x.Element("Bucket", c.at.bucket)
		x.Echo("Key", c.at.key)
		x.ETag(info.ETag)
		x.End("PostResponse")
		resp.Set(hdrContentType, xmlType)
		resp.Body = x.Bytes()
	}
	return resp
}

// successRedirect returns the form's redirect URL with the bucket, key and ETag appended. It
// returns "" if the form has no valid redirect URL.
func successRedirect(fields map[string]string, at target, etag string) string {
	page, ok := fields["success_action_redirect"]
	if !ok {
		page = fields["redirect"]
	}
	u, err := url.Parse(page)
	if err != nil || u.Scheme == "" || u.Host == "" {
		return ""
	}
	if u.RawQuery != "" {
		u.RawQuery = strings.ReplaceAll(u.RawQuery, " ", "%20") + "&"
	}
	u.RawQuery += "bucket=" + url.QueryEscape(at.bucket) + "&key=" + url.QueryEscape(at.key) + "&etag=" + url.QueryEscape(etag)
	return u.String()
}
