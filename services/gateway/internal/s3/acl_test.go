package s3

import (
	"strings"
	"testing"

	"hangar.example/hangar.git/services/gateway/internal/sigv4"
)

func TestACLHeaders(t *testing.T) {
	a := New(Options{Owner: "cluster"})
	for headers, want := range map[string]string{
		"":                                       "taken",
		"x-amz-acl: private":                     "taken",
		"x-amz-acl: bucket-owner-full-control":   "taken",
		`X-Amz-Grant-Full-Control: id="cluster"`: "taken",
		"x-amz-acl: public-read":                 "AccessControlListNotSupported",
		"x-amz-acl: mine":                        "InvalidArgument",
		`x-amz-grant-read: id="cluster"`:         "taken",
		`x-amz-grant-read: uri="http://acs.amazonaws.com/groups/global/AllUsers"`:      "AccessControlListNotSupported",
		`x-amz-grant-read: uri="http://acs.amazonaws.com/groups/global/Nobody"`:        "InvalidArgument",
		`x-amz-grant-full-control: id="cluster", id="` + strings.Repeat("a", 64) + `"`: "AccessControlListNotSupported",
		`x-amz-grant-read: id="x"`:                        "InvalidArgument",
		`x-amz-grant-read: name="x"`:                      "InvalidArgument",
		"x-amz-acl: private|x-amz-grant-read: id=cluster": "InvalidRequest",
	} {
		var h sigv4.Headers
		for line := range strings.SplitSeq(headers, "|") {
			if name, value, ok := strings.Cut(line, ": "); ok {
				h = append(h, sigv4.Header{Name: name, Value: value})
			}
		}

		got := "taken"
		if err := a.checkACLHeaders(nil, h); err != nil {
			got = describe(err).Name
		}
		if got != want {
			t.Errorf("%s: %s, want %s", headers, got, want)
		}
	}
}
