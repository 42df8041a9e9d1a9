package s3

import (
	"bytes"
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

// With Options.Lenient, the functions in this file rewrite requests that MinIO accepts and AWS
// refuses into their standard form. The request is authorized in that form.

// standardQuery removes parameters that say nothing, and corrects the case of encoding-type.
func standardQuery(q values) values {
	if i := slices.Index(q, value{"encoding-type", "URL"}); i >= 0 {
		q[i].value = "url"
	}
	return slices.DeleteFunc(q, func(p value) bool {
		return slices.Contains(values{{"versionId", ""}, {"partNumber", ""}, {"encoding-type", ""}, {"list-type", "1"}}, p)
	})
}

// standardizeHeaders removes headers that say nothing. It must run after the signature has been
// verified.
func (c *caller) standardizeHeaders() {
	for i, h := range c.headers {
		if strings.EqualFold(h.Name, hdrCopySource) {
			c.headers[i].Value = strings.TrimSuffix(h.Value, "?versionId=")
		}
	}
	c.headers = slices.DeleteFunc(slices.Clone(c.headers), func(h sigv4.Header) bool {
		if strings.EqualFold(h.Name, hdrDecodedLength) {
			return !c.identity.Payload.Chunked() && h.Value == strconv.FormatInt(c.req.ContentLength, 10)
		}
		// The header or trailer that carries a checksum names its algorithm too.
		return strings.EqualFold(h.Name, "x-amz-sdk-checksum-algorithm") || h.Value == "" && h.HasPrefix("x-amz-checksum-")
	})
}

var lifecycleRule = regexp.MustCompile(`(?s)<Rule>.*?</Rule>`)

// standardDocument corrects the XML body of an operation. The result is parsed as strictly as any
// other document.
func standardDocument(op string, raw []byte) []byte {
	rename := func(from, to string) []byte {
		return []byte(strings.NewReplacer("<"+from, "<"+to, "</"+from, "</"+to).Replace(string(raw)))
	}
	switch op {
	case "PutBucketVersioning":
		return rename("MFADelete", "MfaDelete")
	case "PutBucketLifecycleConfiguration":
		return lifecycleRule.ReplaceAllFunc(rename("BucketLifecycleConfiguration", "LifecycleConfiguration"), func(rule []byte) []byte {
			rule = standardNoncurrent(rule)
			if bytes.Contains(rule, []byte("<Filter")) || bytes.Contains(rule, []byte("<Prefix")) {
				return rule
			}
			return bytes.Replace(rule, []byte("<Rule>"), []byte("<Rule><Filter/>"), 1)
		})
	}
	return raw
}

var keepsVersions = regexp.MustCompile(`<NewerNoncurrentVersions>[1-9]`)

// standardNoncurrent gives MinIO's "keep N versions" the number of days that AWS requires. As in a
// takeover that is one day, so versions are never deleted sooner than in MinIO.
func standardNoncurrent(rule []byte) []byte {
	const element = "<NoncurrentVersionExpiration>"
	if !keepsVersions.Match(rule) {
		return rule
	}
	rule = bytes.Replace(rule, []byte("<NoncurrentDays>0</NoncurrentDays>"), nil, 1)
	if bytes.Contains(rule, []byte("<NoncurrentDays")) {
		return rule
	}
	return bytes.Replace(rule, []byte(element), []byte(element+"<NoncurrentDays>1</NoncurrentDays>"), 1)
}

// emptyPolicy reports whether a policy has an empty list of statements, by which applications make
// a MinIO bucket private.
func emptyPolicy(text []byte) bool {
	var doc struct{ Statement []struct{} }
	return json.Unmarshal(text, &doc) == nil && doc.Statement != nil && len(doc.Statement) == 0
}

// settingStatus returns the status of a successful PUT of a bucket setting. MinIO answers
// PutBucketTagging with 200 instead of 204, and minio-js treats any other status as an error.
func (c *call) settingStatus() int {
	if c.route.op == "PutBucketTagging" && (c.lenient || strings.HasPrefix(c.header("User-Agent"), "MinIO")) {
		return http.StatusOK
	}
	return c.route.setting.About().S3.Status
}
