package s3

import (
	"encoding/xml"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

// Error codes of POST uploads.
var (
	entityTooSmall = code("EntityTooSmall", http.StatusBadRequest, "Your proposed upload is smaller than the minimum allowed object size.")
	fieldsTooLarge = code("MaxPostPreDataLengthExceeded", http.StatusBadRequest, "Your POST request fields preceding the upload file were too large.")
	invalidPolicy  = code("InvalidPolicyDocument", http.StatusBadRequest, "The content of the form does not meet the conditions specified in the policy document.")
	malformedForm  = code("MalformedPOSTRequest", http.StatusBadRequest, "The body of your POST request is not well-formed multipart/form-data.")
	notAForm       = code("PreconditionFailed", http.StatusPreconditionFailed, "At least one of the pre-conditions you specified did not hold")
)

func missingField(name string) error {
	return badArgument(name, "", "Bucket POST must contain a field named '"+name+"'.  If it is specified, please check the order of the fields.")
}

// plainHeaders are the form fields that map to the header of the same name, in addition to the
// x-amz-* fields.
var plainHeaders = []string{
	"cache-control", "content-disposition", "content-encoding", "content-language", "content-md5", "content-type",
	"expires", "if-match", "if-none-match",
}

// formHeaders converts form fields into the headers of the equivalent PUT. The POST's own headers
// are ignored, because they describe the form and are not signed.
func (r *request) formHeaders(fields map[string]string) (sigv4.Headers, error) {
	var h sigv4.Headers
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		value := fields[name]
		switch {
		case name == "x-amz-security-token" || slices.ContainsFunc(signature4, func(s string) bool { return strings.EqualFold(s, name) }):
			continue
		case name == "acl":
			name = "x-amz-acl"
		case name == hdrAlgorithm:
			name = "x-amz-sdk-checksum-algorithm"
		case name == "tagging":
			tags, err := formTags(value)
			if err != nil {
				return nil, err
			}
			name, value = "x-amz-tagging", tags
		case !strings.HasPrefix(name, amzPrefix) && !slices.Contains(plainHeaders, name):
			continue
		}

		// Responses encode control characters in user metadata, but not in other headers.
		if !strings.HasPrefix(name, metaPrefix) && !noControl(value) {
			return nil, badArgument(name, "", "The value holds control characters.")
		}
		h = append(h, sigv4.Header{Name: name, Value: value})
	}
	return h, nil
}

// formTags converts the XML in a form's tagging field into a value for x-amz-tagging.
func formTags(document string) (string, error) {
	var doc struct {
		XMLName xml.Name
		Tags    []struct{ Key, Value string } `xml:"TagSet>Tag"`
	}
	if err := parseXML([]byte(document), &doc); err != nil {
		return "", err
	}
	tags := url.Values{}
	for _, tag := range doc.Tags {
		tags.Add(tag.Key, tag.Value)
	}
	return tags.Encode(), nil
}

// isPassiveType reports whether a Content-Type is valid, and cannot make a browser run scripts. No
// POST policy covers the type of the file part, so it must not turn an upload into a web page.
func isPassiveType(value string) bool {
	const maxBytes = 256
	name, _, err := mime.ParseMediaType(value)
	kind, subtype, found := strings.Cut(name, "/")
	if err != nil || !found || len(value) > maxBytes || !noControl(value) || strings.ContainsAny(value, ",*") {
		return false
	}
	active := []string{"html", "xml", "xsl", "script", "unknown"} // browsers guess the type of "unknown"
	return kind != "multipart" && !slices.ContainsFunc(active, func(suffix string) bool { return strings.HasSuffix(subtype, suffix) })
}
