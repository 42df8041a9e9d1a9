package requestlog

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/rows/audit"
)

// sourceSuffix is appended to the name of a copy operation, to name the read of the source object
// in access logs.
const sourceSuffix = "Source"

// resources maps operations to the resource names in Amazon's access logs. For an unlisted
// operation, the resource name is the operation's name in upper case, without the verb.
var resources = map[string]string{
	"ListObjects": "BUCKET", "ListObjectsV2": "BUCKET", "ListObjectVersions": "BUCKETVERSIONS", "PostObject": "OBJECT",
	"DeleteObjects": "MULTI_OBJECT_DELETE", "CopyObject": "OBJECT", "UploadPart": "PART", "UploadPartCopy": "PART",
	"CopyObject" + sourceSuffix: "OBJECT_GET", "UploadPartCopy" + sourceSuffix: "PART_GET",
	"CreateMultipartUpload": "UPLOADS", "ListMultipartUploads": "UPLOADS",
	"CompleteMultipartUpload": "UPLOAD", "AbortMultipartUpload": "UPLOAD", "ListParts": "UPLOAD",
	"Logging": "LOGGING_STATUS", "Policy": "BUCKETPOLICY", "ObjectAcl": "ACL", "ObjectRetention": "RETENTION", "ObjectLegalHold": "LEGALHOLD",
	"LifecycleConfiguration": "LIFECYCLE", "NotificationConfiguration": "NOTIFICATION",
}

var (
	verb    = regexp.MustCompile(`^(Get|Put|Head|Delete|Create)`)
	capital = regexp.MustCompile(`\B[A-Z]`)
	// secretParameter matches query parameters that would let a reader of the log authenticate or
	// decrypt.
	secretParameter = regexp.MustCompile(`(?i)signature|token|customer-key`)
)

// operationOf is the operation as Amazon's logs name it, such as REST.PUT.OBJECT.
func operationOf(o *webapi.Outcome) string {
	method := o.About.From.Method
	switch {
	case o.About.Via == audit.ViaWebsite:
		return "WEBSITE." + method + ".OBJECT"
	case method == http.MethodOptions:
		return "REST.OPTIONS.PREFLIGHT"
	case o.About.Source != "":
		method = "COPY"
	case o.Op == "GetObject" || o.Op == "PutObject" || o.Op == "HeadObject" || o.Op == "DeleteObject":
		return "REST." + method + ".OBJECT"
	}
	resource := cmp.Or(strings.TrimPrefix(verb.ReplaceAllString(o.Op, ""), "Bucket"), "Bucket")
	return "REST." + method + "." + cmp.Or(resources[o.Op], resources[resource], strings.ToUpper(capital.ReplaceAllString(resource, "_$0")))
}

// withoutSecrets replaces the signatures, tokens and keys in a URL with XXXX.
func withoutSecrets(address string) string {
	path, query, ok := strings.Cut(address, "?")
	if !ok {
		return address
	}
	parameters := strings.Split(query, "&")
	for i, p := range parameters {
		name, _, _ := strings.Cut(p, "=")
		if plain, err := url.QueryUnescape(name); err != nil || plain != "continuation-token" && secretParameter.MatchString(plain) {
			parameters[i] = name + "=XXXX"
		}
	}
	return path + "?" + strings.Join(parameters, "&")
}

// maxField bounds the length of each field that a client controls.
const maxField = 4 << 10

// escaped percent-encodes the bytes that could end a field or line, and the additional bytes that
// the caller lists. Empty text becomes a dash.
func escaped(text, also string) string {
	var b strings.Builder
	for _, c := range []byte(text[:min(len(text), maxField)]) {
		if c < ' ' || c > '~' || c == '"' || c == '\\' || strings.IndexByte(also, c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return cmp.Or(b.String(), "-")
}

func word(text string) string { return escaped(text, " ") }

func quoted(text string) string { return `"` + escaped(text, "") + `"` }

func keyField(key string) string {
	return cmp.Or(strings.NewReplacer("%2F", "/", "+", "%20").Replace(url.QueryEscape(key[:min(len(key), maxField)])), "-")
}

func number(n int64) string {
	if n <= 0 {
		return "-"
	}
	return strconv.FormatInt(n, 10)
}

// objectSize returns the size of the whole object, or 0 if the request and response do not show it.
func objectSize(o *webapi.Outcome) int64 {
	if o.Status >= http.StatusMultipleChoices {
		return 0
	}

	for _, f := range o.About.Answer {
		if _, whole, ok := strings.Cut(f.Value, "/"); ok && strings.EqualFold(f.Name, "Content-Range") {
			n, _ := strconv.ParseInt(whole, 10, 64)
			return n
		}
	}

	if o.Op == "PutObject" || o.Op == "UploadPart" {
		n, _ := strconv.ParseInt(o.About.From.Header("X-Amz-Decoded-Content-Length"), 10, 64)
		return cmp.Or(n, o.In)
	}
	if o.Op == "GetObject" || o.Op == "HeadObject" || o.About.Via == audit.ViaWebsite {
		return cmp.Or(o.About.Length, o.Out)
	}
	return 0
}

// signature returns a request's signer, its signature version, and whether the signature was in a
// header or the query string.
func signature(a *webapi.About) (requester, version, place string) {
	if a.Key == nil {
		return "-", "-", "-"
	}
	version, place = "SigV4", "AuthHeader"
	if a.Identity.Region == "" {
		version = "SigV2"
	}
	if a.Identity.Presigned {
		place = "QueryString"
	}
	return "arn:aws:iam::" + webapi.Account + ":user/" + word(a.Key.ID), version, place
}

// accessLines writes a request in the format of Amazon's server access logs: one line, and one
// more for each object of a batch.
func accessLines(owner string, began time.Time, o *webapi.Outcome) (lines []byte) {
	a, r := &o.About, o.About.From
	requester, version, place := signature(a)
	address, tls, uri := "-", "-", r.RawPath
	if a.Address.IsValid() {
		address = a.Address.String()
	}
	if r.TLSVersion != "" {
		tls = "TLSv" + r.TLSVersion
	}
	if r.RawQuery != "" {
		uri = withoutSecrets(uri + "?" + r.RawQuery)
	}

	begin := strings.Join([]string{owner, word(a.BucketName), began.Format("[02/Jan/2006:15:04:05 -0700]"), address, requester, r.ID}, " ")
	end := strings.Join([]string{"-", version, "-", place, word(r.Host), tls, "-", "-"}, " ")
	lines = fmt.Appendf(lines, "%s %s %s %s %d %s %s %s %d - %s %s %s %s\n", begin, operationOf(o), keyField(a.Object.Key), quoted(r.Method+" "+uri+" HTTP/1.1"),
		o.Status, word(a.Error), number(o.Out), number(objectSize(o)), o.Took.Milliseconds(),
		quoted(withoutSecrets(r.Header("Referer"))), quoted(r.Header("User-Agent")), word(a.Object.Version), end)
	operation, done := "BATCH.DELETE.OBJECT", http.StatusNoContent
	if o.Op != "DeleteObjects" { // an uploaded archive, with one entry for each file
		operation, done = "BATCH.PUT.OBJECT", http.StatusOK
	}

	for _, one := range a.Batch {
		status := strconv.Itoa(done)
		if one.Error != "" {
			status = "-"
		}
		lines = fmt.Appendf(lines, "%s %s %s - %s %s - - - - - - %s %s\n", begin, operation, keyField(one.Key), status, word(one.Error), word(one.Version), end)
	}
	return lines
}
