package stores

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/text/unicode/norm"
)

// This file holds the rules of each provider, with their sources. Where a provider's documentation
// does not give the response, the source is a user report that quotes the response.

func amazonRules() []rule {
	return []rule{
		// A signature has to name the bucket's region: the response is quoted in TestRefusalsNameTheRegion
		// of package remote. https://docs.aws.amazon.com/AmazonS3/latest/API/API_HeadBucket.html
		func(x *exchange, next func() reply) reply {
			if strings.Contains(x.Header.Get("Authorization"), "/eu-central-1/s3/") {
				return next()
			}
			out := refuse(http.StatusBadRequest, "AuthorizationHeaderMalformed", "The authorization header is malformed; the region is wrong; expecting 'eu-central-1'")
			out.header.Set("X-Amz-Bucket-Region", "eu-central-1")
			return out
		},
		// An upload with a retention needs Content-MD5 or a checksum. The emulation requires one of the
		// two for every upload, like a bucket with a default retention.
		// https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutObject.html, on Content-MD5
		func(x *exchange, next func() reply) reply {
			if x.uploads() && x.Header.Get("Content-Md5") == "" && x.headerLike("X-Amz-Checksum-") == "" {
				return refuse(http.StatusBadRequest, "InvalidRequest", "Content-MD5 OR x-amz-checksum- HTTP header is required for Put Object requests with Object Lock parameters")
			}
			return next()
		},
	}
}

func b2Rules() []rule {
	unsupported := func(name string) reply {
		return refuse(http.StatusBadRequest, "InvalidArgument", "Unsupported header '"+name+"' received for this API call.")
	}
	return []rule{
		// No tags: https://github.com/Intrinsec/s3proxy/issues/34
		refuseHeader("X-Amz-Tagging", unsupported),
		func(x *exchange, next func() reply) reply {
			if x.query.Has("tagging") && x.Method == http.MethodGet { // the worse case for a client: no error
				return reply{http.StatusOK, http.Header{}, []byte("<Tagging><TagSet/></Tagging>")}
			}
			return next()
		},
		notImplemented("tagging"),
		// No additional checksums, at least until 2025: https://github.com/diced/zipline/issues/746
		refuseHeader("X-Amz-Checksum-", unsupported),
		// No conditional writes: https://github.com/sathinduga/obsidian-s3-sync-and-backup/issues/78
		func(x *exchange, next func() reply) reply {
			if x.Method != http.MethodGet && x.Method != http.MethodHead && x.headerLike("If-") != "" {
				return refuse(http.StatusNotImplemented, "NotImplemented", "A header you provided implies functionality that is not implemented")
			}
			return next()
		},
		// Versions of one key that are written within a second may be processed out of order. B2's
		// users report that its documentation says so. The emulation always reorders such versions.
		quickWrites(func(x *exchange, last time.Time, next func() reply) reply {
			if x.Method != http.MethodPut {
				return next()
			}
			var id [16]byte
			rand.Read(id[:])
			x.query.Set("versionId", fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]))
			x.Header.Set("X-Minio-Source-Replication-Request", "true") // Hangar orders replicas by their source time
			x.Header.Set("X-Minio-Source-Mtime", last.Add(-time.Millisecond).UTC().Format(time.RFC3339Nano))
			return next()
		}),
	}
}

func r2Rules() []rule {
	unimplemented := func(name string) reply {
		return refuse(http.StatusNotImplemented, "NotImplemented", "Header '"+name+"' not implemented")
	}
	return []rule{
		// Cloudflare's proxy rewrites Accept-Encoding, as Google's front end does.
		rewritesAcceptEncoding,
		// No tags, Object Lock or versions: https://developers.cloudflare.com/r2/api/s3/api/
		refuseHeader("X-Amz-Tagging", unimplemented), refuseHeader("X-Amz-Object-Lock-", unimplemented),
		notImplemented("tagging", "object-lock", "retention", "legal-hold", "versioning", "versions", "versionId", "replication", "policy", "acl", "website", "notification"),
		// All parts but the last have one size: https://developers.cloudflare.com/r2/objects/upload-objects/
		equalParts(),
		// One write a second to a key: https://developers.cloudflare.com/r2/platform/limits/
		quickWrites(tooManyRequests),
		// Keys are NFC-normalized, and listed as last written: https://developers.cloudflare.com/r2/reference/unicode-interoperability/
		normalizesUnicode(),
	}
}

func googleRules() []rule {
	return []rule{
		// https://github.com/aws/aws-sdk-go-v2/issues/1816
		rewritesAcceptEncoding,
		// Tags, locks and checksums are not among the headers and parameters of the XML API:
		// https://cloud.google.com/storage/docs/xml-api/reference-headers
		// The stand-in takes the worse case for a client: it ignores the headers.
		func(x *exchange, next func() reply) reply {
			removeHeaders(x.Header, "X-Amz-Tagging", "X-Amz-Object-Lock-", "X-Amz-Checksum-")
			out := next()
			removeHeaders(out.header, "X-Amz-Checksum-")
			return out
		},
		notImplemented("tagging", "object-lock", "retention", "legal-hold", "replication", "policy", "notification"),
		// Versions are listed in the format of S3 only with x-goog-interop-list-objects-format (same page).
		func(x *exchange, next func() reply) reply {
			out := next()
			if x.query.Has("versions") {
				out.body = []byte(strings.NewReplacer("ListVersionsResult", "ListBucketResult", "VersionId>", "Generation>").Replace(string(out.body)))
			}
			return out
		},
	}
}

// rewritesAcceptEncoding changes Accept-Encoding, which breaks any signature that covers that
// header.
func rewritesAcceptEncoding(x *exchange, next func() reply) reply {
	if strings.Contains(x.Header.Get("Authorization"), "accept-encoding") {
		return refuse(http.StatusForbidden, "SignatureDoesNotMatch", "The request signature we calculated does not match the signature you provided.")
	}
	return next()
}

func refuseHeader(prefix string, refusal func(name string) reply) rule {
	return func(x *exchange, next func() reply) reply {
		if name := x.headerLike(prefix); name != "" {
			return refusal(name)
		}
		return next()
	}
}

func notImplemented(parameters ...string) rule {
	return func(x *exchange, next func() reply) reply {
		if slices.ContainsFunc(parameters, x.query.Has) {
			return refuse(http.StatusNotImplemented, "NotImplemented", "Not implemented")
		}
		return next()
	}
}

func tooManyRequests(*exchange, time.Time, func() reply) reply {
	return refuse(http.StatusTooManyRequests, "ServiceUnavailable", "Reduce your concurrent request rate for the same object.")
}

// quickWrites passes a write to tooSoon if it comes within a second of the last write to its key.
// The first overwrite of a key always counts as too soon, so that slow machines test the same case.
func quickWrites(tooSoon func(x *exchange, last time.Time, next func() reply) reply) rule {
	type write struct {
		at       time.Time
		repeated bool
	}
	var writes sync.Map

	return func(x *exchange, next func() reply) reply {
		if !x.commits() {
			return next()
		}

		name, now := x.bucket+"/"+x.key, time.Now()
		stored, written := writes.Load(name)
		if last, _ := stored.(write); written && (!last.repeated || now.Sub(last.at) < time.Second) {
			writes.Store(name, write{last.at, true})
			return tooSoon(x, last.at, next)
		}

		out := next()
		if out.status == http.StatusOK {
			writes.Store(name, write{now, written})
		}
		return out
	}
}

func equalParts() rule {
	var sizes sync.Map // by upload id and part number
	return func(x *exchange, next func() reply) reply {
		upload := x.query.Get("uploadId")
		if x.uploads() && upload != "" {
			sizes.Store(upload+x.query.Get("partNumber"), len(x.body))
		}
		if x.commits() && upload != "" {
			size := func(n int) int { s, _ := sizes.Load(upload + strconv.Itoa(n)); i, _ := s.(int); return i }
			for n, last := 2, bytes.Count(x.body, []byte("<PartNumber>")); n <= last; n++ {
				if size(n) > size(1) || n < last && size(n) != size(1) {
					return refuse(http.StatusBadRequest, "InvalidPart", "All non-trailing parts must have the same length.")
				}
			}
		}
		return next()
	}
}

func normalizesUnicode() rule {
	var spellings sync.Map // by normalized key
	return func(x *exchange, next func() reply) reply {
		spelled := x.key
		x.key = norm.NFC.String(x.key)
		if x.commits() && !norm.NFD.IsNormalString(x.key) {
			spellings.Store(x.key, spelled)
		}
		if x.query.Has("prefix") {
			x.query.Set("prefix", norm.NFC.String(x.query.Get("prefix")))
		}

		out := next()
		if x.query.Has("list-type") {
			for normal, spelled := range spellings.Range {
				out.body = bytes.ReplaceAll(out.body, []byte("<Key>"+url.QueryEscape(normal.(string))+"<"), []byte("<Key>"+url.QueryEscape(spelled.(string))+"<"))
			}
		}
		return out
	}
}

// carelessRules imitate faults seen in self-hosted stores, so that make test-full covers these faults
// without the stores' binaries. The rules also imitate an access key with few permissions.
func carelessRules() []rule {
	return []rule{
		// Garage 2.2 accepts and drops tags and locks, and names its region in an element of the error.
		func(x *exchange, next func() reply) reply {
			if !strings.Contains(x.Header.Get("Authorization"), "/attic/s3/") {
				return reply{http.StatusBadRequest, http.Header{}, []byte("<Error><Code>AuthorizationHeaderMalformed</Code><Message>unexpected scope</Message><Region>attic</Region></Error>")}
			}
			removeHeaders(x.Header, "X-Amz-Tagging", "X-Amz-Object-Lock-")
			return next()
		},
		// SeaweedFS 4.18 cleans keys as paths, and ignores subresources that it does not know.
		func(x *exchange, next func() reply) reply {
			x.key = strings.TrimLeft(strings.NewReplacer("//", "/", "/./", "/", `\`, "/").Replace(x.key), "/")
			for _, name := range []string{"tagging", "object-lock", "retention", "legal-hold", "replication"} {
				x.query.Del(name)
			}
			return next()
		},
		func(x *exchange, next func() reply) reply {
			if x.query.Has("versioning") {
				return refuse(http.StatusForbidden, "AccessDenied", "Access Denied")
			}
			x.Header.Del("Content-Md5")
			return next()
		},
	}
}
