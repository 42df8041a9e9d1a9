package webapi_test

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/services/gateway/internal/webapi"
	"hangar.example/hangar.git/shared/cluster/catalog"
	"hangar.example/hangar.git/shared/domain/setting"
)

const app = "https://app.example.org"

// ask is a request of a page: its headers are "Name: value".
func ask(method string, headers ...string) *httpd.Request {
	r := &httpd.Request{Method: method}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Headers = append(r.Headers, httpd.Field{Name: name, Value: value})
	}
	return r
}

// preflight asks for a request of origin.
func preflight(origin, method string, headers ...string) *httpd.Request {
	r := ask("OPTIONS", "Origin: "+origin, "Access-Control-Request-Method: "+method)
	if len(headers) > 0 {
		r.Headers = append(r.Headers, httpd.Field{Name: "access-control-request-headers", Value: strings.Join(headers, ",")})
	}
	return r
}

// told are the fields of an answer by what follows Access-Control-.
func told(b *catalog.Bucket, r *httpd.Request) map[string]string {
	m := map[string]string{}
	for _, f := range webapi.CORS(b, r) {
		m[strings.TrimPrefix(f.Name, "Access-Control-")] = f.Value
	}
	return m
}

const vary = "Origin, Access-Control-Request-Headers, Access-Control-Request-Method"

func TestWhatBrowsersAreTold(t *testing.T) {
	hour := int32(3600)
	b := &catalog.Bucket{Settings: setting.Settings{CORS: setting.CORS{
		{AllowedOrigins: []string{"https://other.example.org", app}, AllowedMethods: []string{"PUT", "POST"}, AllowedHeaders: []string{"Content-*", "X-Amz-Date"},
			ExposeHeaders: []string{"ETag", "x-amz-request-id"}, MaxAgeSeconds: &hour},
		{AllowedOrigins: []string{"http://*.test"}, AllowedMethods: []string{"GET"}, AllowedHeaders: []string{"*"}, MaxAgeSeconds: new(int32)},
		{AllowedOrigins: []string{"*"}, AllowedMethods: []string{"GET"}},
	}}}
	first := map[string]string{"Vary": vary, "Allow-Origin": app, "Allow-Credentials": "true", "Allow-Methods": "PUT, POST", "Expose-Headers": "ETag, x-amz-request-id", "Max-Age": "3600"}
	asked := maps.Clone(first)
	asked["Allow-Headers"] = "content-type, x-amz-date"
	second := map[string]string{"Vary": vary, "Allow-Origin": "http://a.b.test", "Allow-Credentials": "true", "Allow-Methods": "GET", "Max-Age": "0"}
	anybody := map[string]string{"Vary": vary, "Allow-Origin": "*", "Allow-Methods": "GET"}
	nothing := map[string]string{"Vary": vary}
	for _, c := range []struct {
		r    *httpd.Request
		want map[string]string
	}{
		{preflight(app, "PUT"), first},
		{preflight(app, "PUT", "Content-Type", " X-AMZ-date"), asked},
		{preflight(app, "PUT", "content-type", "authorization"), nothing},
		{preflight(app, "put"), nothing},
		{preflight(app, "DELETE"), nothing},
		{preflight(app+":8443", "PUT"), nothing},
		{preflight("http://a.b.test", "GET"), second},
		{preflight("http://a.b.test.evil", "GET"), anybody},
		{preflight("http://a.b.test.evil", "GET", "range"), nothing},
		{preflight("null", "GET"), anybody},
		{ask("PUT", "origin: "+app, "Authorization: x"), first},
		{ask("GET", "Origin: "+app), anybody},
		{ask("GET", "Origin: http://a.b.test", "Access-Control-Request-Method: PUT"), second},
		{ask("HEAD", "Origin: "+app), nothing},
		{ask("PUT"), nothing},
		{ask("OPTIONS", "Origin: "+app), nothing},
		{preflight("http://a.test", "GET", strings.Split(strings.Repeat("a ", 128)+"a", " ")...), nothing},
	} {
		if got := told(b, c.r); !maps.Equal(got, c.want) {
			t.Errorf("%s %v:\n got %v\nwant %v", c.r.Method, c.r.Headers, got, c.want)
		}
		var e *webapi.Error
		if err := webapi.Preflight(b, c.r); c.r.Method == http.MethodOptions && (err == nil) != (c.want["Allow-Origin"] != "") || err != nil && (!errors.As(err, &e) || e.Status < 400) {
			t.Errorf("%v: %v", c.r.Headers, err)
		}
	}
	if got := told(&catalog.Bucket{}, ask("GET", "Origin: "+app)); len(got) != 0 {
		t.Errorf("a bucket without rules: %v", got)
	}
}

// Who has no key learns nothing of a bucket that shares nothing.
func TestRefusedPreflights(t *testing.T) {
	shares := &catalog.Bucket{Settings: setting.Settings{CORS: setting.CORS{{AllowedOrigins: []string{app}, AllowedMethods: []string{"GET"}}}}}
	said := func(b *catalog.Bucket, r *httpd.Request) string {
		var e *webapi.Error
		if err := webapi.Preflight(b, r); !errors.As(err, &e) {
			return fmt.Sprint(err)
		}
		return fmt.Sprint(e.Status, " ", e.Name, ": ", e.Text())
	}
	for _, r := range []*httpd.Request{preflight(app, "GET"), ask("OPTIONS"), ask("OPTIONS", "Origin: "+app)} {
		if none, silent := said(nil, r), said(&catalog.Bucket{}, r); none != silent {
			t.Errorf("no bucket: %s; one without rules: %s", none, silent)
		}
	}
	if s := said(nil, preflight(app, "GET")); !strings.HasPrefix(s, "403 AccessForbidden: ") {
		t.Error(s)
	}
	if s := said(shares, ask("OPTIONS", "Access-Control-Request-Method: GET")); !strings.HasPrefix(s, "400 BadRequest: ") {
		t.Error(s)
	}
	if s := said(shares, preflight(app, "PUT")); !strings.HasPrefix(s, "403 AccessForbidden: CORSResponse: This CORS request is not allowed") {
		t.Error(s)
	}
}
