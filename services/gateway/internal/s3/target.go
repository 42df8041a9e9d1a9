package s3

import (
	"net"
	"net/url"
	"slices"
	"strings"
	"unicode/utf8"

	"hangar.example/hangar.git/shared/domain/object"
)

// target is what a request is about. Bucket is empty for the service itself,
// Key for a bucket.
type target struct{ bucket, key string }

// scope tells service, bucket and object requests apart.
type scope uint8

const (
	onService scope = iota
	onBucket
	onObject
)

func (t target) scope() scope {
	switch {
	case t.key != "":
		return onObject
	case t.bucket != "":
		return onBucket
	}
	return onService
}

// locate finds bucket and key in host and path. rootDomain, such as
// ".s3.example.org", makes the label before it the bucket. The key is decoded
// once and otherwise taken as it is: "//", ".." and a trailing "/" are part of
// it.
func locate(host, rawPath, rootDomain string) (t target, err error) {
	path, ok := strings.CutPrefix(rawPath, "/")
	if !ok {
		return t, fail(invalidURI, "")
	}
	if t.bucket = virtualBucket(host, rootDomain); t.bucket == "" {
		var bucket string
		bucket, path, _ = strings.Cut(path, "/")
		if t.bucket, err = unescape(bucket, false); err != nil {
			return t, err
		}
	}
	if t.key, err = unescape(path, false); err != nil {
		return t, err
	}
	switch {
	case t.bucket == "" && t.key != "":
		return t, fail(invalidBucketName, "")
	case len(t.key) > object.MaxKeyBytes:
		return t, longKey(t.key)
	}
	return t, nil
}

// virtualBucket is the bucket that a host names, "" for none.
func virtualBucket(host, rootDomain string) string {
	if rootDomain == "" {
		return ""
	}
	if h, _, err := net.SplitHostPort(host); err == nil {
		host = h
	}
	// A name that ends in the root's dot is the same name.
	bucket, ok := strings.CutSuffix(strings.ToLower(strings.TrimSuffix(host, ".")), rootDomain)
	if !ok {
		return ""
	}
	return bucket
}

// unescape decodes percent escapes, and '+' as a space when plus says so. What
// comes out is valid UTF-8.
func unescape(s string, plus bool) (decoded string, err error) {
	if plus {
		decoded, err = url.QueryUnescape(s)
	} else {
		decoded, err = url.PathUnescape(s)
	}
	if err != nil || !utf8.ValidString(decoded) {
		return "", fail(invalidURI, "")
	}
	return decoded, nil
}

// values are the parameters of a query, in order.
type values []value

type value struct{ name, value string }

// maxParameters bounds the parameters of one request.
const maxParameters = 100

// parseQuery reads a raw query. "?acl" and "?acl=" are the same.
func parseQuery(raw string) (values, error) {
	if raw == "" {
		return nil, nil
	}
	var q values
	for pair := range strings.SplitSeq(raw, "&") {
		if pair == "" {
			continue
		}
		rawName, rawValue, _ := strings.Cut(pair, "=")
		name, err := unescape(rawName, true)
		if err != nil {
			return nil, err
		}
		v, err := unescape(rawValue, true)
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(q, func(p value) bool { return p.name == eventsParam }); name == eventsParam && i >= 0 {
			q[i].value += "," + v
			continue
		}
		if len(q) == maxParameters {
			return nil, fail(invalidRequest, "Too many query parameters.")
		}
		q = append(q, value{name, v})
	}
	return q, nil
}

func (q values) has(name string) bool {
	_, ok := q.lookup(name)
	return ok
}

func (q values) get(name string) string {
	v, _ := q.lookup(name)
	return v
}

func (q values) lookup(name string) (string, bool) {
	for i := range q {
		if q[i].name == name {
			return q[i].value, true
		}
	}
	return "", false
}
