package answers

import (
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

// subresources are the parameters that signature version 2 covers.
var subresources = []string{"acl", "cors", "delete", "lifecycle", "location", "partNumber", "policy", "tagging", "torrent",
	"uploadId", "uploads", "versionId", "versioning", "versions", "website",
	"response-cache-control", "response-content-disposition", "response-content-encoding", "response-content-language",
	"response-content-type", "response-expires"}

// signV2 signs a request with Signature Version 2, which old clients use, and which boto3 still
// uses for presigned URLs in old regions.
func signV2(req *http.Request, key aws.Credentials, w way) {
	stamp := w.at.UTC().Format(http.TimeFormat)
	if w.link {
		stamp = strconv.FormatInt(w.at.Add(time.Minute).Unix(), 10)
	} else {
		req.Header.Set("Date", stamp)
	}

	var amz []string
	for name, values := range req.Header {
		if name = strings.ToLower(name); strings.HasPrefix(name, "x-amz-") {
			amz = append(amz, name+":"+strings.Join(values, ",")+"\n")
		}
	}

	slices.Sort(amz)
	var named []string
	for name, values := range req.URL.Query() {
		if slices.Contains(subresources, name) {
			named = append(named, strings.TrimSuffix(name+"="+values[0], "="))
		}
	}

	slices.Sort(named)
	resource := req.URL.EscapedPath()
	if len(named) > 0 {
		resource += "?" + strings.Join(named, "&")
	}

	signature := hmacSHA1(key.SecretAccessKey, strings.Join([]string{
		req.Method, req.Header.Get("Content-MD5"), req.Header.Get("Content-Type"), stamp, strings.Join(amz, "") + resource,
	}, "\n"))
	if !w.link {
		req.Header.Set("Authorization", "AWS "+key.AccessKeyID+":"+signature)
		return
	}
	if req.URL.RawQuery != "" {
		req.URL.RawQuery += "&"
	}
	req.URL.RawQuery += url.Values{"AWSAccessKeyId": {key.AccessKeyID}, "Expires": {stamp}, "Signature": {signature}}.Encode()
}

func hmacSHA1(key, text string) string {
	h := hmac.New(sha1.New, []byte(key))
	h.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}
