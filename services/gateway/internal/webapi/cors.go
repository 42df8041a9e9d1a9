package webapi

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
)

// Header fields of cross-origin requests.
const (
	hdrOrigin         = "Origin"
	hdrRequestMethod  = "Access-Control-Request-Method"
	hdrRequestHeaders = "Access-Control-Request-Headers"
)

// maxAskedHeaders bounds the headers that a browser asks for at once: anybody may
// ask, and each is looked for in all rules.
const maxAskedHeaders = 128

// varies names all that the fields of CORS depend on.
const varies = hdrOrigin + ", " + hdrRequestHeaders + ", " + hdrRequestMethod

var (
	incompletePreflight = NewCode("BadRequest", http.StatusBadRequest, "Insufficient information. Origin request header needed.")
	crossOriginRefused  = NewCode("AccessForbidden", http.StatusForbidden, "CORSResponse: This CORS request is not allowed. This is usually because the evalution of Origin, "+ //nolint:misspell // S3's own words
		"request method / Access-Control-Request-Method or Access-Control-Request-Headers are not whitelisted by the resource's CORS spec.")
)

// Preflight answers whether a page of another origin may use a bucket, which its
// browser asks before most requests, without a signature. A bucket that does not
// exist (nil) is not told apart from one without rules. The fields that go with a
// yes are those of CORS.
func Preflight(b *catalog.Bucket, r *httpd.Request) error {
	switch {
	case madeFor(r):
		return nil
	case r.Header(hdrOrigin) == "":
		return Fail(incompletePreflight, "")
	case b == nil || len(b.CORS) == 0:
		return refuseCrossing(r, "BUCKET", "CORSResponse: CORS is not enabled for this bucket.")
	case crossing(r).rule(b.CORS) == nil:
		return refuseCrossing(r, "OBJECT", "")
	}
	return nil
}

// refuseCrossing says which method was refused, and by the rules of what.
func refuseCrossing(r *httpd.Request, resource, message string) error {
	return &Error{Code: crossOriginRefused, Detail: message, Extra: []httpd.Field{
		{Name: "Method", Value: cmp.Or(r.Header(hdrRequestMethod), r.Method)}, {Name: "ResourceType", Value: resource}}}
}

// CORS returns the header fields by which the browser of a page of another origin
// lets it make the request r of a bucket, or see its answer.
func CORS(b *catalog.Bucket, r *httpd.Request) []httpd.Field {
	if madeFor(r) {
		return append(crossing(r).fields(&setting.CORSRule{
			AllowedOrigins: []string{r.Header(hdrOrigin)}, AllowedMethods: []string{"GET", "HEAD", "PUT", "POST", "DELETE"}, ExposeHeaders: []string{"ETag"},
		}), httpd.Field{Name: "Vary", Value: varies})
	}
	if b == nil || len(b.CORS) == 0 {
		return nil
	}
	// Also without a rule that fits: a cache must not keep that answer for others.
	fields := []httpd.Field{{Name: "Vary", Value: varies}}
	x := crossing(r)
	if rule := x.rule(b.CORS); rule != nil {
		fields = append(fields, x.fields(rule)...)
	}
	return fields
}

// originParam names, in a link, the page that it was made for. Hangar's console makes
// such. The signature covers it, so whoever has the key wanted that page to use the link,
// and a rule of the bucket is not needed.
const originParam = "x-hangar-origin="

func madeFor(r *httpd.Request) bool {
	origin := r.Header(hdrOrigin)
	if origin == "" || !strings.Contains(r.RawQuery, "X-Amz-Signature=") {
		return false
	}
	for pair := range strings.SplitSeq(r.RawQuery, "&") {
		if value, ok := strings.CutPrefix(pair, originParam); ok {
			named, err := url.QueryUnescape(value)
			return err == nil && named == origin
		}
	}
	return false
}

// cross is a request from a page of another origin, or the question for it.
type cross struct {
	origin, method string
	// headers are those that the question names, in small letters.
	headers []string
}

func crossing(r *httpd.Request) cross {
	x := cross{origin: r.Header(hdrOrigin), method: r.Method}
	if r.Method != http.MethodOptions {
		return x
	}
	x.method = r.Header(hdrRequestMethod)
	for name := range strings.SplitSeq(r.Header(hdrRequestHeaders), ",") {
		if name = strings.TrimSpace(name); name != "" {
			x.headers = append(x.headers, strings.ToLower(name))
		}
	}
	return x
}

// rule is the first that fits, nil for none.
func (x cross) rule(rules []setting.CORSRule) *setting.CORSRule {
	if x.origin == "" || len(x.headers) > maxAskedHeaders {
		return nil
	}
	for i := range rules {
		if x.fits(&rules[i]) {
			return &rules[i]
		}
	}
	return nil
}

func (x cross) fits(rule *setting.CORSRule) bool {
	if !slices.Contains(rule.AllowedMethods, x.method) || !covered(rule.AllowedOrigins, x.origin) {
		return false
	}
	if len(x.headers) == 0 {
		return true
	}
	allowed := make([]string, len(rule.AllowedHeaders))
	for i, h := range rule.AllowedHeaders {
		allowed[i] = strings.ToLower(h)
	}
	return !slices.ContainsFunc(x.headers, func(h string) bool { return !covered(allowed, h) })
}

// covered reports whether s is one of patterns, in which a * stands for anything.
func covered(patterns []string, s string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool {
		before, after, wild := strings.Cut(p, "*")
		if !wild {
			return p == s
		}
		return len(s) >= len(before)+len(after) && strings.HasPrefix(s, before) && strings.HasSuffix(s, after)
	})
}

// fields words a rule that fits.
func (x cross) fields(rule *setting.CORSRule) []httpd.Field {
	var h httpd.Response
	if slices.Contains(rule.AllowedOrigins, "*") {
		h.Set("Access-Control-Allow-Origin", "*")
	} else {
		// A copy, as polls keep it: the origin is a piece of all that came as headers.
		h.Set("Access-Control-Allow-Origin", strings.Clone(x.origin))
		h.Set("Access-Control-Allow-Credentials", "true")
	}
	h.Set("Access-Control-Allow-Methods", strings.Join(rule.AllowedMethods, ", "))
	h.Set("Access-Control-Allow-Headers", strings.Join(x.headers, ", "))
	h.Set("Access-Control-Expose-Headers", strings.Join(rule.ExposeHeaders, ", "))
	if age := rule.MaxAgeSeconds; age != nil {
		h.Set("Access-Control-Max-Age", strconv.Itoa(int(*age)))
	}
	return h.Header
}
