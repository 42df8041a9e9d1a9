package k2v_test

import (
	"net/http"
	"strings"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/httpd"
	"hangar.example/hangar.git/shared/domain/setting"
)

const page = "https://app.example.org"

func (d *directory) share(rules ...setting.CORSRule) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.bucket = new(*d.bucket)
	d.bucket.CORS = rules
}

// A page of another origin uses K2V by the CORS rules of the bucket: it may ask for
// what signed requests have as headers, and read the token.
func TestPages(t *testing.T) {
	e := start(t, httpd.Config{})
	preflight := func(target string) reply {
		t.Helper()
		r, err := http.NewRequest(http.MethodOptions, "http://"+e.addr+target, nil)
		if err != nil {
			t.Fatal(err)
		}
		r.Header = http.Header{"Origin": {page}, "Access-Control-Request-Method": {"PUT"},
			"Access-Control-Request-Headers": {"authorization,x-amz-content-sha256,x-amz-date,x-garage-causality-token"}}
		a, err := e.send(r)
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	const item, origin = "/my_bucket/p?sort_key=s", "Origin: " + page
	if a := preflight(item); a.status != http.StatusForbidden || a.code(t) != "AccessForbidden" || a.header.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("without a rule: %+v", a)
	}
	if a := preflight("/nobodys/p?sort_key=s"); a.status != http.StatusOK || a.header.Get("Access-Control-Allow-Headers") != "*" {
		t.Errorf("of a name that only a key may know: %+v", a)
	}
	e.dir.share(setting.CORSRule{
		AllowedOrigins: []string{page}, AllowedMethods: []string{"GET", "PUT"}, AllowedHeaders: []string{"*"}, ExposeHeaders: []string{"X-Garage-Causality-Token"},
	})
	if a := preflight(item); a.status != http.StatusOK || a.body != "" || !strings.Contains(a.header.Get("Access-Control-Allow-Headers"), "authorization, ") {
		t.Errorf("%+v", a)
	}
	sees := func(what string, a reply, status int) reply {
		t.Helper()
		if a.status != status || a.header.Get("Access-Control-Allow-Origin") != page || a.header.Get("Access-Control-Expose-Headers") != "X-Garage-Causality-Token" {
			t.Errorf("%s: %+v", what, a)
		}
		return a
	}
	sees("write", e.do("PUT "+item, "v", origin), http.StatusNoContent)
	token := sees("read", e.do("GET "+item, "", origin), http.StatusOK).token()
	sees("no such item", e.do("GET /my_bucket/p?sort_key=none", "", origin), http.StatusNotFound)
	sees("no such parameter", e.do("GET /my_bucket/p?x=y", "", origin), http.StatusBadRequest)
	sees("wait in vain", e.do("GET "+item+"&timeout=1&causality_token="+token, "", origin), http.StatusNotModified)
	refused, err := e.send(e.request(owner, "s3", "GET "+item, "", origin))
	if err != nil {
		t.Fatal(err)
	}
	sees("signed for S3", refused, http.StatusBadRequest)
	if a := e.do("GET "+item, "", "Origin: https://evil.test"); a.header.Get("Access-Control-Allow-Origin") != "" || a.header.Get("Vary") == "" {
		t.Errorf("another page: %+v", a)
	}
}
